#!/usr/bin/python3 -B
"""Tests output layouts, advice in errors and settings files. Usage: layouts.py BIN [TEST...]"""
import json
import re
import subprocess
import unittest

import numpy as np
import onnx
from onnx import helper, numpy_helper

from generated import (CENTRED, COLOUR, CORNERS, FOUND, FRACTIONS, IMAGENET, LETTERBOXED, SCORES,
                       STRETCHED, UNNAMED, ModelTest, columns, rows)

BYTES_BGR = LETTERBOXED[::-1] * 255
POINTS = [33, 21, 0.5, 40, 24, 1]
POSED = {**UNNAMED, "keypoints": [[66, 10, 0.5], [80, 16, 1]]}
IN_CORNER = {**UNNAMED, "box": [64, 40, 96, 56]}


def logit(probability):
    return np.log(np.divide(probability, np.subtract(1, probability)))


def anchor_grids(anchor):
    """Probabilities for CENTRED, from the second anchor of the grid of stride 16."""
    grids = {f"grid{side}": np.full((1, 255, side, side), 1e-6) for side in (8, 4, 2)}
    size = np.sqrt(np.divide(CENTRED[2:], anchor)) / 2
    grids["grid4"][0, 85:93, 1, 2] = [0.5, 0.5, *size, 1 - 1e-6, 1e-6, 1e-6, 0.75]
    return grids


def distances(bins, *sides):
    """Logits whose means are `sides`, which are multiples of a half."""
    table = np.full((4, bins), -30.0)
    for row, side in zip(table, sides):
        row[[int(np.floor(side)), int(np.ceil(side))]] = 0
    return list(table.ravel())


class Base(ModelTest):
    def append(self, op, *more_inputs, outputs=None, **attributes):
        """Applies an operator to the outputs, which keep their names."""
        def change(graph):
            for name in outputs or [output.name for output in graph.output]:
                next(node for node in graph.node if node.output[0] == name).output[0] += "." + op
                graph.node.append(
                    helper.make_node(op, [f"{name}.{op}", *more_inputs], [name], **attributes))
        self.edit(change)

    def with_nms(self, name, row, **options):
        """The output has a row only if the input is right, as after a built-in NMS."""
        self.model({name: [row]}, **options)

        def change(graph):
            graph.node[-1].output[0] = "all"
            graph.initializer.append(numpy_helper.from_array(np.array([-1]), "flat"))
            graph.node.extend([helper.make_node("Reshape", ["gate", "flat"], ["open"]),
                               helper.make_node("NonZero", ["open"], ["places"]),
                               helper.make_node("Reshape", ["places", "flat"], ["kept"]),
                               helper.make_node("Gather", ["all", "kept"], [name])])
            graph.output[0].type.tensor_type.shape.dim[0].dim_param = "n"
        self.edit(change)

    def errors(self, code=0):
        return self.hyps.call("run", "m.onnx", "--input", "in.png", code=code)[1]


class Families(Base):
    def test_grids_of_yolov5(self):
        grids = {name: logit(grid) for name, grid in anchor_grids((62, 45)).items()}
        self.model(grids)
        self.finds(UNNAMED)
        self.says("a guess: detector, anchors", code=0)
        self.model({name: grid.reshape(1, 3, 85, *grid.shape[2:]).transpose(0, 1, 3, 4, 2)
                    for name, grid in grids.items()})
        self.finds(UNNAMED)

    def test_darknet_is_told_by_its_order_or_its_mish(self):
        grids = anchor_grids((62, 45))
        self.model(dict(reversed(grids.items())))
        self.assertRegex(self.hyps.call("inspect", "m.onnx")[0], r"\ndetector +yolov3 ")
        self.model(grids)
        self.append("Softplus")
        self.assertRegex(self.hyps.call("inspect", "m.onnx")[0], r"\ndetector +yolov3 ")

    def test_grids_after_sigmoid(self):
        self.model({name: logit(grid) for name, grid in anchor_grids((76, 55)).items()})
        self.append("Sigmoid")
        self.finds(UNNAMED)

    def test_grids_of_yolov8(self):
        grids = {f"grid{side}": np.full((1, 67, side, side), -30.0) for side in (8, 4, 2)}
        grids["grid8"][0, :, 2, 4] = distances(16, 0.5, 0, 1.5, 1) + [-30, -30, logit(0.75)]
        self.model(grids)
        self.write("m.yaml", "detector: yolov8_grids")
        self.finds(UNNAMED)

    def test_objectness_and_keypoints(self):
        self.model(rows(252, CENTRED + [1] + SCORES + POINTS))
        self.write("m.yaml", "task: pose\nkeypoints: [2, 3]")
        self.finds(POSED)

    def test_dets_and_labels(self):
        self.model({"dets": rows(300, FRACTIONS),
                    "labels": rows(300, [-30, -30, logit(0.75), -30], rest=-30)}, sees=IMAGENET)
        self.finds(UNNAMED)

    def test_extra_outputs(self):
        grids = {f"grid{side}": np.ones((1, 67, side, side)) for side in (8, 4, 2)}
        self.model({"output0": columns(84, CENTRED + SCORES), **grids})
        self.finds(UNNAMED)
        self.model({"output0": columns(84, CENTRED + SCORES), "features": [[1, 2]]})
        self.write("m.yaml", "detector: yolov8")
        self.says("only the first of the 2 outputs; set 'outputs: [\"output0\"]'")
        self.write("m.yaml", "detector: yolov8\noutputs: [output0]")
        self.finds(UNNAMED)

    def test_labels_do_not_change_the_family(self):
        self.model(rows(84, [0.5, 0.5, 0, 0, 1] + SCORES), sees=BYTES_BGR)
        self.write("m.labels.txt", "background\na\nb\nc")
        self.says("4 names for 3 classes")

    def test_finished_columns_in_any_outputs(self):
        row = CORNERS + [0.75, 2]
        parts = {"boxes": [CORNERS], "scores": [0.75], "labels": [2]}
        for outputs in [[row]], [[[row]]], parts:
            self.model(outputs)
            self.write("m.yaml", "detector: finished\ncolumns: [box, score, class]\nmean: 0")
            self.finds(UNNAMED)

    def test_distances_per_stride(self):
        outputs = {f"{name}{cells}": np.zeros((1, cells, width))
                   for name, width in (("a", 3), ("b", 32)) for cells in (64, 16, 4)}
        outputs["a16"][0, 6] = SCORES
        outputs["b16"][0, 6] = distances(8, 0.5, 0.5, 0.5, 1.5)
        self.model(outputs, sees=IMAGENET[::-1])
        self.finds({**UNNAMED, "box": [64, 16, 96, 48]})

    def test_nanodet_plus_rounds_its_grids_up(self):
        table = np.zeros((1, 144 + 36 + 9 + 4, 35))
        table[0, -1] = SCORES + distances(8, 0.5, 1, 0, 0.5)
        self.model(table, sees=IMAGENET[::-1], shape=(1, 3, 96, 96))
        self.write("m.yaml", "detector: nanodet_plus")
        self.finds({**UNNAMED, "box": [42.7, 0, 85.3, 64]})

    def test_flat_rows_uint8(self):
        self.with_nms("graph2_flat_predictions", [0] + CORNERS + [0.75, 2],
                      sees=LETTERBOXED * 255, dtype=onnx.TensorProto.UINT8)
        self.finds(UNNAMED)

    def test_size_is_an_input(self):
        self.model({"labels": [[2]], "boxes": [[[0.5, 0.125, 0.75, 0.375]]], "scores": [[0.75]]},
                   sees=STRETCHED, shape=(1, 3, 32, 64))

        def change(graph):
            graph.input.append(helper.make_tensor_value_info("orig_target_sizes", 7, ["n", 2]))
            graph.node.insert(0, helper.make_node("Cast", ["orig_target_sizes"], ["size"], to=1))
            graph.node.insert(1, helper.make_node("Concat", ["size", "size"], ["sides"], axis=1))
        self.edit(change)
        self.append("Mul", "sides", outputs=["boxes"])
        self.finds(UNNAMED)
        np.save(self.home / "size.npy", [[128, 64]])
        errors = self.hyps.call("run", "m.onnx", "--input", "in.png",
                                "--input", "orig_target_sizes=size.npy")[1]
        self.assertIn("orig_target_sizes is not [64, 32]", errors)
        np.savez(self.home / "in.npz", images=np.zeros((1, 3, 32, 64)), orig_target_sizes=[[1, 1]])
        self.assertIn("outputs", self.hyps.json("run", "m.onnx", "--input", "in.npz"))

    def test_paddle_size_inputs(self):
        for name, factors in ("im_shape", [32, 64]), ("scale_factor", [1, 1]):
            box = np.divide([32, 4, 48, 12], factors * 2)
            self.model({"labels": [[2]], "boxes": [[box]], "scores": [[0.75]]},
                       sees=STRETCHED, shape=(1, 3, 32, 64))

            def change(graph):
                graph.input.append(helper.make_tensor_value_info(name, 1, [1, 2]))
                graph.node.insert(0, helper.make_node("Concat", [name, name], ["sides"], axis=1))
            self.edit(change)
            self.append("Mul", "sides", outputs=["boxes"])
            self.finds(UNNAMED)

    def test_any_combination(self):
        self.model({"unused": [[1]], "p": columns(2, [-30, -30, logit(0.75), 9]),
                    "q": columns(2, [20, 32, 28, 48], [0, 0, 1, 1]), "r": [[30, -30]]})
        self.write("m.yaml", """detector: yolov5
outputs: [r, p, q]
axes: boxes_last
columns: [objectness, scores, box]
box: rows_first
activation: sigmoid
background: last
""")
        self.finds(UNNAMED)

    def test_box_was_ignored_in_stored_settings(self):
        self.model(columns(84, CORNERS + SCORES))
        self.write("m.yaml", "box: corners")
        self.finds(UNNAMED)
        self.model(columns(84, CENTRED + SCORES))
        self.hyps.call("partition", "m.onnx", "-o", "parts")
        (self.home / "parts/report/model.json").unlink()
        self.write("parts/report/reader.yaml", "detector: yolov8\nbox: corners\nunit: pixels\n")
        self.assertEqual(self.hyps.json("run", "parts", "--input", "in.png")["detections"],
                         [UNNAMED])

    def test_int32_pixels(self):
        self.model([SCORES], sees=COLOUR, shape=(1, 64, 64, 3), dtype=onnx.TensorProto.INT32)
        self.assertEqual(self.result()["top"][0]["score"], 0.75)

    def test_cumsum_positions(self):
        self.model([[1, 2, 3]], sees=IMAGENET)
        self.write("m.yaml", "preprocessing: imagenet")

        def change(graph):
            graph.initializer.append(numpy_helper.from_array(np.array(1), "axis"))
            graph.node.insert(0, helper.make_node("CumSum", ["output0.value", "axis"], ["sums"]))
        self.edit(change)
        self.append("Add", "sums")
        self.assertEqual(self.result()["outputs"][0]["values"], [2, 5, 9])


class Advice(Base):
    """Each test copies settings out of a message, and expects the right result from them."""

    def follow(self, *keys, code=4, keeping=""):
        """A key may include the start of its value. Returns the message."""
        message = self.errors(code)
        self.assertIn("--try PHOTO", message)
        advice = re.findall(r"'(\w+: [^']+)'", message)
        lines = [next(line for line in advice if line.startswith(key)) for key in keys]
        self.write("m.yaml", "\n".join([keeping] + lines))
        return message

    def test_turned_without_objectness(self):
        self.model(rows(84, CENTRED + SCORES, rest=CENTRED + [0] * 3))
        self.set_slack(1000)  # The first run has YOLOX's preprocessing.
        self.assertIn("'detector: yolov8' if the model has 3 classes",
                      self.follow("detector: yolov8"))
        self.set_slack(0.01)
        self.finds(UNNAMED)

    def test_rows_per_level(self):
        self.model({"a": np.zeros((1, 192, 8)), "b": rows(48, CENTRED + [1] + SCORES),
                    "c": np.zeros((1, 12, 8))})
        self.write("m.yaml", "detector: yolov5")
        self.follow("outputs", keeping="detector: yolov5")
        self.finds(UNNAMED)

    def test_scores_before_boxes(self):
        self.model({"scores": rows(300, [-30, -30, logit(0.75)] + [-30] * 77, rest=-30),
                    "boxes": rows(300, FRACTIONS)}, sees=STRETCHED)
        self.write("m.yaml", "detector: rtdetr")
        self.follow("outputs", keeping="detector: rtdetr")
        self.finds(UNNAMED)

    def test_other_table_is_not_skipped_silently(self):
        self.model({"output0": columns(84, CENTRED + SCORES), "features": np.ones((1, 2, 2))})
        self.write("m.yaml", "detector: yolov8")
        self.follow("outputs", keeping="detector: yolov8")
        self.finds(UNNAMED)

    def test_masks_without_metadata(self):
        self.model({"output0": columns(84, CENTRED + SCORES + [5, 0]),
                    "output1": np.ones((1, 2, 16, 16))})
        for keys in "detector: yolov8", "detector: yolov8\noutputs: [output0]":
            self.write("m.yaml", keys)
            self.follow("task", keeping=keys)
            found, = self.result()["detections"]
            self.assertIn("mask", found)
            self.assertEqual({key: found[key] for key in UNNAMED}, UNNAMED)

    def test_centre_for_yolox(self):
        self.model(rows(84, [4.5, 2.5, 0, 0, 1] + SCORES), sees=BYTES_BGR)
        self.assertRegex(self.hyps.call("inspect", "m.onnx")[0],
                         r"\nbox +cell_offsets +yolox defaults\n")
        self.finds({**UNNAMED, "box": [64, 32, 80, 48]})
        self.model(rows(84, CENTRED + [1] + SCORES), sees=BYTES_BGR)
        self.write("m.yaml", "box: centre")
        self.says("'box: centre' has no effect")
        self.follow("columns", keeping="box: centre")
        self.finds(IN_CORNER)

    def test_probabilities_are_no_darknet_grids(self):
        self.model(dict(reversed(anchor_grids((62, 45)).items())))
        self.set_slack(1000)  # The first run has YOLOv3's padding.
        self.hyps.call("partition", "m.onnx", "-o", "parts")
        self.hyps.call("run", "parts", "--input", "in.png", code=4)
        stored = self.home / "parts/report/model.json"
        reading = json.loads(stored.read_text())["reading"]
        stored.unlink()
        self.write("parts/report/detector.yaml", reading + "# hyps: validate outputs\n")
        self.hyps.call("run", "parts", "--input", "in.png")  # As release 0.3.0 deployed it.
        self.follow("activation", "detector: yolov5_grids")
        self.finds(UNNAMED)

    def test_probabilities_of_queries(self):
        self.model({"logits": rows(300, SCORES), "pred_boxes": rows(300, FRACTIONS)},
                   sees=STRETCHED)
        self.follow("activation")
        self.finds(UNNAMED)

    def test_decoded_yolox(self):
        self.model(rows(84, CENTRED + [1] + SCORES, rest=CENTRED + [0] * 4), sees=BYTES_BGR)
        self.assertIn("'detector: yolov5' if it has 3",
                      self.follow("detector: yolov5", "channels", "scale", "place"))
        self.finds(IN_CORNER)

    def test_keypoints_before_classes(self):
        self.model(rows(252, CENTRED + [1] + POINTS + SCORES))
        self.follow("task")
        self.assertIn("'keypoints: [17, 3]'", self.errors(4))
        self.write("m.yaml", "task: pose\nkeypoints: [2, 3]")
        self.follow("columns", keeping="task: pose\nkeypoints: [2, 3]")
        self.finds(POSED)

    def test_misplaced_keypoints_show_without_an_object(self):
        self.model(rows(252, CENTRED + [0] + POINTS + SCORES, rest=CENTRED + [0] + POINTS + SCORES))
        self.write("m.yaml", "task: pose\nkeypoints: [2, 3]")
        self.follow("columns", keeping="task: pose\nkeypoints: [2, 3]")
        self.finds()

    def test_logits(self):
        table = rows(84, CENTRED + [-9, -9, logit(0.75)], rest=CENTRED + [-9] * 3)
        self.model(table.transpose(0, 2, 1))
        self.follow("activation")
        self.finds(UNNAMED)

    def test_probabilities(self):
        self.model(anchor_grids((62, 45)))
        self.follow("activation")
        self.finds(UNNAMED)

    def test_yolov3_after_sigmoid(self):
        for family, anchor in ("yolov7_grids", (76, 55)), ("yolov5_grids", (62, 45)):
            self.model({name: logit(grid) for name, grid in anchor_grids(anchor).items()})
            self.append("Sigmoid")
            self.write("m.yaml", "detector: yolov3")
            self.follow("detector: " + family)
            self.finds(UNNAMED)

    def test_order_of_finished_rows(self):
        box = [32.2, 20.2, 48.2, 28.2]
        for row in ([0, *box, 0.75, 2], [0, 2, 0.75, *box], [2, 0.75, *box], [*box, 2, 0.75]):
            self.with_nms("rows", row)
            self.write("m.yaml", "mean: 0")
            self.follow("columns", keeping="mean: 0")
            self.finds({**UNNAMED, "box": [64.4, 8.4, 96.4, 24.4]})

    def test_fractions(self):
        self.with_nms("rows", [0.5, 0.125, 0.75, 0.375, 0.75, 2], sees=STRETCHED)
        self.write("m.yaml", "resize: stretch")
        self.follow("unit", keeping="preprocessing: 0-to-1")
        self.finds(UNNAMED)

    def test_centres_beside_scores(self):
        self.model({"scores": rows(4, SCORES), "boxes": rows(4, FRACTIONS, rest=FRACTIONS)},
                   sees=(COLOUR - 127) / 128)
        self.follow("box")
        self.finds(UNNAMED)
        self.write("m.yaml", "")
        self.follow("detector: none", keeping="preprocessing: 0-to-1")
        self.assertEqual(list(self.result()), ["outputs"])

    def test_offsets_to_priors(self):
        # Row 204 is the first prior, of 32 pixels, in cell (2, 1) of stride 16.
        scores, offsets = np.zeros((1, 235, 3)), np.full((1, 235, 4), [0.0, 0, -1, -1])
        scores[0, 204] = SCORES
        offsets[0, 204, 2:] = np.log(np.divide(CENTRED[2:], 32)) / 0.2
        self.model({"scores": scores, "boxes": offsets}, sees=(COLOUR - 127) / 128)
        self.follow("detector: ssd_priors")
        self.finds({**UNNAMED, "box": [64, 20, 96, 28]})
        self.write("m.yaml", "detector: ssd_priors\npriors: [[1, 2, 3], [64, 9], [5, 6], [7,8,9]]")
        self.finds({**UNNAMED, "box": [48, 16, 112, 32]})
        self.write("m.yaml", "detector: ssd_priors\npriors: [[10]]")
        self.says("'priors'")

    def test_anchors_need_grids(self):
        keys = "detector: yolov5\nbox: anchors_squared\nanchors: [1, 1, 62, 45, 1, 1]"
        self.model(anchor_grids((62, 45))["grid4"])
        self.write("m.yaml", keys)
        self.says("set 'axes: grid'")
        self.write("m.yaml", keys + "\naxes: grid")
        self.finds(UNNAMED)

    def test_other_strides(self):
        table = np.zeros((1, 16, 8))
        table[0, 6] = [0.5, 0.5, 0, np.log(0.5), 1] + SCORES
        self.model(table, sees=BYTES_BGR)
        self.write("m.yaml", "detector: yolox")
        self.says("set 'strides'")
        self.write("m.yaml", "detector: yolox\nstrides: [16]")
        self.finds(IN_CORNER)

    def test_unknown_queries(self):
        logits = [-30, -30, np.log(3)]
        for family, sees, scores, rest in (("detr", IMAGENET, logits + [0], [0, 0, 0, 9]),
                                           ("rtdetr", STRETCHED, logits, -30)):
            self.model({"logits": rows(100, scores, rest=rest), "pred_boxes": rows(100, FRACTIONS)},
                       sees=sees)
            self.write("m.yaml", "")
            self.follow("detector: " + family)
            self.finds(UNNAMED)

    def test_embedding_is_no_class(self):
        self.model(np.ones((1, 128)), sees=IMAGENET)
        self.write("m.yaml", "preprocessing: imagenet")
        self.assertEqual(len(self.result()["top"]), 5)
        tasks = re.findall("'(task: \\w+)'", self.errors().partition("may be an embedding")[2])
        self.assertEqual(len(tasks), 2)
        for task, keys in zip(tasks, (["outputs", "embedding"], ["outputs", "top"])):
            self.write("m.yaml", task + "\npreprocessing: imagenet")
            self.assertEqual(list(self.result()), keys)
            self.assertNotIn("embedding", self.errors())


class Guesses(Base):
    def test_nms_wants_0_to_255(self):
        self.with_nms("batchno_classid_score_x1y1x2y2", [0, 2, 0.75] + CORNERS, sees=BYTES_BGR)
        self.write("m.yaml", "score: 0.5")
        self.says("preprocessing is unknown")
        self.write("m.yaml", "detector: finished\nresize: letterbox\nplace: corner\n"
                             "channels: bgr\nscale: 1\nmean: 0\ndeviation: 1")
        self.finds(IN_CORNER)
        self.assertEqual(self.errors(), "")

    def test_metadata_is_no_guess(self):
        self.model(columns(84, CENTRED + SCORES), task="detect")
        self.assertNotIn("guess", self.errors())

    def test_inspect_deploy_and_describe_name_them(self):
        self.model({name: logit(grid) for name, grid in anchor_grids((62, 45)).items()})
        self.set_slack(1000)  # Deployment runs an image of noise.
        self.write("m.yaml", "detector: yolov5_grids\nchannels: rgb\nmean: 0")
        notice = "a guess: anchors. Set them"
        text = self.hyps.call("inspect", "m.onnx")[0]
        self.assertIn(notice, text)
        self.assertRegex(text, r"\nresize +letterbox +yolov5_grids defaults\n")
        self.assertRegex(text, r"\nanchors .* +yolov5_grids defaults \(a guess\)\n")
        self.assertRegex(text, r"\nchannels +rgb +m.yaml\n")
        with self.hyps.cluster():
            self.assertIn(notice, self.hyps.call("deploy", "m.onnx", "--name", "grids")[1])
            self.assertIn(notice, self.hyps.call("describe", "model", "grids")[0])
            self.assertIn(notice, self.hyps.json("describe", "model", "grids")["guesses"])
            self.assertEqual(self.hyps.json("infer", "in.png")[0]["detections"], [UNNAMED])
            # Workers validate too, although the manager adds a key to the settings.
            self.model(anchor_grids((62, 45)))
            self.hyps.call("deploy", "m.onnx", "--name", "bad", "--no-test")
            self.assertIn("not logits",
                          "".join(self.hyps.call("infer", "--model", "bad", "in.png", code=1)))


class SettingsFiles(Base):
    def setUp(self):
        super().setUp()
        self.model(columns(84, CENTRED + SCORES))

    def hub_config(self, text):
        self.write("hub.yaml", text)
        return subprocess.run(
            [self.hyps.path.with_name("hyps-hub"), "--config", "hub.yaml", "--print-config"],
            cwd=self.home, capture_output=True, text=True, check=True)

    def test_key_given_twice(self):
        for key in "score", "mean":
            self.write("m.yaml", f"{key}: 0.5\niou: 0.5\n{key}: 0.8")
            self.says(f"line 3: {key} is set twice")
        done = self.hub_config("broker_port: 1\nbroker_port: 2\n"
                               "broker_password: a\nbroker_password: hidden")
        self.assertIn("\nbroker_port: 2\n", done.stdout)
        self.assertIn("broker_port is set 2 times, and the last value is used, 2;", done.stderr)
        self.assertIn("broker_password is set 2 times", done.stderr)
        self.assertNotIn("hidden", done.stderr)

    def test_bad_layouts_are_refused(self):
        for text, error in (("columns: [box]", "columns must be"),
                            ("columns: [box, scores, class]", "columns must be"),
                            ("columns: [box, score]", "rows of 4 + 1 values"),
                            ("columns: [box, keypoints, scores]", "'task: pose'"),
                            ("outputs: [[output0], output0]", "outputs must be"),
                            ("outputs: [absent]", "their names in the key 'outputs'"),
                            ("outputs: [output0, output0]", "rows of 4 + classes values"),
                            ("box: distances\nbins: 2", "rows of 8 + classes values"),
                            (f"outputs: [&a [a]{', *a' * 16}]", "up to 16 levels"),
                            (f"outputs: [a{', a' * 16}]", "up to 16 names"),
                            (f"strides: [8{', 8' * 16}]", "up to 16 numbers"),
                            (f"columns: [box, scores{', batch' * 255}]", "up to 256"),
                            ("bins: 0", "bins must be"),
                            ("strides: [8, -1]", "strides must be"),
                            ("axes: grid", "grids with 1 rows per cell"),
                            ("activation: relu", "must be none, sigmoid, softmax")):
            self.write("m.yaml", "detector: yolov8\n" + text)
            self.says(error)

    def test_settings_in_yml(self):
        self.write("m.yml", "score: 0.8")
        self.finds()
        self.write("m.yaml", "score: 0.7")
        self.says("both m.yaml and m.yml exist")

    def test_labels_as_dictionary(self):
        for text in ("{0: 'person',\n 1: \"it's\",\n 2: 'Straße'}", '{"0": "a", "2": "Straße"}',
                     "['a', 'b, c', 'Straße']", "'a',\n'b',\n'Straße',\n", '"a"\n"b"\n"Straße"',
                     " 0: 'a',\n 2: 'Straße'", "[background]\n'b'\nStraße",
                     "[a,\n b,\n Straße]\n", "[a, b, Straße]", "[a, b]\n[c]\nStraße"):
            self.write("m.labels.txt", text)
            self.finds(FOUND)
        for text in "{0: 'a',\n 1: 'b',\n 2: 'c'", "[a\nb\nc]":
            self.write("m.labels.txt", text)
            self.says("not a valid dictionary")

    def test_non_breaking_spaces(self):
        self.write("m.labels.txt", "a\nb\nc,\xa0d")
        self.write("m.yaml", 'score:\xa00.7\nmean:\xa0[0,\xa00, 0]\nclasses:\n\xa0-\xa0"c,\xa0d"')
        self.finds({**FOUND, "label": "c,\xa0d"})
        self.write("m.labels.txt", "a\nb\nc\xa0d")
        self.write("m.yaml", "score\xa0: 0.7\xa0\niou: 0.5\xa0 # half\nclasses: [c\xa0d\xa0]\n"
                             "mean: [0\xa0, 0, 0\xa0]\xa0\nresize: letterbox\xa0")
        self.finds({**FOUND, "label": "c\xa0d"})
        text = self.hub_config("broker_port:\xa02\nbroker_username: a,\xa0b").stdout
        self.assertIn("\nbroker_port: 2\n", text)
        self.assertNotIn("a, b", text)

    def test_home_assistant_as_a_boolean(self):
        for value, prefix in ("false", ""), ("Off", ""), ("true", "homeassistant"), ("ha", "ha"):
            self.assertIn(f'\nhome_assistant: "{prefix}"\n',
                          self.hub_config("home_assistant: " + value).stdout)


class Faces(Base):
    """Each model finds a box of 16 x 8 at (40, 24), with keypoints at (33, 21) and (40, 24)."""

    def finds_the_face(self, outputs, settings, keypoints=([33, 21], [40, 24]), **more):
        self.model(outputs)
        self.set_slack(1000)
        self.write("m.yaml", settings + "\nresize: stretch")
        face = {"label": "", "id": 0, "score": 0.75, "box": [64, 20, 96, 28], **more}
        if keypoints:
            face["keypoints"] = [[2 * x, *rest] for x, *rest in keypoints]
        self.finds(face)

    def test_undecoded_yolov5_rows(self):
        table = np.full((1, 252, 6), -20.0)
        size = np.sqrt(np.divide(CENTRED[2:], (62, 45))) / 2
        table[0, 192 + 16 + 4 + 2] = [0, 0, *logit(size), 20, logit(0.75)]
        self.finds_the_face(table, "detector: yolov5_rows", keypoints=None)

    def test_grids_with_keypoints(self):
        settings = "detector: yolov5_grids\ntask: pose\n"
        box = [0, 0, *logit(np.sqrt(np.divide(CENTRED[2:], (62, 45))) / 2), 20]
        for row, keys, keypoints in (
                ([1 / 62, 5 / 45, 8 / 62, 8 / 45, logit(0.75)],
                 "keypoints: [2, 2]\ncolumns: [box, objectness, keypoints, scores]",
                 [[33, 21], [40, 24]]),
                ([logit(0.75), 0.5, 0.5, 0], "keypoints: [1, 3]", [[40, 24, 0.5]])):
            grids = {f"g{side}": np.full((1, 3, side, side, 5 + len(row)), -20.0)
                     for side in (8, 4, 2)}
            grids["g4"][0, 1, 1, 2] = box + row
            self.finds_the_face(grids, settings + keys, keypoints)

    def test_retinaface(self):
        boxes, points = np.zeros((2, 1, 168, 4))
        scores = np.tile([1.0, 0], (1, 168, 1))
        row = 128 + 2 * 6 + 1  # Its prior of 128 is larger than the input.
        boxes[0, row] = [0, 0, *np.log(np.divide(CENTRED[2:], 128)) / 0.2]
        scores[0, row] = [0.25, 0.75]
        points[0, row] = np.array([-7, -3, 0, 0]) / 12.8
        self.finds_the_face({"a": boxes, "b": scores, "c": points}, "detector: retinaface", id=1)

    def test_scrfd(self):
        outputs = {f"{name}{side}": np.zeros((2 * side * side, width))
                   for name, width in (("s", 1), ("b", 4), ("k", 6)) for side in (8, 4, 2)}
        outputs["s4"][13] = 0.75
        outputs["b4"][13] = np.array([0, -4, 16, 12]) / 16
        outputs["k4"][13] = np.array([1, 5, 8, 8, 0, 0]) / 16
        self.finds_the_face(outputs, "detector: scrfd", [[33, 21], [40, 24], [32, 16]])

    def test_blazeface(self):
        boxes, scores = np.zeros((1, 224, 8)), np.full((1, 224, 1), -1000.0)
        boxes[0, 128 + 6 * 6 + 4] = [0, 0, 16, 8, -7, -3, 0, 0]
        scores[0, 128 + 6 * 6 + 4] = logit(0.75)
        self.finds_the_face({"scores": scores, "boxes": boxes}, "detector: blazeface")


if __name__ == "__main__":
    unittest.main()
