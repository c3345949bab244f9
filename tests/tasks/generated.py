"""Generated models with fixed outputs, and a base class for tests that run them."""
import sys
import tempfile
import unittest

import numpy as np
import onnx
from onnx import helper, numpy_helper
from PIL import Image

from program import Program

BIN = sys.argv.pop(1)
COLOUR = np.array([204, 102, 51])
# The mean input for a 128x64 image of that colour, in a 64x64 model.
STRETCHED = COLOUR / 255
LETTERBOXED = (COLOUR + 114) / 2 / 255
IMAGENET = (STRETCHED - [0.485, 0.456, 0.406]) / [0.229, 0.224, 0.225]
NAMES = {0: "person", 1: "it's \"so\",\xa0*", 2: "Straße"}
CENTRED, CORNERS, FRACTIONS = [40, 24, 16, 8], [32, 20, 48, 28], [0.625, 0.25, 0.25, 0.25]
SCORES = [0, 0, 0.75]
FOUND = {"label": "Straße", "id": 2, "score": 0.75, "box": [64, 8, 96, 24]}
UNNAMED = {**FOUND, "label": ""}


def rows(count, *first, rest=0):
    table = np.full((1, count, len(first[0])), rest, np.float32)
    table[0, :len(first)] = first
    return table


def columns(count, *first):
    return rows(count, *first).transpose(0, 2, 1)


def model_of(outputs, sees, shape, dtype):
    """Gives `outputs` if the input's channels average `sees`, and zeros otherwise."""
    node = helper.make_node
    axes = [0, 2, 3] if shape[1] == 3 else [0, 1, 2]
    nodes = [node("Cast", ["images"], ["floats"], to=1),
             node("ReduceMean", ["floats"], ["mean"], axes=axes, keepdims=0),
             node("Sub", ["mean", "sees"], ["error"]),
             node("Abs", ["error"], ["distance"]),
             node("ReduceMax", ["distance"], ["worst"]),
             node("Less", ["worst", "slack"], ["right"]),
             node("Cast", ["right"], ["gate"], to=1)]
    nodes += [node("Mul", [name + ".value", "gate"], [name]) for name in outputs]
    weights = {"sees": sees, "slack": 0.01, **{k + ".value": v for k, v in outputs.items()}}
    graph = helper.make_graph(
        nodes, "m", [helper.make_tensor_value_info("images", dtype, shape)],
        [helper.make_tensor_value_info(k, 1, np.shape(v)) for k, v in outputs.items()],
        [numpy_helper.from_array(np.array(v, np.float32), k) for k, v in weights.items()])
    return helper.make_model(graph, opset_imports=[helper.make_opsetid("", 13)])


def rename_input(graph):
    """Gives the input the name that it has in PaddleOCR."""
    graph.input[0].name = graph.node[0].input[0] = "x"


class ModelTest(unittest.TestCase):
    def setUp(self):
        self.hyps = Program(BIN, self.enterContext(tempfile.TemporaryDirectory()))
        self.home = self.hyps.home
        Image.new("RGB", (128, 64), tuple(COLOUR)).save(self.home / "in.png")

    def model(self, outputs, sees=LETTERBOXED, shape=(1, 3, 64, 64), dtype=1, **metadata):
        named = outputs if isinstance(outputs, dict) else {"output0": outputs}
        model = model_of(named, sees, shape, dtype)
        if metadata:
            metadata = {"names": NAMES, **metadata}
            helper.set_model_props(model, {key: str(value) for key, value in metadata.items()})
        onnx.save(model, str(self.home / "m.onnx"))

    def edit(self, change):
        model = onnx.load(str(self.home / "m.onnx"))
        change(model.graph)
        onnx.save(model, str(self.home / "m.onnx"))

    def set_slack(self, slack):
        """Sets how far the input's mean may be from the expected one."""
        self.edit(lambda graph: graph.initializer[1].CopyFrom(
            numpy_helper.from_array(np.float32(slack), "slack")))

    def write(self, name, text):
        (self.home / name).write_text(text, "utf-8")

    def result(self, image="in.png"):
        """The result of the model file, which its bundles must give too."""
        whole = self.hyps.json("run", "m.onnx", "--input", image, "--draw", "drawn")
        self.hyps.call("partition", "m.onnx", "-o", "parts")
        self.assertEqual(self.hyps.json("run", "parts", "--input", image), whole)
        return whole

    def finds(self, *detections):
        self.assertEqual(self.result()["detections"], list(detections))

    def says(self, text, code=4, image="in.png"):
        self.assertIn(text, self.hyps.call("run", "m.onnx", "--input", image, code=code)[1])

    def gives_tensors(self, hint):
        self.assertEqual(list(self.result()), ["outputs"])
        self.says(hint, code=0)
