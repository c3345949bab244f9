"""Deploying a model again loses neither another model nor an option, and leaves no old weights."""
import shutil
import subprocess
import sys
import unittest
from pathlib import Path

import numpy as np
from onnx import helper

sys.path.append(str(Path(__file__).resolve().parents[1] / "gateway"))
from installation import Installation, eventually, save_model  # noqa: E402

MODELS = Path(__file__).resolve().parents[2] / "models"


class Update(unittest.TestCase):
    def setUp(self):
        self.site = self.enterContext(Installation()).start(memory="256M")

    def deploy(self, *words, code=0, folder="."):
        site = self.site
        done = subprocess.run([site.programs / "hyps", "deploy", *words], env=site.environment,
                              cwd=site.home / folder, capture_output=True, text=True, timeout=180)
        self.assertEqual(done.returncode, code, done)
        return done.stderr

    def copy(self, model, stem, endings=(".onnx", ".yaml", ".labels.txt")):
        (self.site.home / stem).parent.mkdir(exist_ok=True)
        for ending in endings:
            shutil.copy(MODELS / (model + ending), self.site.home / (stem + ending))
        return stem + ".onnx"

    def network(self, path, seed, layers=2):
        """Each layer has 4 MB of weights."""
        weights = np.random.default_rng(seed).standard_normal((layers, 1024, 1024), np.float32) / 32
        nodes = [helper.make_node("MatMul", [f"x{i}", f"w{i}"], [f"x{i + 1}"], f"layer{i}")
                 for i in range(layers)]
        (self.site.home / path).parent.mkdir(exist_ok=True)
        save_model(self.site.home / path, nodes, [("x0", 1, [1, 1024])],
                   [(f"x{layers}", 1, [1, 1024])], {f"w{i}": w for i, w in enumerate(weights)})
        return path

    def model(self, name):
        return self.site.json("describe", "model", name)

    def options(self, name):
        spec = self.model(name)["spec"]
        return {key: spec[key] for key in spec.keys() - {"reading", "plan_json"}}

    def test_a_derived_name_belongs_to_its_source(self):
        for name, first, second in ("model", "a/model", "b/model"), ("___", "猫", "犬"):
            self.deploy(self.copy("shapes", first))
            revision = self.model(name)["revision"]
            for more in [], ["--reset"]:
                self.assertIn(f"add --name {name};",
                              self.deploy(self.copy("traffic", second), *more, code=4))
            self.assertEqual(self.model(name)["revision"], revision)
            self.deploy(second + ".onnx", "--name", name)
            self.assertNotEqual(self.model(name)["revision"], revision)

    def test_the_same_source_or_the_same_weights_need_no_name(self):
        home = self.site.home
        self.deploy(self.network("a/net.onnx", 1))
        (home / "link").symlink_to("a")
        for seed, (folder, path) in enumerate([("a", "net.onnx"), (".", "link/net.onnx")], 2):
            revision = self.model("net")["revision"]
            self.network("a/net.onnx", seed)
            self.deploy(path, folder=folder)
            self.assertNotEqual(self.model("net")["revision"], revision)
        (home / "a").rename(home / "b")
        self.deploy("b/net.onnx", "--weights", "half")
        (home / "b").rename(home / "c")  # The hub now has other bytes than this file.
        self.assertIn("keeping --weights half;", self.deploy("c/net.onnx"))

    def test_options_stay_until_they_are_named_unset_or_reset(self):
        self.site.service("voter")
        file = self.copy("shapes", "shapes")
        self.deploy(file, "--replicas", "2", "--quorum", "2", "--short-results", "--keep", "newest")
        before = self.options("shapes")
        self.assertIn("keeping --keep newest --quorum 2 --replicas 2 --short-results;",
                      self.deploy(file))
        self.assertIn("cannot be combined with replicas",
                      self.deploy(file, "--precision", "fp16", code=4))
        self.assertIn("not 'fats'", self.deploy(file, "--unset", "fats", code=4))
        self.assertIn("both", self.deploy(file, "--fast", "--unset", "fast", code=4))
        self.assertEqual(self.options("shapes"), before)
        self.assertIn("dropping --quorum 2",
                      self.deploy(file, "--replicas", "1", "--unset", "short-results"))
        self.assertEqual(self.options("shapes"), {"keep": "newest"})
        self.deploy(file, "--reset", "--short-results")
        self.assertEqual(self.options("shapes"), {"short_results": True})
        (self.site.home / "setup.yaml").write_text("models:\n  shapes:\n    file: shapes.onnx\n")
        self.site.hyps("apply", "setup.yaml")
        self.assertEqual(self.options("shapes"), {})

    def test_a_named_way_to_cut_supersedes_the_kept_one(self):
        file = self.copy("shapes", "shapes")
        self.deploy(file, "--threshold", "10M")
        self.assertIn("dropping --threshold 10M", self.deploy(file, "--memory", "4M"))
        self.assertGreater(self.model("shapes")["partitions"], 3)
        self.assertIn("dropping --memory 4M", self.deploy(file, "--fast"))
        self.assertEqual(self.model("shapes")["partitions"], 3)

    def test_labels_and_settings_are_neither_lost_nor_given_to_another_network(self):
        home = self.site.home
        self.deploy(self.copy("shapes", "a/net"))
        moved = self.copy("shapes", "b/net", [".onnx"])
        self.assertIn("--unset labels", self.deploy(moved, code=4))
        labels = shutil.copy(MODELS / "shapes.labels.txt", home / "my names.txt")
        self.assertIn("--unset preprocess", self.deploy(moved, "--labels", labels, code=4))
        self.deploy(moved, "--labels", labels.name, "--preprocess", "a/net.yaml")
        self.assertIn(f"keeping --labels '{labels.resolve()}'", self.deploy("net.onnx", folder="b"))
        labels.unlink()
        self.assertIn("is missing here", self.deploy(moved, code=4))
        other = self.copy("traffic", "c/net", [".onnx"])
        self.assertIn("describes another file", self.deploy(other, "--name", "net", code=4))
        self.assertIn("dropping --labels",
                      self.deploy(self.copy("traffic", "c/net"), "--name", "net"))

    def cached(self, worker):
        """The inodes of the worker's files of weights, by name."""
        cache = self.site.home / ".cache/hyps" / worker
        files = [*cache.glob("files/*"), *cache.glob("packed/*")]
        return {file.name: file.stat().st_ino for file in files if file.stat().st_size > 1 << 20}

    def test_workers_keep_only_the_weights_of_the_serving_and_the_previous_version(self):
        site = self.site
        self.deploy(self.network("net.onnx", 1), "--pin", "layer0=w1,layer1=w1")
        old = self.cached("w1")
        self.deploy(self.network("net.onnx", 2))
        self.assertLess(old.items(), self.cached("w1").items())
        previous = self.cached("w1").keys() - old.keys()
        self.deploy(self.network("net.onnx", 3))
        eventually(lambda: not old.keys() & self.cached("w1").keys())
        self.assertLess(previous, self.cached("w1").keys())

        self.deploy("net.onnx", "--pin", "layer0=w2,layer1=w2")  # A later plan may return to w1.
        eventually(lambda: not previous & self.cached("w1").keys())
        kept = self.cached("w1")
        self.assertEqual(len(kept), len(old))
        self.assertTrue(kept)
        site.kill("w1")
        assignments = site.log("w1").count("assigned")
        site.restart("w1")
        eventually(lambda: site.log("w1").count("assigned") > assignments)
        self.assertEqual(self.cached("w1"), kept)

        site.kill("w1")
        site.hyps("remove", "net")
        eventually(lambda: not self.cached("w2"))
        site.restart("w1")
        eventually(lambda: not self.cached("w1"))
