#!/usr/bin/python3 -B
"""Tests what transformers and large models need. Usage: large.py BIN [TEST...]"""
import json
import os
import re
import resource
import signal
import subprocess
import time
import unittest

import numpy as np
import onnx
from onnx import helper, numpy_helper

from generated import COLOUR, CENTRED, SCORES, ModelTest, columns

node = helper.make_node
MB = 1 << 20


def softmax(x):
    powers = np.exp(x - x.max(-1, keepdims=True))
    return powers / powers.sum(-1, keepdims=True)


class Base(ModelTest):
    def setUp(self):
        super().setUp()
        self.random = np.random.default_rng(1)

    def noise(self, *shape):
        return self.random.standard_normal(shape, np.float32)

    def save(self, nodes, weights, shape, dtype=1, output=1, name="m.onnx", more_inputs=()):
        """The nodes make `y` from `x`."""
        graph = helper.make_graph(
            nodes, "m", [helper.make_tensor_value_info("x", dtype, shape), *more_inputs],
            [helper.make_tensor_value_info("y", output, None)],
            [numpy_helper.from_array(np.asarray(v), k) for k, v in weights.items()])
        opsets = [helper.make_opsetid("", 17), helper.make_opsetid("com.microsoft", 1)]
        onnx.save(helper.make_model(graph, opset_imports=opsets), str(self.home / name))

    def output(self, x, *options, model="m.onnx"):
        np.save(self.home / "x.npy", x)
        self.hyps.call("run", model, "--input", "x.npy", "--output", "y.npy", *options)
        return np.load(self.home / "y.npy")

    def gives(self, x, expected, *options):
        """Checks the whole model and its partitions, and returns those."""
        self.hyps.call("partition", "m.onnx", "-o", "parts", *options)
        for model in "m.onnx", "parts":
            np.testing.assert_allclose(self.output(x, model=model), expected,
                                       atol=2e-5 * np.abs(expected).max())
        return json.loads((self.home / "parts/plan.json").read_text())["partitions"][1:-1]


class Transformers(Base):
    def attention(self, heads, tokens, bias=None):
        nodes = [node("Transpose", ["x"], ["k"], perm=[0, 2, 1]),
                 node("MatMul", ["x", "k"], ["products"], name="attention"),
                 node("Add", ["products", "bias"], ["scores"]),
                 node("Softmax", ["scores"], ["shares"]),
                 node("MatMul", ["shares", "x"], ["y"])]
        bias = self.noise(tokens) if bias is None else bias
        self.save(nodes, {"bias": bias}, [heads, tokens, 8])
        x = self.noise(heads, tokens, 8)
        return x, softmax(x @ x.transpose(0, 2, 1) + bias) @ x

    def test_attention_needs_no_memory_for_its_scores(self):
        parts = self.gives(*self.attention(1, 3000), "--memory", "16M")
        self.assertEqual([part["kind"] for part in parts], ["vertical"])

    def test_attention_is_sliced_by_heads_or_by_queries(self):
        for heads, tokens, axis in (6, 900, 0), (1, 2200, 1):
            x, y = self.attention(heads, tokens, self.noise(heads, tokens, tokens))
            parts = self.gives(x, y, "--memory", "16M")
            self.assertEqual({part["slice"]["axis"] for part in parts if "slice" in part}, {axis})

    def test_slices_of_a_product_include_its_activation(self):
        weights = {"w": self.noise(16, 1024), "gain": np.float32(1.702), "v": self.noise(1024, 4)}
        self.save([node("MatMul", ["x", "w"], ["a"]), node("Mul", ["a", "gain"], ["b"]),
                   node("Sigmoid", ["b"], ["c"]), node("Mul", ["a", "c"], ["d"]),
                   node("MatMul", ["d", "v"], ["y"])], weights, [1, 1024, 16])
        x = self.noise(1, 1024, 16)
        a = (x @ weights["w"]).astype(float)
        parts = self.gives(x, a / (1 + np.exp(-1.702 * a)) @ weights["v"], "--memory", "10M")
        self.assertEqual(parts[0]["nodes"], [0, 4])

    def test_operators_take_integers(self):
        x = np.array([[3, -7, 2 ** 40 + 1, 2 ** 40, -9]])
        for op, inputs, attributes, expected in (
                ("ArgMax", [], {"axis": 1}, [[2]]), ("ArgMin", [], {"axis": 1}, [[4]]),
                ("Relu", [], {}, np.maximum(x, 0)), ("Clip", ["low"], {}, np.maximum(x, -8))):
            self.save([node(op, ["x", *inputs], ["y"], **attributes)], {"low": np.int64(-8)},
                      x.shape, dtype=7, output=7)
            np.testing.assert_array_equal(self.output(x), expected)

    def test_tokens_become_an_embedding(self):
        self.model([[[3, 4], [-3, 0], [0, 2]]], sees=COLOUR / 255)
        self.set_slack(1000)
        for key, embedding in ("", [0.6, 0.8]), ("pooling: mean", [0, 1]):
            self.write("m.yaml", "task: embed\npreprocessing: 0-to-1\n" + key)
            self.assertEqual(self.result()["embedding"], embedding)
        self.write("m.yaml", "pooling: mean")
        self.says("needs 'task: embed'")


class Checkpoints(Base):
    def test_one_long_group_of_tiles_replaces_short_ones(self):
        values = ["x", *map(str, range(20))]
        nodes = [node("Conv", [x, "w" if x != "x" else "first"], [y])
                 for x, y in zip(values, values[1:])]
        nodes += [node("MaxPool", [values[-1]], ["small"], kernel_shape=[8, 8], strides=[8, 8]),
                  node("Conv", ["small", "w"], ["y"])]
        self.save(nodes, {"first": self.noise(16, 1, 1, 1), "w": self.noise(16, 16, 1, 1)},
                  [1, 1, 256, 256])
        parts = self.hyps.json("plan", "m.onnx", "--memory", "10M")["partitions"]
        written = sum(4 * np.prod(value["shape"]) for part in parts for value in part["outputs"])
        self.assertLess(written, MB)


class Quantised(Base):
    def dynamic(self, levels, zero_point):
        """Returns an input and its output."""
        scale = np.float32(0.01)
        self.save([node("DynamicQuantizeLinear", ["x"], ["q", "step", "zero"]),
                   node("MatMulInteger", ["q", "w", "zero", "wz"], ["sums"]),
                   node("Cast", ["sums"], ["floats"], to=1), node("Mul", ["step", "ws"], ["both"]),
                   node("Mul", ["floats", "both"], ["y"])],
                  {"w": levels, "wz": zero_point, "ws": scale}, [1, 9, len(levels)])
        x = self.noise(1, 9, len(levels))
        return x, x @ (levels.astype(float) - zero_point) * scale

    def test_weights_stay_8_bit(self):
        for dtype, zero_point in (np.int8, 0), (np.uint8, 131), (np.uint8, np.arange(200)):
            levels = self.random.integers(0, 256, (300, 200)).astype(dtype)
            x, y = self.dynamic(levels, np.array(zero_point, dtype))
            weights = self.hyps.json("inspect", "m.onnx")["weight_bytes"]
            self.assertLess(weights, levels.size * 1.05)
            self.assertGreater(len(self.gives(x, y, "--memory", "48K")), 1)
            np.testing.assert_allclose(self.output(x, "--engine", "xnnpack"), y, atol=1e-3)

    def test_a_cluster_runs_them(self):
        x, y = self.dynamic(self.random.integers(-127, 128, (64, 80), np.int8), np.int8(0))
        np.save(self.home / "x.npy", x)
        with self.hyps.cluster():
            self.assertNotIn("four times", self.hyps.call("deploy", "m.onnx", "--name", "net")[1])
            result = self.hyps.json("infer", "--model", "net", "x.npy")[0]
        np.testing.assert_allclose(np.ravel(result["outputs"][0]["values"]), y.ravel(), atol=1e-3)


class Advice(Base):
    def test_the_advised_shape_works(self):
        for shape in ["n", "num_channels", "h", "w"], ["a", "b", "c", "d"]:
            self.save([node("Conv", ["x", "w"], ["y"])], {"w": self.noise(2, 3, 1, 1)}, shape)
            advice = re.search(r"--input \S+", self.hyps.call("inspect", "m.onnx", code=4)[1])
            self.hyps.call("inspect", "m.onnx", *advice[0].split())

    def test_4_bit_weights_are_named(self):
        self.save([node("MatMulNBits", ["x"], ["y"], domain="com.microsoft")], {}, [1, 4])
        self.says("4-bit weights")

    def test_a_depth_map_is_not_taken_for_boxes(self):
        self.model(np.ones((1, 32, 32)))
        self.write("m.yaml", "preprocessing: imagenet")
        self.gives_tensors("looks like a map")
        self.assertNotIn("detector", self.hyps.call("inspect", "m.onnx")[0])


class Folders(Base):
    """The files that Transformers saves beside a model."""

    def configure(self, architecture, labels=(), **processor):
        self.write("config.json", json.dumps({"model_type": "m", "architectures": [architecture],
                                              "id2label": dict(enumerate(labels))}))
        self.write("preprocessor_config.json", json.dumps(
            {"size": 64, "image_mean": [0.5] * 3, "image_std": [0.25] * 3, **processor}))

    def settings(self):
        return {key: (setting["value"], setting["source"])
                for key, setting in self.hyps.json("inspect", "m.onnx")["settings"].items()}

    def test_a_classifier_with_open_axes_needs_no_options(self):
        self.model([SCORES], sees=(COLOUR / 255 - 0.5) * 4, shape=("n", 3, "h", "w"))
        self.configure("ViTForImageClassification", "abc")
        self.assertEqual(self.result()["top"][0], {"id": 2, "label": "c", "score": 0.75})
        self.assertNotIn("guess", self.hyps.call("inspect", "m.onnx")[0])

    def test_the_yaml_file_overrides_them(self):
        self.model([SCORES])
        self.configure("Dinov2Model", size={"shortest_edge": 80}, crop_size=64)
        for text in "mean: 0", "{mean: 0}", "mean: 0\n...":
            self.write("m.yaml", text)
            settings = self.settings()
            self.assertEqual([settings[key] for key in ("task", "size", "mean")], [
                ("embed", "config.json"), ("80", "preprocessor_config.json"), ("[0]", "m.yaml")])

    def test_a_detr_gets_its_mask(self):
        self.model({"logits": [[[-99, np.log(3), 0]]], "pred_boxes": [[[0.5, 0.5, 0.5, 0.5]]]},
                   sees=COLOUR / 255)
        self.edit(lambda graph: graph.input.append(
            helper.make_tensor_value_info("pixel_mask", 7, ["n", "h", "w"])))
        self.configure("DetrForObjectDetection", "ab", do_normalize=False)
        self.finds({"id": 1, "label": "b", "score": 0.75, "box": [32, 16, 96, 48]})

    def test_files_that_cannot_be_read_or_applied_are_an_error(self):
        self.model([SCORES], sees=(COLOUR / 255 - 0.5) * 4)
        for processor, words in (({"size": "large"}, "cannot read preprocessor_config.json"),
                                 ({"do_solarize": True}, "cannot apply 'do_solarize'"),
                                 ({"keep_aspect_ratio": True}, "'keep_aspect_ratio'"),
                                 ({"size": {"shortest_edge": 64}}, "without a crop"),
                                 ({"size": 60, "crop_size": 64}, "larger than the resized"),
                                 ({"image_processor_type": "MyImageProcessor"}, "steps of My")):
            self.configure("ViTForImageClassification", "abc", **processor)
            self.says(words)
            self.write("m.yaml", "resize: stretch\nsize: 0")
            self.assertEqual(self.result()["top"][0]["score"], 0.75)
            (self.home / "m.yaml").unlink()
        for name in "preprocessor_config.json", "processor_config.json", "config.json":
            self.configure("ViTForImageClassification", "abc")
            self.write(name, '{"size": 64,}')
            self.says("cannot read " + name)
            (self.home / name).unlink()
        self.write("preprocessor_config.json", "{,}")
        self.write("m.yaml", "resize: stretch")
        self.says("set resize, scale, mean and deviation")
        self.write("m.yaml", "resize: stretch\nmean: 0.5\ndeviation: 0.25")
        self.assertEqual(self.result()["top"][0]["score"], 0.75)

    def test_another_models_files_change_nothing(self):
        self.model(columns(84, CENTRED + SCORES))
        expected = self.result()
        self.configure("ViTForImageClassification", "ab", do_solarize=True)
        for name in "config.json", "preprocessor_config.json":
            self.says("describe another model", code=0)
            self.assertEqual(self.result(), expected)
            (self.home / name).unlink()

    def test_each_form_of_a_processor(self):
        usual = (COLOUR / 255 - 0.5) * 4
        for processor, pixels in (({"size": [64, 64]}, usual),
                                  ({"include_top": True}, usual * 4),
                                  ({"rescale_offset": True}, usual - 4),
                                  ({"crop_size": None, "do_center_crop": None}, usual)):
            self.model([SCORES], sees=pixels)
            self.configure("ViTForImageClassification", "abc", **processor)
            self.assertEqual(self.result()["top"][0]["score"], 0.75, processor)
        file = self.home / "preprocessor_config.json"
        self.write("processor_config.json", f'{{"image_processor": {file.read_text()}}}')
        file.write_text('{"size": 64}')
        self.assertEqual(self.result()["top"][0]["score"], 0.75)


class Large(Base):
    LAYERS = 24

    def setUp(self):
        super().setUp()
        # Names of different lengths leave most weights misaligned in the file.
        weights = {"w" * (i + 1): self.noise(1024, 1024) / 32 for i in range(self.LAYERS)}
        values = ["x", *map(str, range(1, self.LAYERS)), "y"]
        self.save([node("MatMul", [values[i], name], [values[i + 1]])
                   for i, name in enumerate(weights)], weights, [1, 1024])
        self.y = self.noise(1, 1024)
        np.save(self.home / "x.npy", self.y)
        for weight in weights.values():
            self.y = self.y @ weight

    def test_weights_inside_the_file_are_not_read_into_memory(self):
        def limit():
            resource.setrlimit(resource.RLIMIT_DATA, (64 * MB, 64 * MB))
        subprocess.run([self.hyps.path, "inspect", self.home / "m.onnx"], preexec_fn=limit,
                       env={**os.environ, "TMPDIR": self.home}, check=True, capture_output=True)

    def test_the_hub_stores_them_once_and_ready_means_loaded(self):
        with self.hyps.cluster("--dir", self.home / "cluster"):
            self.hyps.call("deploy", "m.onnx", "--name", "net", "--memory", "48M")
            routes = self.hyps.json("get", "partitions")["partitions"]
            self.assertEqual({route["state"] for route in routes}, {"loaded"})
            result = self.hyps.json("infer", "--model", "net", "x.npy")[0]
            own = {file["digest"] for file in self.hyps.json("describe", "model", "net")["files"]}
        # A slow task makes another worker fetch the weights too, and that may be unfinished.
        fetched = {file.stem for file in self.home.glob("cluster/**/files/*")
                   if file.stat().st_size > MB}
        np.testing.assert_allclose(result["outputs"][0]["values"], self.y[0], atol=1e-3)
        self.assertEqual(len(fetched & own), self.LAYERS)
        self.assertLessEqual(fetched, own)

    def test_ctrl_c_leaves_no_copy_of_the_weights(self):
        (scratch := self.home / "tmp").mkdir()
        with self.hyps.cluster(), subprocess.Popen(
                [self.hyps.path, "deploy", self.home / "m.onnx", "--name", "net"],
                preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),
                env={**self.hyps.environment, "TMPDIR": scratch}) as deploy:
            while deploy.poll() is None and not any(scratch.glob("*/*")):
                time.sleep(0.01)
            deploy.send_signal(signal.SIGINT)
        self.assertEqual((deploy.returncode, list(scratch.iterdir())), (-signal.SIGINT, []))


if __name__ == "__main__":
    unittest.main()
