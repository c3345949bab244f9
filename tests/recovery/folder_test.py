"""`hyps infer FOLDER`. With HYPS_LONG=1, 10,000 photos see ten kills of each kind."""
import csv
import json
import os
import random
import signal
import subprocess
import unittest

import paho.mqtt.client as mqtt
from publisher import IMAGES
from sites import BIN, ROOT, SHAPES, Installation, eventually, save_street, start, status

PHOTOS, KILLS = (10_000, 10) if os.environ.get("HYPS_LONG") else (900, 2)


class Folder(unittest.TestCase):
    def start(self, count, *workers, **hub):
        site = self.site = start(self.enterContext(Installation()), *workers, **hub)
        site.hyps("deploy", SHAPES)
        self.photos = site.home / "photos"
        self.photos.mkdir()
        for i in range(count):
            (self.photos / f"{i:05}.jpg").write_bytes(IMAGES[i % len(IMAGES)][0])
        return site

    def test_each_photo_is_saved_once_while_everything_is_killed(self):
        site = self.start(PHOTOS, 3, "4M")
        undisturbed = site.json("infer", *sorted(self.photos.iterdir())[:len(IMAGES)])
        command, file = ["infer", "photos", "--save", "all.jsonl"], site.home / "all.jsonl"
        file.touch()
        site.spawn("infer", BIN / "hyps", *command)
        victims = [one for i in range(KILLS) for one in ("infer", "hub", f"w{i % 3 + 1}")]
        random.Random(1).shuffle(victims)
        for number, victim in enumerate(victims, 1):
            target = 0.8 * PHOTOS * number / len(victims)
            eventually(lambda target=target: file.read_bytes().count(b"\n") >= target, 180)
            if number == 1:
                self.assertIn("another command is writing", site.hyps(*command, code=4))
            site.restart(victim)
        self.assertEqual(site.processes["infer"].wait(600), 0, site.log("infer"))
        results = sorted(map(json.loads, file.read_text().splitlines()), key=lambda r: r["image"])
        self.assertEqual([one["image"] for one in results],
                         [f"photos/{i:05}.jpg" for i in range(PHOTOS)])
        for i, result in enumerate(results):
            best, right = result["top"][0], undisturbed[i % len(IMAGES)]["top"][0]
            self.assertEqual(best["label"], right["label"])
            self.assertAlmostEqual(best["score"], right["score"], delta=1e-5)

    def test_without_durability_lost_and_refused_photos_are_sent_again(self):
        site = self.start(300, 2, "64M", max_volatile_bytes=20 * len(IMAGES[0][0]))
        file = site.home / "all.csv"
        file.touch()
        site.spawn("infer", BIN / "hyps", "infer", "photos", "--save", file, "--durability", "none")
        eventually(lambda: file.read_bytes().count(b"\n") >= 30, 60)
        site.restart("hub")
        self.assertEqual(site.processes["infer"].wait(300), 0, site.log("infer"))
        rows = csv.DictReader(file.read_text().splitlines())
        self.assertEqual(sorted((row["image"], row["state"]) for row in rows),
                         [(f"photos/{i:05}.jpg", "done") for i in range(300)])

    def test_a_repeated_command_takes_over_the_jobs_of_a_killed_one(self):
        site = self.start(10)
        site.kill("w1")
        command = [BIN / "hyps", "infer", "photos", "--save", "all.csv"]
        site.spawn("infer", *command)
        eventually(lambda: len(site.json("get", "jobs")["jobs"]) == 10)
        site.kill("infer")
        site.hyps("cancel", site.json("get", "jobs")["jobs"][0]["job"])
        site.spawn("infer", *command)
        eventually(lambda: len(site.json("get", "jobs")["jobs"]) == 11)
        site.restart("w1")
        self.assertEqual(site.processes["infer"].wait(60), 0, site.log("infer"))
        self.assertEqual(status(site)["jobs_done"], 10)

    def test_ctrl_c_cancels_the_jobs_of_a_run_that_saves_nothing(self):
        site = self.start(10)
        site.kill("w1")
        with subprocess.Popen([BIN / "hyps", "infer", self.photos], env=site.environment,
                              preexec_fn=lambda: signal.signal(2, signal.SIG_DFL)) as command:
            eventually(lambda: len(site.json("get", "jobs")["jobs"]) == 10)
            command.send_signal(signal.SIGINT)
        eventually(lambda: status(site)["jobs_waiting"] + status(site)["jobs_running"] == 0)

    def test_hidden_and_system_folders_are_left_out(self):
        site = self.start(1)
        for name in "@eaDir", ".cache", "old", "new":
            (self.photos / name).mkdir()
            (self.photos / name / "a.jpg").write_bytes(IMAGES[0][0])
        results = site.json("infer", "photos", "-r", "--exclude", "ol?", "--include", ".cache")
        self.assertEqual([one["image"] for one in results],
                         ["photos/.cache/a.jpg", "photos/00000.jpg", "photos/new/a.jpg"])

    def test_drawn_copies_never_collide_and_are_not_taken_for_photos(self):
        site = self.start(1)
        command = ["infer", "photos", "-r", "--save", "all.csv", "--draw", "photos/drawn"]
        site.hyps(*command)
        first = (self.photos / "drawn/00000.jpg").read_bytes()
        (self.photos / "a").mkdir()
        (self.photos / "a/00000.jpg").write_bytes(IMAGES[1][0])
        site.hyps(*command)
        self.assertEqual((self.photos / "drawn/00000.jpg").read_bytes(), first)
        self.assertTrue((self.photos / "drawn/photos/a/00000.jpg").exists())
        self.assertEqual([one["image"] for one in site.json("infer", "photos", "-r")],
                         ["photos/00000.jpg", "photos/a/00000.jpg"])

    def test_a_folder_announces_a_stream_and_a_single_image_does_not(self):
        site, loads = self.start(70), []
        listener = mqtt.Client("listener", protocol=mqtt.MQTTv5)
        listener.on_message = lambda _client, _data, message: loads.append(
            dict(message.properties.UserProperty).get("load"))
        listener.on_subscribe = lambda *_: loads.append("subscribed")
        listener.connect("127.0.0.1", site.port)
        listener.subscribe("hyps/shapes/input/#", 1)
        listener.loop_start()
        self.addCleanup(listener.loop_stop)
        eventually(lambda: loads)
        for path in "photos/00000.jpg", "photos":
            site.hyps("infer", path, "--durability", "full")  # This option avoids the chunks.
        eventually(lambda: len(loads) >= 4)
        self.assertEqual(loads[:4], ["subscribed", None, "stream", None])

    def test_ctrl_c_leaves_one_ordered_array(self):
        site = self.start(500)
        with subprocess.Popen([BIN / "hyps", "infer", self.photos, "-o", "json"],
                              env=site.environment, stdout=subprocess.PIPE,
                              preexec_fn=lambda: signal.signal(2, signal.SIG_DFL)) as command:
            text = command.stdout.read(20_000)
            command.send_signal(signal.SIGINT)
            names = [one["image"] for one in json.loads(text + command.stdout.read())]
        self.assertEqual((names, command.returncode), (sorted(names), -signal.SIGINT))
        self.assertLess(len(names), 500)

    def test_awkward_files_cost_only_themselves(self):
        site, image = self.start(1), IMAGES[0][0]
        (inner := self.photos / "inner").mkdir()
        (inner / "loop").symlink_to(self.photos)
        for name in 'a,"b\n.jpg', os.fsdecode(b"\xff.jpg"), "._0.npy", "../../=1.jpg":
            (inner / name).write_bytes(image)
        (self.photos / "cut.jpg").write_bytes(image[:40])
        command = ["infer", "photos", "=1.jpg", "--save", "all.csv"]
        self.assertRegex(site.hyps(*command, code=1), "(?s)1 subfolder was left.*1 failed.*cut.jpg")
        self.assertRegex(site.hyps(*command, "-r", code=1),
                         f"(?s)._0.npy.*2 images done in .*: 2 {IMAGES[0][1]}")
        self.assertIn("0 images done", site.hyps(*command, "-r", code=1))
        site.hyps("deploy", ROOT / "models/traffic.onnx", "--name", "shapes")
        self.assertIn("another model", site.hyps(*command, code=4))
        with (site.home / "all.csv").open(newline="") as file:
            self.assertCountEqual([(row["image"], row["state"]) for row in csv.DictReader(file)], [
                ("photos/00000.jpg", "done"), ("'=1.jpg", "done"), ("photos/cut.jpg", "failed"),
                ('photos/inner/a,"b\n.jpg', "done"), ("photos/inner/\\xff.jpg", "done")])

    def test_boxes_get_the_ids_of_a_coco_data_set(self):
        site = self.start(0)
        site.hyps("deploy", ROOT / "models/traffic.onnx", "--name", "shapes")
        save_street(self.photos / "street.jpg")
        self.assertIn("1 of 2 boxes", site.hyps("infer", "photos", "--top", "1"))
        (site.home / "set.json").write_text(json.dumps({
            "images": [{"id": 7, "file_name": "street.jpg"}], "annotations": [{"id": 1}],
            "categories": [{"id": 3, "name": "Car"}]}))
        [result] = site.json("infer", "photos", "--save", "all.jsonl", "--coco", "coco.json",
                             "--annotations", "set.json")
        car = next(one for one in result["detections"] if one["label"] == "car")
        x1, y1, x2, y2 = car["box"]
        self.assertEqual(json.loads((site.home / "coco.json").read_text()), [{
            "image_id": 7, "category_id": 3, "score": car["score"],
            "bbox": [x1, y1, round(x2 - x1, 2), round(y2 - y1, 2)]}])

    def test_coco_names_match_by_their_ends_and_clashes_are_reported(self):
        site = self.start(0)
        site.hyps("deploy", ROOT / "models/traffic.onnx", "--name", "shapes")
        for name in "a/same.jpg", "b/same.jpg", "a/twin.jpg", "b/twin.jpg", "unique.jpg":
            (self.photos / name).parent.mkdir(exist_ok=True)
            save_street(self.photos / name)
        names = ["set\\a\\same.jpg", "b/same.jpg", "twin.jpg", "../upload/unique.jpg"]
        (site.home / "set.json").write_text(json.dumps({
            "images": [{"id": i, "file_name": name} for i, name in enumerate(names)],
            "categories": [{"id": 3, "name": "car"}]}))
        process = site.spawn("infer", BIN / "hyps", "infer", "photos", "-r", "--save", "all.jsonl",
                             "--coco", "coco.json", "--annotations", "set.json")
        self.assertEqual(process.wait(60), 0, site.log("infer"))
        self.assertRegex(site.log("infer"), "(?s)ambiguous.*/twin.jpg.*/twin.jpg")
        boxes = json.loads((site.home / "coco.json").read_text())
        self.assertCountEqual([one["image_id"] for one in boxes], [0, 1, 3])
