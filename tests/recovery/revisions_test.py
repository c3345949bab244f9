"""Every result names the revision that computed it, and one command returns to the previous one."""
import csv
import shutil
import time
import unittest

import numpy as np
from onnx import helper
from sites import SHAPES, STAR, Installation, eventually, start
from streams import Stream

from installation import save_model  # isort: skip

CLASSES = 8


def save_classifier(path, answer):
    """Puts every image into the class `answer`."""
    nodes = [helper.make_node("ReduceMean", ["x"], ["mean"], axes=[2, 3], keepdims=0),
             helper.make_node("Gemm", ["mean", "w", "b"], ["y"])]
    save_model(path, nodes, [("x", 1, [1, 3, 32, 32])], [("y", 1, [1, CLASSES])],
               {"w": np.full((3, CLASSES), 0.01), "b": 9 * np.eye(CLASSES)[answer]})


class Revisions(unittest.TestCase):
    def setUp(self):
        self.site = start(self.enterContext(Installation()), 3)

    def revision(self):
        return self.site.json("describe", "model", "net")["revision"]

    def deploy(self, answer, prefix):
        """The same weights with other labels have the same plan, but are another revision."""
        save_classifier(self.site.home / "net.onnx", answer)
        (self.site.home / "labels.txt").write_text("".join(
            f"{prefix}{i}\n" for i in range(CLASSES)))
        self.site.hyps("deploy", "net.onnx", "--name", "net", "--labels", "labels.txt",
                       "--preprocess", "0-to-1")
        (self.site.home / "net.onnx").unlink()
        return self.revision()

    def test_ten_updates_and_rollbacks_under_a_stream(self):
        labels, periods = {self.deploy(0, "a"): "a0"}, []
        with Stream(self.site, "net", [STAR.read_bytes()], pause=0.005) as stream:
            def serve(revision):
                since, count = time.monotonic(), len(stream.results)
                eventually(lambda: len(stream.results) > count + 30)
                periods.append((since, time.monotonic(), revision))
            for turn in range(10):
                good, answer, prefix = self.revision(), turn % 2 * (turn % CLASSES), f"v{turn}-"
                bad = self.deploy(answer, prefix)
                labels[bad] = f"{prefix}{answer}"
                serve(bad)
                self.assertIn(good[:8], self.site.hyps("rollback", "net"))
                serve(good)
        self.assertEqual(len(labels), 11)
        self.assertEqual(len(stream.results), len(stream.sent_at))
        for result in stream.results:
            self.assertEqual(result["top"][0]["label"], labels[result["revision"]], result)
            sent = stream.sent_at[result["image_sha256"]]
            for since, until, revision in periods:
                if since < sent < until:
                    self.assertEqual(result["revision"], revision)
        print(f"{len(stream.results)} results name their revision")

    def test_the_history_names_sources_and_options_and_outlasts_a_restart(self):
        site = self.site
        site.hyps("deploy", SHAPES, "--name", "net")
        self.assertIn("no previous version", site.hyps("rollback", "net", code=3))
        first, second = self.revision(), self.deploy(1, "a")
        site.restart("hub")
        self.assertRegex(
            site.hyps("describe", "model", "net"),
            rf"{second[:8]} +serving +20\d\d-.*net\.onnx .*--labels \S*labels\.txt.*\n"
            rf"{first[:8]} +previous +20\d\d-.*shapes\.onnx")
        site.hyps("rollback", "net")
        [result] = site.json("infer", "--model", "net", STAR)
        self.assertEqual((result["revision"], result["top"][0]["label"]), (first, "star"))
        self.assertEqual(site.json("describe", "job", result["job"])["revision"], first)

    def test_a_saved_file_holds_one_revision(self):
        site = self.site
        (site.home / "photos").mkdir()
        shutil.copy(STAR, site.home / "photos")
        save = "infer", "--model", "net", "photos", "--save", "rows.csv"
        first = self.deploy(1, "a")
        site.hyps(*save)
        shutil.copy(STAR.with_name("heart.jpg"), site.home / "photos")
        self.deploy(2, "a")
        self.assertIn("another version", site.hyps(*save, code=4))
        site.hyps("rollback", "net")
        site.hyps(*save)
        with (site.home / "rows.csv").open(encoding="utf-8-sig") as file:
            self.assertEqual([(row["label"], row["revision"]) for row in csv.DictReader(file)],
                             [("a1", first)] * 2)
