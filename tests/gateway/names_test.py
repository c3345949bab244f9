"""Sends the same awkward names to every destination, and reads them back with its own reader.

../cluster/text_test.py sends them through the playbooks.
"""
import csv
import email.header
import json
import re
import subprocess
import sys
import unicodedata
import unittest

import numpy as np
import yaml
from installation import ROOT, Installation, jpeg, save_model
from notifications_test import start_service
from onnx.helper import make_node
from PIL import Image

sys.path.append(str(ROOT / "tests"))
from awkward_names import NAMES  # noqa: E402

FILE_NAMES = [name for name in NAMES if "/" not in name]


def controls_in(text):
    return {letter for letter in text if unicodedata.category(letter) == "Cc"}


def text_of_cell(cell):
    """Follows the manual: an apostrophe marks text, and \\xHH stands for a byte."""
    return re.sub(rb"\\x([0-9a-f]{2})", lambda found: bytes.fromhex(found[1].decode()),
                  cell.removeprefix("'").encode()).decode()


def save_detector_of(path, labels):
    """Finds an object with the Nth label in an image whose pixels have the value N."""
    boxes = np.zeros((1, 4 + len(labels), 336))
    boxes[0, :4] = 32
    boxes[0, 4:] = 0.75 * np.eye(len(labels), 336)
    nodes = [make_node("ReduceMean", ["images"], ["mean"], axes=[1, 2, 3], keepdims=0),
             make_node("Mul", ["mean", "white"], ["value"]),
             make_node("Sub", ["value", "numbers"], ["offset"]),
             make_node("Abs", ["offset"], ["distance"]),
             make_node("Sub", ["one", "distance"], ["nearness"]),
             make_node("Relu", ["nearness"], ["gate"]),
             make_node("Mul", ["boxes", "gate"], ["output0"])]
    weights = {"boxes": boxes, "white": [255], "one": [1], "numbers": np.arange(336)}
    save_model(path, nodes, [("images", 1, [1, 3, 128, 128])], [("output0", 1, boxes.shape)],
               weights, task="detect", names=dict(enumerate(labels)))


class Names(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.site = cls.enterClassContext(Installation()).start()

    def printed(self, *words, code=0):
        done = subprocess.run([self.site.programs / "hyps", *words], cwd=self.site.home,
                              env=self.site.environment, capture_output=True, timeout=180)
        self.assertEqual(done.returncode, code, done)
        self.assertLessEqual(controls_in((done.stdout + done.stderr).decode()), {"\n", "\t"})
        return done.stdout.decode()

    def column(self, file, name):
        with (self.site.home / file).open(newline="", encoding="utf-8-sig") as lines:
            cells = [row[name] for row in csv.DictReader(lines)]
        for cell in cells:
            self.assertNotRegex(cell, r"^[-+=@\d]", "a spreadsheet would change it")
        return [text_of_cell(cell) for cell in cells]

    def test_a_terminal_json_and_a_csv_file(self):
        (self.site.home / "photos").mkdir()
        for name in FILE_NAMES:
            (self.site.home / "photos" / f"a{name}.jpg").write_bytes(jpeg())
        paths = [f"photos/a{name}.jpg" for name in FILE_NAMES]
        self.printed("infer", "photos", "--model", "det")
        results = json.loads(self.printed("infer", "photos", "--model", "det", "-o", "json"))
        self.assertCountEqual([result["image"] for result in results], paths)

        for _ in "first", "resumed":
            self.printed("infer", "photos", "--model", "det", "--save", "photos.csv")
            self.assertCountEqual(self.column("photos.csv", "image"), paths)

    def test_labels_in_a_csv_file(self):
        labels = [name for name in NAMES if name == name.strip() and not controls_in(name)]
        save_detector_of(self.site.home / "labelled.onnx", labels)
        (self.site.home / "greys").mkdir()
        for value in range(len(labels)):
            Image.new("L", (128, 128), value).save(self.site.home / f"greys/{value}.png")
        self.printed("deploy", "labelled.onnx")
        self.printed("infer", "greys", "--model", "labelled", "--save", "labels.csv")
        self.assertCountEqual(self.column("labels.csv", "label"), labels)

    def test_a_printed_command(self):
        for name in FILE_NAMES:
            folder = f"parts{name}"
            text = self.printed("partition", "det.onnx", "-o", folder)
            command = text.rpartition("run it with: ")[2]
            words = subprocess.check_output(["bash", "-c", r"printf '%s\0' " + command],
                                            cwd=self.site.home).decode().split("\0")
            self.assertEqual(words, ["hyps", "run", folder, "--input", "IMAGE", ""])

    def test_an_export_and_a_header(self):
        site, server = self.site, start_service(self.site)
        client = site.subscribe("nothing").client
        names = {}
        for number, name in enumerate(NAMES):
            words = ("camera", "add", f"c{number}", "mqtt", "--model", "det", "--no-wait",
                     f"--display-name={name}", "--webhook-labels", "person",
                     "--webhook", f"http://127.0.0.1:{server.server_port}/c{number}")
            self.printed(*words, code=4 if controls_in(name) else 0)
            if not controls_in(name):
                names[f"c{number}"] = name
        text = self.printed("export")
        cameras = yaml.safe_load(text)["cameras"]
        self.assertEqual({key: one["display_name"].replace("${$}{", "${")
                          for key, one in cameras.items()}, names)
        (site.home / "home.yaml").write_text(text)
        self.assertEqual(self.printed("apply", "home.yaml"), "Nothing is changed\n")

        for camera in names:
            site.subscribe(f"hyps/camera/{camera}/state").next()
            client.publish(f"hyps/det/input/{camera}", jpeg(), 1)
        posts = [server.posts.get(timeout=60) for _ in names]
        self.assertEqual({path[1:]: str(email.header.make_header(email.header.decode_header(
            headers["Title"]))) for path, headers, _ in posts}, names)
