"""A command replaces only what hyps wrote, or a file that the user named."""
import csv
import io
import shutil
import subprocess
import sys
import unittest

import numpy as np
from sites import BIN, ROOT, SHAPES, STAR, Installation, save_street, start

sys.path.append(str(ROOT / "tests/material"))
from releases import NO_RELEASES, releases  # noqa: E402

HEART, TRAFFIC = ROOT / "models/images/heart.jpg", ROOT / "models/traffic.onnx"


def npy(shape):
    np.save(file := io.BytesIO(), np.zeros(shape, np.float32))
    return file.getvalue()


class Base(unittest.TestCase):
    def setUp(self):
        self.site = self.enterContext(Installation())

    def put(self, name, content):
        (file := self.site.home / name).parent.mkdir(parents=True, exist_ok=True)
        file.write_bytes(content)
        return file

    def assert_spares(self, name, content, *command):
        """The command refuses to replace the user's file, but does replace its own."""
        file = self.put(name, content)
        self.assertIn(f"{name} exists", self.site.hyps(*command, code=4))
        self.assertEqual(file.read_bytes(), content)
        file.unlink()
        self.site.hyps(*command)
        self.assertTrue(file.exists(), name)
        self.site.hyps(*command)

    def make_clip(self, name):
        save_street(self.site.home / "street.png")
        (file := self.site.home / name).parent.mkdir(exist_ok=True)
        subprocess.run(["ffmpeg", "-v", "error", "-loop", "1", "-i", self.site.home / "street.png",
                        "-frames:v", "3", "-pix_fmt", "yuv420p", file], check=True)
        return file


class Overwriting(Base):
    def test_commands_without_a_cluster(self):
        self.assert_spares("a/star.jpg", HEART.read_bytes(), "run", SHAPES, STAR, "--draw", "a")
        self.assert_spares("b/plan.json", b'{"monday": 1}', "partition", SHAPES, "-o", "b")
        self.assert_spares("c/report/labels.txt", b"mine", "partition", SHAPES, "-o", "c")
        self.assert_spares("net.weights", b"mine", "make-model", "squeezenet1_1", "-o", "net.onnx")
        self.assert_spares("d/local.json", b"{}", "profile", "--dir", "d", "--probes", "30")
        save_street(self.site.home / "street.jpg")
        self.assert_spares("e/traffic-try-1.jpg", HEART.read_bytes(),
                           "inspect", TRAFFIC, "--try", "street.jpg", "--draw", "e")

    def test_a_link_is_never_hyps_own_and_a_detour_hides_nothing(self):
        self.put("a/star.jpg", HEART.read_bytes())
        (self.site.home / "star.jpg").symlink_to("unmounted/star.jpg")
        for folder in ".", "new/../a":
            self.assertIn("star.jpg exists",
                          self.site.hyps("run", SHAPES, STAR, "--draw", folder, code=4))

    def test_certificates(self):
        settings = "--broker-settings", ROOT / "deploy/mosquitto.conf"
        names = "ca.key", "ca.crt", "passwords.json", "mosquitto.conf", "broker/broker.key"
        for i, name in enumerate(names):
            self.assert_spares(f"c{i}/{name}", b"mine", "certs", "init", "--folder", f"c{i}",
                               "--passwords", "tls", *settings)
        self.put("mine/pi/pi.key", b"mine")
        self.assertIn("pi.key exists", self.site.hyps(
            "token", "fetch", f"127.0.0.1:{self.site.port}", "token", "--name", "pi",
            "--folder", "mine", code=4))

    def test_commands_with_a_cluster(self):
        site = start(self.site)
        site.hyps("deploy", SHAPES)
        self.assert_spares("a/star.jpg", HEART.read_bytes(), "infer", STAR, "--draw", "a")
        job = site.json("infer", STAR, "--keep-outputs")[0]["job"]
        self.assert_spares(f"b/{job}.jpg", HEART.read_bytes(),
                           "get", "output", job, "--draw", "--dir", "b")
        name = site.json("get", "output", job, "--dir", "c")[0]["file"]
        self.assertEqual(np.load(site.home / name).shape, (1, 10))
        for shape in (), (10,), (1, 10):
            self.assert_spares(name, npy(shape), "get", "output", job, "--dir", "c")
        command = "get", "checkpoints", job, "--save", "--dir", "d"
        self.assert_spares(site.json(*command)["checkpoints"][0]["file"], npy((3,)), *command)
        other = site.json("infer", HEART, "--keep-outputs")[0]["job"]
        site.hyps("get", "checkpoints", other, "--save", "--dir", "e")
        site.hyps("get", "checkpoints", job, "--save", "--dir", "e")

    def test_videos(self):
        site = start(self.site)
        site.hyps("deploy", TRAFFIC)
        clip = self.make_clip("clip.mp4").read_bytes()
        others = [self.put(name, b"mine") for name in ("a/clip.mp4.part", "b/clip.jpg")]
        self.assert_spares("a/clip.mp4", clip, "infer", "clip.mp4", "--events", "--draw", "a")
        self.assert_spares("b/clip-000002.jpg", b"mine", "infer", "clip.mp4", "--draw", "b")
        self.assertEqual([file.read_bytes() for file in others], [b"mine"] * 2)


class Saving(Base):
    def rows(self, **dialect):
        with (self.site.home / "r.csv").open(newline="", encoding="utf-8-sig") as file:
            return list(csv.DictReader(file, **dialect))

    def test_rows_follow_their_photos_and_frames(self):
        site = start(self.site)
        site.hyps("deploy", SHAPES)
        self.put("old/star.jpg", STAR.read_bytes())
        self.make_clip("old/clip.mp4")
        site.hyps("infer", "old", "old/clip.mp4", "--save", "r.csv")
        before = self.rows()
        (site.home / "old").rename(site.home / "new")
        self.assertEqual(site.json("infer", "new", "new/clip.mp4", "--save", "r.csv"), [])
        self.assertEqual(len(before), 4)
        self.assertEqual([(row["image"], row["findings"]) for row in self.rows()],
                         [(row["image"].replace("old", "new"), row["findings"]) for row in before])

    def test_a_lost_photo_is_a_failure_until_it_returns(self):
        site = start(self.site)
        site.hyps("deploy", SHAPES)
        command = "infer", "photos", "-r", "--save", "r.csv"
        for name, content in {"empty.jpg": b"", "zeros.JPG": bytes(999), "notes.txt": b""}.items():
            self.put(f"photos/{name}", content)
        (site.home / "photos/link.jpg").symlink_to("../disk/star.jpg")
        (site.home / "photos/more").symlink_to("../disk/more")
        self.assertRegex(site.hyps(*command, code=1), "(?s)notes.txt.*4 failed.*a link to ../disk")
        for name in "photos/empty.jpg", "photos/zeros.JPG", "disk/star.jpg", "disk/more/a.jpg":
            self.put(name, STAR.read_bytes())
        site.hyps(*command)
        self.assertEqual([row["label"] for row in self.rows()], ["star"] * 4)
        (site.home / "disk/star.jpg").unlink()
        self.assertIn("1 failed", site.hyps(*command, code=1))
        self.assertEqual([row["label"] for row in self.rows()], ["star"] * 4)

    def test_the_files_of_the_latest_release_resume_after_an_upgrade(self):
        site = self.site
        site.programs = releases()[-1].bin if releases() else self.skipTest(NO_RELEASES)
        start(site, data_folder="store").hyps("deploy", SHAPES)
        self.put("old/007.jpg", STAR.read_bytes())
        for name in "r.csv", "r.jsonl":
            site.hyps("infer", "old", "--save", name)
        job = site.json("infer", STAR, "--keep-outputs", "--draw", "out")[0]["job"]
        site.hyps("get", "output", job, "--dir", "out")
        site.hyps("partition", SHAPES, "-o", "out")
        for name in list(site.processes):
            site.kill(name)
        site.programs = BIN
        start(site, data_folder="store")

        job = site.json("infer", STAR, "--keep-outputs", "--draw", "out")[0]["job"]
        site.hyps("get", "output", job, "--dir", "out")
        site.hyps("partition", SHAPES, "-o", "out")
        shutil.copy(HEART, site.home / "old")
        [first] = self.rows()
        with (site.home / "edited.csv").open("w", newline="", encoding="utf-8-sig") as file:
            edited = {"note": "seen"} | first | {"score": first["score"].replace(".", ",")}
            csv.writer(file, delimiter=";").writerows([map(str.title, edited), [], edited.values()])
        for name in "r.csv", "r.jsonl", "edited.csv":
            added = site.json("infer", "old", "--save", name)
            self.assertEqual([one["image"] for one in added], ["old/heart.jpg"])
        self.assertEqual([list(row) for row in self.rows()], [list(first)] * 2)
        (site.home / "old").rename(site.home / "new")
        for name in "r.csv", "r.jsonl", "edited.csv":
            self.assertEqual(site.json("infer", "new", "--save", name), [])
        (site.home / "edited.csv").replace(site.home / "r.csv")
        self.assertEqual(
            [(row["Note"], row["Image"], "," in row["Score"]) for row in self.rows(delimiter=";")],
            [("seen", "new/007.jpg", True), ("", "new/heart.jpg", True)])
