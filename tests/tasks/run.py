#!/usr/bin/python3 -B
"""Tests each task and input format on generated models. Usage: run.py BIN [TEST...]"""
import base64
import io
import math
import re
import unittest

import numpy as np
import onnx
from onnx import helper
from PIL import Image

from generated import (CENTRED, COLOUR, CORNERS, FOUND, FRACTIONS, IMAGENET, LETTERBOXED, NAMES,
                       SCORES, STRETCHED, UNNAMED, ModelTest, columns, rename_input, rows)


def jpeg_of(image):
    file = io.BytesIO()
    image.save(file, "JPEG", subsampling=0)
    return file.getvalue()


def jpeg_with_restarts(paddings):
    """Stacks the scans of separate 8x8 JPEGs, with one padding after each."""
    noise = np.random.default_rng(1).integers(0, 256, (len(paddings), 8, 8, 3), np.uint8)
    blocks = [jpeg_of(Image.fromarray(block)) for block in noise]
    tall = jpeg_of(Image.new("RGB", (8, 8 * len(blocks))))
    scan = tall.index(b"\xff\xda")
    data = tall[:scan] + b"\xff\xdd\0\4\0\1" + tall[scan:scan + 14]
    for i, (block, padding) in enumerate(zip(blocks, paddings)):
        data += block[scan + 14:-2] + padding + bytes([0xFF, 0xD0 + i % 8])
    return data[:-1] + b"\xd9"


class Tasks(ModelTest):
    def test_yaml_without_detector(self):
        self.model(columns(84, CENTRED + SCORES))
        for text in ("# a comment", "resize: letterbox", "score: 0.7"):
            self.write("m.yaml", text)
            self.finds(UNNAMED)
        self.write("m.yaml", "mean: 0.5")
        self.finds()

    def test_names_in_metadata(self):
        self.model(columns(84, CENTRED + [0, 0.75, 0]), task="detect")
        self.finds({**FOUND, "id": 1, "label": NAMES[1]})

    def test_bad_metadata_is_reported(self):
        for key in ("names", "imgsz", "kpt_shape", "task", "end2end"):
            for value in ("__import__('os')", "{2000000000: 'a'}", "[" * 9999, "'\\", "&a [*a]"):
                self.model(columns(84, CENTRED + SCORES), **{key: value})
                self.says(f"'{key}' in the model's metadata is not understood")
            self.write("m.yaml", "detector: yolov8")
            self.assertEqual(len(self.result()["detections"]), 1)
            self.write("m.yaml", "")

    def test_numbered_labels(self):
        self.model(columns(84, CENTRED + SCORES), task="detect")
        for text, label in (("0  person\n2  dog", "dog"), ("1 cent\n2 cents\n5 cents", "5 cents")):
            self.write("m.labels.txt", text)
            self.finds({**FOUND, "label": label})

    def test_max_detections(self):
        boxes = [[x, y, x + 1, y + 1, 0.75, 2] for x in range(0, 60, 2) for y in range(20, 30, 2)]
        self.model(rows(300, *boxes), task="detect", args={"nms": True})
        for text, count in (("", 150), ("max_detections: 150", 150), ("max_detections: 149", 149),
                            ("max_detections: 100", 100)):
            self.write("m.yaml", text)
            result = self.result()
            self.assertEqual(len(result["detections"]), count)
            self.assertEqual(result.get("possibly_cut"), True if count < 150 else None)

    def test_the_hard_limit_marks_the_result(self):
        boxes = [[x, y, x + 1, y + 1, 0.75, 2] for x in range(50) for y in range(20, 41)]
        self.model(rows(len(boxes), *boxes), task="detect", args={"nms": True})
        result = self.result()
        self.assertEqual((len(result["detections"]), result["possibly_cut"]), (1000, True))

    def test_embed(self):
        self.model(np.array([[3, 0, -4]]), sees=IMAGENET)
        self.write("m.yaml", "task: embed\npreprocessing: imagenet")
        self.assertEqual(self.result()["embedding"], [0.6, 0, -0.8])
        self.assertEqual(self.hyps.call("run", "m.onnx", "--input", "in.png")[0].strip(),
                         "embedding of 3 values: 0.6 0.0 -0.8")

    def test_text(self):
        self.model(np.eye(4)[None, [1, 1, 0, 1, 3, 2]], sees=(COLOUR[::-1] + 128) / 255 - 1)
        self.edit(rename_input)
        self.write("m.yaml", "task: text")
        self.says("0 characters for 4 classes")
        self.write("m.labels.txt", "0\nß\n")
        self.assertEqual(self.result()["text"], "00 ß")
        self.assertIn('1.0000  "00 ß"', self.hyps.call("run", "m.onnx", "--input", "in.png")[0])

    def test_p2_head(self):
        self.model(columns(340, CENTRED + SCORES))
        self.finds(UNNAMED)

    def test_pose(self):
        points = [33, 21, 0.5, 40, 24, 1]
        posed = {"keypoints": [[66, 10, 0.5], [80, 16, 1]]}
        self.model(columns(84, CENTRED + SCORES + points), task="pose", kpt_shape=[2, 3])
        self.finds(FOUND | posed)
        self.model(rows(20, CORNERS + [0.75, 2] + points), task="pose", kpt_shape=(2, 3),
                   args={"opset": None, "nms": True})
        self.finds(FOUND | posed)
        self.model(columns(84, CENTRED + SCORES + points))
        self.says("a score of 40 is outside 0 to 1")
        self.write("m.yaml", "task: pose\nkeypoints: [2, 3]")
        self.finds(UNNAMED | posed)
        self.write("m.yaml", "task: pose\nkeypoints: [17, 3]")
        self.says("4 + classes + 51")

    def test_face_with_landmarks(self):
        self.model(rows(252, CENTRED + [0.9] + [25] * 10 + [1]))
        self.says("a score of 22.5 is outside 0 to 1")

    def test_logits_are_not_scores(self):
        self.model(columns(84, CENTRED + [-3, -2, -1]))
        self.says("a score of -1 is outside 0 to 1")

    def test_seven_score_then_class(self):
        self.model(rows(1, [0] + CORNERS + [0.75, 2])[0])
        self.write("m.yaml", "detector: finished\npreprocessing: 0-to-1")
        self.says("columns: [batch, box, score, class]")
        self.write("m.yaml", "detector: finished\npreprocessing: 0-to-1\n"
                             "columns: [batch, box, score, class]")
        self.finds(UNNAMED)

    def test_decoded_rows(self):
        table = rows(84, CENTRED + [1] + SCORES, rest=CENTRED + [0] * 4)
        self.model(table, sees=LETTERBOXED[::-1] * 255)
        self.says("detector: yolov5")
        self.model(table)
        self.write("m.yaml", "detector: yolov5")
        self.finds(UNNAMED)

    def test_ssd_offsets(self):
        offsets = np.random.default_rng(1).normal(size=(1, 84, 4))
        self.model({"scores": rows(84, [0, 1]), "boxes": offsets}, sees=(COLOUR - 127) / 128)
        self.says("offsets to priors")

    def test_classify_0_to_1(self):
        image = Image.new("RGB", (128, 64))
        image.paste(tuple(COLOUR), (32, 0, 96, 64))
        image.save(self.home / "in.png")
        self.model([SCORES], sees=STRETCHED, task="classify")
        self.assertEqual(self.result()["top"][0]["label"], "Straße")

    def test_table_is_no_classes(self):
        self.model(np.ones((36, 16)))
        self.write("m.yaml", "preprocessing: imagenet")
        self.gives_tensors("only tensors")

    def test_built_in_nms(self):
        self.model(rows(20, CORNERS + [0.75, 2]), task="detect", args={"nms": True})
        self.finds(FOUND)

    def test_detr_fractions(self):
        self.model(rows(300, FRACTIONS + SCORES), sees=STRETCHED, task="detect")
        self.finds(FOUND)
        final = rows(300, FRACTIONS + [0.75, 2])
        self.model(final, sees=STRETCHED, task="detect", description="Ultralytics rtdetr-l model")
        self.finds(FOUND)
        self.model(final, task="detect", names=["two", "classes"])
        self.gives_tensors("set 'detector'")
        self.model(final)
        self.write("m.yaml", "preprocessing: 0-to-1")
        self.says("unit: fractions")

    def test_logits_and_boxes(self):
        def outputs(count, logits, rest):
            return {"logits": rows(count, logits, rest=rest), "pred_boxes": rows(count, FRACTIONS)}
        self.model(outputs(300, [-30, -30, math.log(3)], -30), sees=STRETCHED)
        self.finds(UNNAMED)
        self.model(outputs(100, [-30, -30, 1 + math.log(3), 1], [0, 0, 0, 9]), sees=IMAGENET)
        self.write("m.yaml", "preprocessing: imagenet")
        self.gives_tensors("detector: detr")
        self.write("m.yaml", "detector: detr")
        self.finds(UNNAMED)

    def test_segment(self):
        prototypes = np.ones((1, 2, 16, 16))
        prototypes[0, 1, :, 10:] = 3
        self.model({"output0": columns(84, CENTRED + SCORES + [2, -1]), "output1": prototypes},
                   task="segment")
        left_half = {"box": [60, 4, 100, 28], "width": 20, "height": 12, "runs": [0] + [10] * 24}
        self.finds({**FOUND, "mask": left_half})

    def test_semantic(self):
        scores = np.zeros((1, 3, 64, 64))
        scores[0, 2, 16:] = 1
        self.model(scores, sees=IMAGENET)
        self.write("m.yaml", "preprocessing: imagenet")
        self.gives_tensors("task: semantic")
        self.write("m.labels.txt", "sky\ncar\nroad")
        frame = {"box": [0, 0, 128, 64], "width": 64, "height": 64}
        wanted = [
            {"label": "road", "id": 2, "area": 0.75, "mask": {**frame, "runs": [1024, 3072]}},
            {"label": "sky", "id": 0, "area": 0.25, "mask": {**frame, "runs": [0, 1024, 3072]}}]
        self.assertEqual(self.result()["segments"], wanted)
        self.write("m.yaml", "task: semantic\npreprocessing: imagenet")
        self.model(scores.transpose(0, 2, 3, 1), sees=IMAGENET)
        self.assertEqual(self.result()["segments"], wanted)
        self.model(np.random.default_rng(1).random((1, 3, 512, 512)), sees=IMAGENET)
        self.assertEqual(self.result()["segments"][0]["mask"]["width"], 128)

    def test_oriented(self):
        bar = [32, 32, 24, 2, 0, 0]
        self.model(columns(84, bar + [0.75, math.pi / 2], bar + [0.7, 1.55], bar + [0.5, 0]),
                   task="obb")
        both = {**FOUND, "centre": [64, 32], "size": [48, 4]}
        self.finds({**both, "box": [62, 8, 66, 56], "radians": 1.5708},
                   {**both, "box": [40, 30, 88, 34], "radians": 0, "score": 0.5})

    def test_yunet(self):
        face = {"cls": [1], "obj": [0.75 ** 2], "bbox": [0.5, 0.5, 0, 0], "kps": [0.25, 0.5] * 5}
        outputs = {f"{kind}_{stride}": np.zeros((1, (64 // stride) ** 2, len(values)))
                   for kind, values in face.items() for stride in (8, 16, 32)}
        for kind, values in face.items():
            outputs[kind + "_16"][0, 6] = values
        self.model(outputs, sees=LETTERBOXED[::-1] * 255)
        self.finds({"label": "face", "id": 0, "score": 0.75, "box": [64, 32, 96, 64],
                    "keypoints": [[72, 48]] * 5})

    def test_uint8(self):
        for shape in ((1, 3, 64, 64), (1, 64, 64, 3)):
            self.model([SCORES], sees=COLOUR, shape=shape, dtype=onnx.TensorProto.UINT8)
            self.assertEqual(self.result()["top"][0]["id"], 2)
        self.write("m.yaml", "scale: 1/255")
        self.says("takes pixels unchanged")

    def test_base64(self):
        self.model(columns(84, CENTRED + SCORES))
        text = base64.encodebytes((self.home / "in.png").read_bytes()).decode()
        for prefix in ("", "data:image/png;base64,"):
            self.write("in.txt", prefix + text)
            self.assertEqual(self.result("in.txt")["detections"], [UNNAMED])

    def test_webcam_padding(self):
        self.model([SCORES], task="classify")
        paddings = [bytes(1 + i % 3) for i in range(200)]
        drawn = []
        for each in ([b""] * 200, paddings):
            (self.home / "in.jpg").write_bytes(jpeg_with_restarts(each))
            self.result("in.jpg")
            drawn.append((self.home / "drawn/in.jpg").read_bytes())
        self.assertEqual(*drawn)
        paddings[150] = bytes(range(1, 25))
        (self.home / "in.jpg").write_bytes(jpeg_with_restarts(paddings))
        self.says("extraneous bytes", image="in.jpg")

    def test_bundles_of_0_2_0_keep_their_results(self):
        self.model(columns(84, CENTRED + [0, 0, 66]), task="detect")
        self.hyps.call("partition", "m.onnx", "-o", "parts")
        self.hyps.call("run", "parts", "--input", "in.png", code=4)
        (self.home / "parts/report/model.json").unlink()
        self.write("parts/report/detector.yaml",
                   "detector: yolov8\nscore: 0.3\niou: 0.45\nbox: centre\nunit: pixels\n")
        self.write("parts/report/labels.txt", "0 a\n1 b\n2 c\n")
        self.assertEqual(self.hyps.json("run", "parts", "--input", "in.png")["detections"],
                         [{**FOUND, "score": 66, "label": "2 c"}])

    def test_inspect(self):
        self.model(columns(84, CENTRED + SCORES), task="detect")
        self.write("m.yaml", "pad: 0")
        text = re.sub(" +", " ", self.hyps.call("inspect", "m.onnx")[0])
        for line in ("output0 float32 1x7x84", "task detect metadata", "pad [0] m.yaml",
                     "resize letterbox yolov8 defaults", "labels 3 metadata", "of memory"):
            self.assertIn(line, text)
        file = self.home / "m.onnx"
        file.write_bytes(file.read_bytes().replace(b"Abs", b"Odd"))
        found = self.hyps.json("inspect", "m.onnx", code=4)
        self.assertEqual(found["inputs"][0]["shape"], [1, 3, 64, 64])
        self.assertIn("Odd", found["error"])

    def test_open_size_and_concatenated_jpegs_on_a_cluster(self):
        self.model(columns(84, CENTRED + SCORES + [40, 24]), shape=("n", 3, "h", "w"),
                   task="pose", kpt_shape=[1, 2], imgsz=[64, 64])
        posed = {**FOUND, "keypoints": [[80, 16]]}
        self.finds(posed)
        frames = [jpeg_of(Image.new("RGB", (128, 64), colour)) for colour in (0, tuple(COLOUR))]
        with self.hyps.cluster():
            self.hyps.call("deploy", "m.onnx", "--name", "pose")
            results = self.hyps.json("infer", "-", stdin=b"".join(frames))
        self.assertEqual({result["image"]: result["detections"] for result in results},
                         {"stdin#1": [], "stdin#2": [posed]})

    def test_deployment_runs_a_test_image(self):
        self.model(columns(84, CENTRED + [-3, -2, -1]))
        self.set_slack(9)
        with self.hyps.cluster():
            errors = self.hyps.call("deploy", "m.onnx", "--name", "bad", code=4)[1]
            self.assertRegex(errors, "fails on a test image.*outside 0 to 1")
            self.assertEqual(self.hyps.json("get", "models")["models"], [])
            self.hyps.call("deploy", "m.onnx", "--name", "bad", "--no-test")

    def test_outputs_of_variable_length_are_fetched(self):
        info = helper.make_tensor_value_info
        graph = helper.make_graph([helper.make_node("NonZero", ["x"], ["y"])], "m",
                                  [info("x", 1, [2, 3])], [info("y", 7, [2, "n"])])
        onnx.save(helper.make_model(graph, opset_imports=[helper.make_opsetid("", 13)]),
                  str(self.home / "where.onnx"))
        with self.hyps.cluster():
            self.hyps.call("deploy", "where.onnx")
            for x in np.eye(2, 3), np.zeros((2, 3)), np.ones((2, 3)):
                np.save(self.home / "x.npy", x)
                job = self.hyps.json("infer", "x.npy")[0]["job"]
                self.hyps.call("get", "output", job, "--dir", ".")
                np.testing.assert_array_equal(np.load(self.home / "y.npy"), np.nonzero(x))


if __name__ == "__main__":
    unittest.main()
