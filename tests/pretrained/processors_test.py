"""A photo becomes the same tensor as in Transformers and timm."""
import json
import sys
import unittest
from pathlib import Path

import numpy as np
from cases import PROCESSORS, photo, samples_of, save
from onnx import TensorProto, helper

sys.path.append(str(Path(__file__).resolve().parents[1] / "gateway"))
from installation import Installation  # noqa: E402

CASES = json.loads(PROCESSORS.read_text())


def identity():
    """The model returns its input, whose size it leaves to the files."""
    graph = helper.make_graph(
        [helper.make_node("Identity", ["pixel_values"], ["pixels"])], "identity",
        [helper.make_tensor_value_info("pixel_values", TensorProto.FLOAT, ["n", "c", "h", "w"])],
        [helper.make_tensor_value_info("pixels", TensorProto.FLOAT, None)])
    model = helper.make_model(graph, opset_imports=[helper.make_opsetid("", 17)])
    return {"model.onnx": model.SerializeToString(), "model.yaml": b"task: tensors"}


class Processors(unittest.TestCase):
    def test_each_processor_matches_its_library(self):
        site = self.enterContext(Installation())
        for name, case in CASES.items():
            files = {file: json.dumps(keys).encode() for file, keys in case["files"].items()}
            folder = save(identity() | files, site.home / name)
            for right in case["photos"]:
                size = tuple(right["size"])
                with self.subTest(name, size=size):
                    header = b"P6 %d %d 255\n" % size
                    (folder / "in.ppm").write_bytes(header + photo(size).tobytes())
                    site.hyps("run", folder, folder / "in.ppm", "--output", "out.npy")
                    tensor = np.load(site.home / "out.npy")
                    self.assertEqual(list(tensor.shape), right["shape"])
                    # PyTorch's resizing differs from Pillow's by up to 2 of 255 levels.
                    np.testing.assert_allclose(samples_of(tensor), right["samples"], rtol=0,
                                               atol=np.ptp(tensor) * 2.1 / 255)
