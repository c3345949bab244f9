"""DETR gives each photo the result of a network that was built for that photo's shape."""
import json
import shutil
import sys
import unittest
from pathlib import Path

import numpy as np
from cases import RECORDED, files_of, save
from PIL import Image

sys.path.append(str(Path(__file__).resolve().parents[1] / "recovery"))
from sites import STAR, Installation, start  # noqa: E402

CASE = json.loads(RECORDED.read_text())["detr"]
PROCESSOR = {"image_processor_type": "DetrImageProcessor",
             "size": {"shortest_edge": 96, "longest_edge": 160}}
# The photos' sizes, and those that the processor gives them.
SIZES = {(200, 150): (128, 96), (150, 200): (96, 128), (90, 90): (96, 96),
         (640, 180): (160, 45), (90, 320): (45, 160)}
BODY = "model.backbone.conv_encoder.model."
SPLIT = ("--tiles", f"{BODY}conv1..{BODY}layer1.0.conv2=3", "--cut-after", f"{BODY}layer3.0.conv1",
         "--slices", "model.encoder.layers.0.fc1=2")
BAD_INPUT = 4


class Proportions(unittest.TestCase):
    def setUp(self):
        self.site = self.enterContext(Installation())
        processor = {"preprocessor_config.json": json.dumps(PROCESSOR).encode()}
        self.model = save(files_of(CASE) | processor, self.site.home / "detr")
        (self.model / "model.yaml").write_text("score: 0.01\n")
        (self.site.home / "fixed.yaml").write_text("score: 0.01\nresize: stretch\n")

    def photo(self, size):
        name = "%dx%d.png" % size
        Image.open(STAR).resize(size).save(self.site.home / name)
        return name

    def at_fixed_size(self, photo, size):
        return self.site.json("run", self.model, photo, "--preprocess", "fixed.yaml",
                              "--input", "1x3x%dx%d" % size[::-1])

    def assert_same(self, found, right):
        self.assertTrue(right["detections"])
        for key, tolerance in ("score", 2e-4), ("box", 0.11):
            np.testing.assert_allclose(*(sorted(one[key] for one in result["detections"])
                                         for result in (found, right)), atol=tolerance)

    def test_whole_split_and_voted_on(self):
        self.site.hyps("partition", self.model, *SPLIT, "--output", "parts")
        start(self.site, 3).service("voter")
        self.site.hyps("deploy", self.model, "--name", "whole")
        self.site.hyps("deploy", self.model, "--name", "split", *SPLIT, "--replicas", "3")
        for size, resized in SIZES.items():
            with self.subTest(size):
                photo = self.photo(size)
                right = self.at_fixed_size(photo, resized)
                for form in self.model, "parts":
                    self.assert_same(self.site.json("run", form, photo), right)
                for name in "whole", "split":
                    self.assert_same(self.site.json("infer", "--model", name, photo)[0], right)

    def test_the_input_limits_the_size(self):
        for size, resized in ((200, 150), (64, 48)), ((150, 200), (48, 64)):
            photo = self.photo(size)
            self.assert_same(self.site.json("run", self.model, photo, "--input", "1x3x48x128"),
                             self.at_fixed_size(photo, resized))

    def test_a_letterbox_is_black_and_is_the_default_of_an_export(self):
        self.site.hyps("inspect", self.model)
        built, = self.site.home.glob(".cache/hyps/converted/*/*")
        export = shutil.copytree(built, self.site.home / "export")
        for file in self.model.glob("*.json"):
            shutil.copy(file, export)
        (self.model / "model.yaml").write_text("resize: letterbox\n")
        for folder in self.model, export:
            settings = self.site.json("inspect", folder)["settings"]
            self.assertEqual([settings[key]["value"] for key in ("resize", "place", "pad")],
                             ["letterbox", "middle", "[0]"])

    def test_other_networks_cannot_adapt(self):
        (self.site.home / "own.yaml").write_text("size: 32\nmax_size: 64\n")
        resnet = save(files_of(json.loads(RECORDED.read_text())["resnet"]), self.site.home / "r")
        self.assertIn("max_size", self.site.hyps("inspect", resnet, "--preprocess", "own.yaml",
                                                 code=BAD_INPUT))
