"""The hub's only copy of a large model's weights is damaged."""
import sys
import unittest
from pathlib import Path

import numpy as np
from onnx import helper

sys.path.append(str(Path(__file__).resolve().parents[1] / "gateway"))
from installation import Installation, eventually, save_model  # noqa: E402


class Weights(unittest.TestCase):
    def test_they_are_repaired_from_a_worker(self):
        site = self.enterContext(Installation()).start("", {"data_folder": "store"}, "256M")
        weights = np.random.default_rng(1).standard_normal((9, 1024, 1024), np.float32) / 32
        nodes = [helper.make_node("MatMul", [f"x{i}", f"w{i}"], [f"x{i + 1}"]) for i in range(9)]
        save_model(site.home / "large.onnx", nodes,
                   [("x0", 1, [1, 1024])], [("x9", 1, [1, 1024])],
                   {f"w{i}": weight for i, weight in enumerate(weights)})
        np.save(site.home / "x.npy", weights[0, :1])
        site.hyps("deploy", "large.onnx")
        expected = site.json("infer", "--model", "large", "x.npy")[0]["outputs"]
        site.hyps("backup", "flushed")
        for name in "hub", "w1", "w2":
            site.kill(name)
        mark = weights[5, 500, :8].tobytes()
        file, = (file for file in site.home.glob("store/*.blob") if mark in file.read_bytes())
        file.write_bytes(file.read_bytes().replace(mark, bytes(len(mark))))

        site.service("hub", metrics_port=0, data_folder="store", scrub_period_ms=1)
        site.service("worker", "new", zone="safe", memory="256M", threads=1)
        eventually(lambda: "run `hyps deploy` again" in site.json("get", "status")["problem"])
        for name in "w1", "w2":
            site.restart(name)
        eventually(lambda: "damaged" not in site.json("get", "status")["problem"])
        for name in "w1", "w2":
            site.kill(name)
        self.assertEqual(site.json("infer", "--model", "large", "x.npy")[0]["outputs"], expected)
