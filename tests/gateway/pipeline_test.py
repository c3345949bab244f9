"""Windows and second models on a cluster of real processes."""
import json
import os
import shutil
import subprocess
import sys
import unittest
from pathlib import Path

from onnx import helper
from PIL import Image, ImageDraw, ImageFont

from installation import BIN, ROOT, Installation, eventually, save_model

sys.path.insert(0, str(ROOT / "models"))
import clip  # noqa: E402
from scenes import iou  # noqa: E402

TRAFFIC, SHAPES = ROOT / "models/traffic.onnx", ROOT / "models/shapes.onnx"
CROPS = Path(os.environ.get("HYPS_ASSETS", ""), "crops")
FONT = "/usr/share/fonts/truetype/dejavu/DejaVuSansMono-Bold.ttf"
RESULT_KEYS = "detections", "windows", "crops", "picture"


def save_streets(path):
    """Nine streets in one 1080p image, each with two cars and a person. Returns those figures."""
    actors = [clip.parked_car(9), clip.passing("person", "left", 0, 8),
              clip.passing("car", "right", 1, 8)]
    image = Image.new("RGB", (1920, 1080))
    for i in range(9):
        image.paste(clip.draw_frame(actors, 3, seed=i), (640 * (i % 3), 360 * (i // 3)))
    image.save(path, quality=90)
    return [(figure.label, [value + (640 * (i % 3), 360 * (i // 3))[k % 2]
                            for k, value in enumerate(figure.box)])
            for i in range(9) for figure in clip.figures_at(actors, 3)]


class Pipelines(unittest.TestCase):
    def setUp(self):
        self.site = self.enterContext(Installation()).start(memory="256M")
        self.objects = save_streets(self.site.home / "in.jpg")

    def infer(self, model, image="in.jpg"):
        [result] = self.site.json("infer", "--model", model, image)
        self.assertEqual(result["state"], "done")
        return result

    def assert_as_run(self, result, *words, image="in.jpg"):
        alone = self.site.json("run", *words, "--input", image)
        for key in RESULT_KEYS:
            self.assertEqual(result.get(key), alone.get(key), key)

    def events(self, job, kind):
        return [event for event in self.site.json("logs", job) if event["event"] == kind]

    def count_found(self, result):
        return sum(any(one["label"] == label and iou(one["box"], box) >= 0.5
                       for one in result["detections"]) for label, box in self.objects)

    def wait_until_loaded(self):
        eventually(lambda: "assigned" not in self.site.hyps("get", "partitions"))

    def test_any_number_of_workers_gives_the_result_of_run(self):
        site = self.site
        site.service("worker", "open", zone="open", memory="256M", threads=1)
        site.hyps("deploy", SHAPES)
        site.hyps("deploy", TRAFFIC, "--name", "plain")
        site.hyps("deploy", TRAFFIC, "--windows", "3x3", "--then", "shapes:car")
        self.wait_until_loaded()
        result = self.infer("traffic")
        self.assertLess(self.count_found(self.infer("plain")), len(self.objects) / 2)
        self.assertGreaterEqual(self.count_found(result), 0.9 * len(self.objects))
        for detection in result["detections"]:
            self.assertEqual("then" in detection, detection["label"] == "car")
        stored = self.events(result["job"], "stored")
        self.assertEqual(len(stored), 3 + 10 + result["crops"]["shapes"]["count"])
        self.assertEqual({event["worker"] for event in stored}, {"w1", "w2"})
        run = TRAFFIC, "--windows", "3x3", "--then", f"{SHAPES}:car"
        self.assert_as_run(result, *run)
        described = site.hyps("describe", "model", "traffic")
        self.assertRegex(described, r"windows +region .* - +- ")
        self.assertNotIn("Moved for one image", described)
        site.hyps("describe", "job", result["job"], "--svg", "job.svg")
        self.assertIn("windows[9]", (site.home / "job.svg").read_text())
        self.assertIn("keep no tensors", site.hyps("get", "output", result["job"], code=4))
        site.hyps("drain", "w2")
        self.assert_as_run(self.infer("traffic"), *run)

        (site.home / "text.jpg").write_text("not an image")
        self.assertIn("image", site.hyps("infer", "--model", "traffic", "text.jpg", code=1))

    def test_the_number_of_tasks_follows_the_image(self):
        site = self.site
        settings = TRAFFIC.with_suffix(".yaml").read_text() + "windows: auto\n"
        (site.home / "auto.yaml").write_text(settings)
        options = "--preprocess", "auto.yaml", "--max-crops", "4"
        site.hyps("deploy", SHAPES)
        site.hyps("deploy", TRAFFIC, *options, "--then", "shapes", "--durability", "none")
        result = self.infer("traffic")
        self.assertGreater(result["windows"]["count"], 1)
        self.assertEqual(result["crops"]["shapes"],
                         {"count": 4, "limit": 4, "omitted": len(result["detections"]) - 4})
        self.assert_as_run(result, TRAFFIC, *options, "--then", SHAPES)
        Image.new("RGB", (160, 96), "grey").save(site.home / "empty.png")
        result = self.infer("traffic", "empty.png")
        self.assertEqual(result["detections"], [])
        self.assertEqual([event["partition"] for event in self.events(result["job"], "stored")],
                         ["ingest", "windows[0]", "join01", "report"])

    def test_no_stored_task_is_repeated_after_a_crash(self):
        site = self.site
        site.hyps("make-model", "resnet18", "-o", "slow.onnx")
        site.hyps("deploy", "slow.onnx")
        site.hyps("deploy", TRAFFIC, "--windows", "3x3", "--then", "slow", "--max-crops", "16")
        self.wait_until_loaded()
        expected = self.infer("traffic")
        events = site.subscribe("hyps/traffic/events")
        for victim, after in [("w2", "windows["), ("hub", "windows["),
                              ("w1", "slow["), ("hub", "slow[")]:
            job = f"{victim}-{after[:-1]}"
            with self.subTest(job):
                self.wait_until_loaded()
                subprocess.run(["mosquitto_pub", "-p", str(site.port), "-V", "5", "-f", "in.jpg",
                                "-t", "hyps/traffic/input", "-D", "publish", "user-property",
                                "job-id", job], cwd=site.home, check=True)
                seen = []
                while not any(e["event"] == "stored" and after in e["partition"] for e in seen):
                    lines = events.messages.get(timeout=60).splitlines()
                    seen += [e for e in map(json.loads, lines) if e["job"] == job]
                site.restart(victim)
                while not any(event["event"] == "answered" for event in seen):
                    lines = events.messages.get(timeout=60).splitlines()
                    seen += [e for e in map(json.loads, lines) if e["job"] == job]
                stored = set()
                for event in seen:
                    if event["event"] in ("started", "stored"):
                        self.assertNotIn(event["partition"], stored, seen)
                    if event["event"] == "stored":
                        stored.add(event["partition"])
                if victim == "hub":
                    self.assertTrue(self.events(job, "resumed"))
                result = site.json("describe", "job", job)["answer"]
                self.assertEqual(result["detections"], expected["detections"])

    def test_a_model_follows_its_second_models(self):
        site = self.site
        for suffix in ".onnx", ".yaml", ".labels.txt":
            shutil.copy(SHAPES.with_suffix(suffix), site.home / f"third{suffix}")
        site.hyps("deploy", "third.onnx")
        site.hyps("deploy", TRAFFIC, "--name", "second", "--then", "third", "--max-crops", "100")
        site.hyps("deploy", TRAFFIC, "--windows", "3x3", "--then", "second:car", "--then", "third")

        def nested_labels():
            cars = [one for one in self.infer("traffic")["detections"] if one["label"] == "car"]
            self.assertTrue(all(set(car["then"]) == {"second", "third"} for car in cars))
            return {inner["then"]["third"]["top"][0]["label"]
                    for car in cars for inner in car["then"]["second"]["detections"]}

        self.assertTrue(nested_labels())
        save_model(site.home / "flat.onnx", [helper.make_node("Relu", ["x"], ["y"])],
                   [("x", 1, [1, 4])], [("y", 1, [1, 4])])
        site.hyps("deploy", "flat.onnx", "--name", "third")
        eventually(lambda: "only input is an image" in site.hyps("get", "status"))
        self.assertTrue(nested_labels(), "the earlier version keeps serving")
        (site.home / "third.labels.txt").write_text("".join(f"new{i}\n" for i in range(10)))
        site.hyps("deploy", "third.onnx", "--name", "third")
        eventually(lambda: all(label.startswith("new") for label in nested_labels()))
        self.assertIn("first remove traffic", site.hyps("remove", "second", code=4))
        site.restart("hub")
        self.assertTrue(nested_labels())
        for name in "traffic", "second", "third":
            site.hyps("remove", name)

    def test_wrong_combinations_are_refused_with_the_reason(self):
        site = self.site
        site.hyps("deploy", SHAPES)
        site.hyps("deploy", TRAFFIC, "--name", "a")
        site.hyps("deploy", TRAFFIC, "--name", "b", "--then", "a")
        site.hyps("deploy", SHAPES, "--name", "half", "--precision", "fp16", "--no-test")
        site.hyps("deploy", TRAFFIC, "--name", "wide", "--windows", "2x1")
        for reason, *words in [
                ("needs a detector", SHAPES, "--windows", "2x2"),
                ("needs a detector", SHAPES, "--name", "x", "--then", "a"),
                ("no model is called 'absent'", TRAFFIC, "--then", "absent"),
                ("name of a deployed model", TRAFFIC, "--then", SHAPES),
                ("cycle of models: a, b, a", TRAFFIC, "--name", "a", "--then", "b"),
                ("cycle of models: a, a", TRAFFIC, "--name", "a", "--then", "a"),
                ("no label 'dog'", TRAFFIC, "--then", "shapes:car,dog"),
                ("given twice", TRAFFIC, "--then", "a:car", "--then", "a:person"),
                ("cannot have windows", TRAFFIC, "--then", "wide"),
                ("cannot have windows", TRAFFIC, "--name", "a", "--windows", "auto"),
                ("only fp32", TRAFFIC, "--then", "half", "--replicas", "2"),
                ("9x9", TRAFFIC, "--windows", "9x9"),
                ("whole networks", TRAFFIC, "--windows", "2x2", "--memory", "1M"),
                ("--replicas", TRAFFIC, "--windows", "2x2", "--known", "in.jpg")]:
            with self.subTest(words):
                done = subprocess.run([BIN / "hyps", "deploy", *words], env=site.environment,
                                      cwd=site.home, capture_output=True, text=True)
                self.assertNotEqual(done.returncode, 0)
                self.assertIn(reason, done.stderr)
        models = site.json("get", "models")["models"]
        self.assertEqual({model["name"]: model["state"] for model in models},
                         dict.fromkeys(["a", "b", "det", "half", "shapes", "wide"], "ready"))

    def test_number_plates_are_read(self):
        if not CROPS.is_dir():
            print("SKIPPED: number plates; set HYPS_ASSETS to a folder with crops/")
            return
        site, plates = self.site, {"BA12345": (90, 120, 270, 176), "HK83Z67": (380, 330, 560, 386)}
        image = Image.new("RGB", (640, 480), (90, 90, 95))
        draw = ImageDraw.Draw(image)
        for text, (x1, y1, x2, y2) in plates.items():
            draw.rectangle((x1, y1, x2, y2), (10, 50, 180))
            draw.rounded_rectangle((x1 + 2, y1 + 2, x2 - 2, y2 - 2), 4, outline="white", width=2)
            draw.text(((x1 + x2) / 2, (y1 + y2) / 2), text, "white", ImageFont.truetype(FONT, 35),
                      anchor="mm")
        image.save(site.home / "cars.png")
        shutil.copy(CROPS / "y5fu_320x_sim.onnx", site.home / "plates.onnx")
        shutil.copy(CROPS / "en_number_mobile_v2.0_rec_infer.onnx", site.home / "reader.onnx")
        shutil.copy(CROPS / "en_dict.txt", site.home / "reader.labels.txt")
        example = (ROOT / "docs/windows.md").read_text().split("```sh\n")[2].partition("```")[0]
        subprocess.run(["bash", "-ec", example], cwd=site.home, check=True,
                       env=site.environment | {"PATH": f"{BIN}:{os.environ['PATH']}"})
        result = self.infer("plates", "cars.png")
        self.assertEqual({one["then"]["reader"]["text"] for one in result["detections"]},
                         set(plates))
        self.assert_as_run(result, "plates.onnx", "--then", "reader.onnx", image="cars.png")
