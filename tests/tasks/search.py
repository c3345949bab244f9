#!/usr/bin/python3 -B
"""Tests `hyps inspect --try`, also with trained detectors. Usage: search.py BIN [TEST...]"""
import os
import unittest
from pathlib import Path

import numpy as np
import onnx
from onnx import helper, numpy_helper
from PIL import Image, ImageDraw, ImageFont

from generated import CENTRED, COLOUR, IMAGENET, SCORES, ModelTest, columns, rows

ASSETS = Path(os.environ.get("HYPS_ASSETS") or "/nonexistent")
FONT = Path("/usr/share/fonts/truetype/dejavu/DejaVuSansMono-Bold.ttf")
RECTANGLE = [16, 16, 48, 40]
PLATES = [(90, 120, 270, 176), (380, 330, 560, 386)]


def rectangle_finder(outputs, colour, absent):
    """Finds the pixels of `colour`. `outputs` maps their x1, y1, x2, y2 linearly to the outputs.

    Without such pixels, an output has its value in `absent`, or zeros.
    """
    node = helper.make_node
    ramp = np.arange(64)
    weights = {"colour": np.reshape(colour, (1, 3, 1, 1)), "slack": np.ptp(colour) / 8,
               "edges": [[np.tile(side, (64, 1)), np.tile(side, (64, 1)).T][i % 2]
                         for i, side in enumerate([64 - ramp, 64 - ramp, ramp + 1, ramp + 1])]
               + [np.ones((64, 64))]}
    nodes = [node("Sub", ["image", "colour"], ["error"]),
             node("Abs", ["error"], ["distance"]),
             node("ReduceMax", ["distance"], ["worst"], axes=[1]),
             node("Less", ["worst", "slack"], ["inside"]),
             node("Cast", ["inside"], ["mask"], to=1),
             node("Mul", ["mask", "edges"], ["marked"]),
             node("ReduceMax", ["marked"], ["extremes"], axes=[2, 3], keepdims=0)]
    zero = outputs(0, 0, 0, 0)
    for name in zero:
        x1, y1, x2, y2 = (outputs(*unit)[name] - zero[name] for unit in np.eye(4))
        weights[name + ".absent"] = base = absent.get(name, 0)
        weights[name + ".basis"] = [-x1, -y1, x2, y2, zero[name] + 64 * (x1 + y1) - base]
        nodes += [node("Einsum", ["extremes", name + ".basis"], [name + ".found"],
                       equation="be,e...->..."),
                  node("Add", [name + ".found", name + ".absent"], [name])]
    graph = helper.make_graph(
        nodes, "m", [helper.make_tensor_value_info("image", 1, [1, 3, 64, 64])],
        [helper.make_tensor_value_info(name, 1, value.shape) for name, value in zero.items()],
        [numpy_helper.from_array(np.array(v, np.float32), k) for k, v in weights.items()])
    return helper.make_model(graph, opset_imports=[helper.make_opsetid("", 13)])


class Base(ModelTest):
    def best(self, photo="in.png"):
        """Saves the first settings, which must then give the boxes that --try has shown."""
        found = self.hyps.json("inspect", "m.onnx", "--try", photo, "--draw", "tried")
        best = found["candidates"][0]
        self.assertTrue(found["convincing"])
        with Image.open(self.home / best["drawn"]) as drawn, Image.open(self.home / photo) as given:
            self.assertEqual(drawn.size, given.size)
        self.write("m.yaml", best["yaml"])
        self.assertEqual(self.hyps.json("run", "m.onnx", "--input", photo)["detections"],
                         best["detections"])
        self.assertNotIn("guess", self.hyps.call("inspect", "m.onnx")[0])
        return best

    def finds_nothing_convincing(self, photo="in.png"):
        text = self.hyps.call("inspect", "m.onnx", "--try", photo, code=1)[0]
        self.assertIn("No settings are convincing", text)


class Generated(Base):
    def setUp(self):
        super().setUp()
        image = Image.new("RGB", (128, 128))
        image.paste(tuple(COLOUR), RECTANGLE)
        image.save(self.home / "in.png")

    def finds_the_rectangle(self, outputs, colour, *lines, **absent):
        onnx.save(rectangle_finder(outputs, colour, absent), str(self.home / "m.onnx"))
        best = self.best()
        self.assertEqual([(box["id"], box["score"]) for box in best["detections"]], [(2, 0.75)])
        np.testing.assert_allclose(best["detections"][0]["box"], RECTANGLE, atol=2)
        for line in lines:
            self.assertIn(line, best["yaml"].splitlines())

    def test_rows_after_nms_for_bytes_in_bgr(self):
        self.finds_the_rectangle(lambda *box: {"y": np.array([[0, 2, 0.75, *box]])}, COLOUR[::-1],
                                 "columns: [batch, class, score, box]", "channels: bgr", "scale: 1")

    def test_three_unnamed_outputs(self):
        def outputs(x1, y1, x2, y2):
            return {"a": np.array([[2.0]]), "b": np.array([[0.75]]),
                    "c": np.array([[[y1, x1, y2, x2]]]) / 64}
        self.finds_the_rectangle(outputs, (COLOUR - 127) / 128, 'outputs: ["c", "b", "a"]',
                                 "box: rows_first", "unit: fractions", "mean: 127")

    def test_sigmoid_is_told_from_softmax(self):
        def outputs(logits, rest):
            return lambda x1, y1, x2, y2: {
                "a": rows(9, [(x1 + x2) / 2, (y1 + y2) / 2, x2 - x1, y2 - y1]) / 64,
                "b": rows(9, logits, rest=rest)}
        for family, logits, rest in (("rfdetr", [-9, -9, np.log(3), -9, -9], -9),
                                     ("detr", [-99, -99, np.log(3), -99, 0], [0, 0, 0, 0, 9])):
            self.finds_the_rectangle(outputs(logits, rest), IMAGENET, f"detector: {family}",
                                     b=rows(9, np.broadcast_to(rest, 5), rest=rest))

    def test_rows_beside_another_table(self):
        self.finds_the_rectangle(
            lambda *box: {"y": columns(84, [*box, *SCORES]), "z": np.ones((1, 2, 2))},
            COLOUR / 255, "detector: yolov8", 'outputs: ["y"]')

    def test_a_wrong_yaml_file_is_ignored(self):
        self.write("m.yaml", "detector: yunet")
        self.finds_the_rectangle(lambda *box: {"y": columns(84, [*box, *SCORES])}, COLOUR / 255,
                                 "detector: yolov8", "box: corners", "scale: 1/255")

    def test_constant_boxes_and_classifiers_do_not_convince(self):
        whole = columns(84, [32, 32, 60, 60] + SCORES)
        for output in whole, columns(84, CENTRED + SCORES), [SCORES]:
            self.model(output)
            self.set_slack(1000)
            self.finds_nothing_convincing()

    def test_boxes_that_cover_the_photo_do_not_convince(self):
        def outputs(*box):
            return {"y": columns(84, [*np.add(box, [-200, -200, 200, 200]), *SCORES])}
        onnx.save(rectangle_finder(outputs, COLOUR / 255, {}), str(self.home / "m.onnx"))
        self.finds_nothing_convincing()

    def test_a_given_box_confirms_or_refutes(self):
        self.finds_the_rectangle(lambda *box: {"y": columns(84, [*box, *SCORES])}, COLOUR / 255)
        words = "inspect", "m.onnx", "--try", "in.png"
        self.assertFalse(self.hyps.json(*words)["confirmed"])
        self.assertTrue(self.hyps.json(*words, "--box", "15,17,49,41")["confirmed"])
        self.hyps.call(*words, "--box", "8,8,60,50", code=1)
        for box in "1,2,3", "9,9,3,3", "a,b,c,d", "500,0,600,9":
            self.assertIn("--box", self.hyps.call(*words, "--box", box, code=4)[1])

    def test_bad_photos_are_refused(self):
        self.model([SCORES])
        self.write("text.png", "no image")
        self.hyps.call("inspect", "m.onnx", "--try", "text.png", code=4)
        Image.new("RGB", (1, 1)).save(self.home / "m-try-1.jpg")
        self.assertIn("m-try-1.jpg",
                      self.hyps.call("inspect", "m.onnx", "--try", "m-try-1.jpg", code=4)[1])


class Trained(Base):
    def setUp(self):
        super().setUp()
        if not all(path.exists() for path in (ASSETS / "crops", ASSETS / "vision", FONT)):
            print("SKIPPED: trained detectors; no HYPS_ASSETS/crops and vision, or no DejaVu font")
            self.skipTest("no assets")

    def anonymise(self, path):
        model = onnx.load(str(ASSETS / path))
        names = {output.name: f"y{i}" for i, output in enumerate(model.graph.output)}
        for node in model.graph.node:
            for values in node.input, node.output:
                values[:] = [names.get(name, name) for name in values]
        for value in [*model.graph.output, *model.graph.value_info]:
            value.name = names.get(value.name, value.name)
        onnx.save(model, str(self.home / "m.onnx"))

    def ranks_first(self, path, photo, settings):
        self.anonymise(path)
        self.assertEqual(self.best(ASSETS / "photos" / photo)["yaml"].splitlines(),
                         settings.split("; "))

    def render_plates(self):
        image = Image.new("RGB", (640, 480), (90, 90, 95))
        draw = ImageDraw.Draw(image)
        for (x1, y1, x2, y2), text in zip(PLATES, ("BA·12345", "HK·80Z67")):
            draw.rectangle((x1, y1, x2, y2), (10, 50, 180))
            draw.rounded_rectangle((x1 + 2, y1 + 2, x2 - 2, y2 - 2), 4, outline="white", width=2)
            draw.text(((x1 + x2) / 2, (y1 + y2) / 2), text, "white",
                      ImageFont.truetype(str(FONT), 35), anchor="mm")
        image.save(self.home / "in.png")

    def test_plates_have_corners(self):
        self.render_plates()
        self.anonymise("crops/y5fu_320x_sim.onnx")
        best = self.best()
        self.assertEqual(best["yaml"].splitlines(), [
            "detector: yolov5", "task: pose", "keypoints: [4, 2]",
            "columns: [box, objectness, keypoints, scores]", "resize: letterbox", "place: middle",
            "channels: rgb", "scale: 1/255", "mean: 0", "deviation: 1"])
        found = sorted(best["detections"], key=lambda plate: plate["box"])
        np.testing.assert_allclose([plate["box"] for plate in found], PLATES, atol=8)
        np.testing.assert_allclose(
            [plate["keypoints"] for plate in found],
            [[(x1, y1), (x2, y1), (x2, y2), (x1, y2)] for x1, y1, x2, y2 in PLATES], atol=8)

    def test_raw_grids_give_what_the_models_own_decoding_gives(self):
        self.render_plates()
        self.anonymise("crops/y5fu_320x_sim.onnx")
        self.write("m.yaml", "task: pose\nkeypoints: [4, 2]\n"
                             "columns: [box, objectness, keypoints, scores]")
        decoded = self.hyps.json("run", "m.onnx", "--input", "in.png")["detections"]
        model = onnx.load(str(self.home / "m.onnx"))
        graph = model.graph
        grids = [node.output[0] for node in graph.node
                 if node.op_type == "Transpose" and node.attribute[0].ints == [0, 1, 3, 4, 2]]
        graph.initializer.append(numpy_helper.from_array(np.array([0, 1, 2, 3, 4, 13, 14]), "kept"))
        del graph.output[:]
        for name in grids:
            graph.node.append(helper.make_node("Gather", [name, "kept"], ["raw" + name], axis=4))
            graph.output.append(helper.make_tensor_value_info("raw" + name, 1, None))
        onnx.save(model, str(self.home / "m.onnx"))
        self.write("m.yaml", "anchors: [4, 5, 8, 10, 13, 16, 23, 29, 43, 55, 73, 105, "
                             "146, 217, 231, 300, 335, 433]")
        raw = self.hyps.json("run", "m.onnx", "--input", "in.png")["detections"]
        self.assertEqual(len(raw), len(PLATES))
        np.testing.assert_allclose([[*plate["box"], plate["score"] * 100] for plate in raw],
                                   [[*plate["box"], plate["score"] * 100] for plate in decoded],
                                   atol=0.11)

    def test_yolox(self):
        self.ranks_first("detectors/yolox_nano.onnx", "darknet_dog.jpg",
                         "detector: yolox; resize: letterbox; place: corner; channels: bgr; "
                         "scale: 1; mean: 0; deviation: 1")

    def test_yunet(self):
        levels = ", ".join(f'["y{i}", "y{i + 3}", "y{i + 6}", "y{i + 9}"]' for i in range(3))
        self.ranks_first("vision/yunet_n_320_320.onnx", "tract_grace_hopper.jpg",
                         f"detector: yunet; outputs: [{levels}]; resize: letterbox; place: corner; "
                         "channels: bgr; scale: 1; mean: 0; deviation: 1")

    def test_ultra_light(self):
        self.ranks_first("vision/version-RFB-320.onnx", "skimage_astronaut.png",
                         'detector: ssd; outputs: ["y1", "y0"]; resize: stretch; channels: rgb; '
                         "scale: 1; mean: 127; deviation: 128")

    def test_ultra_light_with_offsets_to_priors(self):
        self.ranks_first("vision/version-RFB-320_simplified.onnx", "skimage_astronaut.png",
                         'detector: ssd_priors; outputs: ["y1", "y0"]; resize: stretch; '
                         "channels: rgb; scale: 1; mean: 127; deviation: 128")

    def test_deim(self):
        self.ranks_first("vision/deimv2_hgnetv2_atto_coco.onnx", "darknet_dog.jpg",
                         'detector: finished; outputs: ["y1", "y2", "y0"]; resize: stretch; '
                         "channels: rgb; scale: 1/255; mean: 0; deviation: 1")


if __name__ == "__main__":
    unittest.main()
