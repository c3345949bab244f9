#!/usr/bin/python3 -B
"""Tests which preprocessing a model gets, if any. Usage: preprocessing.py BIN [TEST...]"""
import json
import re
import unittest
from pathlib import Path

import numpy as np
from generated import (CENTRED, COLOUR, CORNERS, IMAGENET, SCORES, STRETCHED, UNNAMED, ModelTest,
                       columns, rows)

UNKNOWN = "preprocessing is unknown"
CLIP = (STRETCHED - [0.48145466, 0.4578275, 0.40821073]) / [0.26862954, 0.26130258, 0.27577711]
# The input for COLOUR, and the values of `resize` and `filter`.
KINDS = {"imagenet": (IMAGENET, "shorter_side bilinear"),
         "clip": (CLIP, "shorter_side bicubic"),
         "0-to-1": (STRETCHED, "stretch bilinear"),
         "minus-1-to-1": (2 * STRETCHED - 1, "stretch bilinear"),
         "0-to-255": (COLOUR, "stretch bilinear"),
         "keras-caffe": (COLOUR[::-1] - [103.939, 116.779, 123.68], "stretch nearest"),
         "keras-tf": (2 * STRETCHED - 1, "stretch nearest"),
         "keras-torch": (IMAGENET, "stretch nearest")}


class Base(ModelTest):
    def setting(self, key: str, *options: str) -> tuple[str, str]:
        found = self.hyps.json("inspect", "m.onnx", *options)["settings"][key]
        return found["value"], found["source"]

    def score(self, *options: str, image: str = "in.png") -> float:
        return float(self.hyps.json("run", "m.onnx", image, *options)["top"][0]["score"])

    def refuses(self, text: str, *words: str, code: int = 4) -> None:
        self.assertIn(text, "".join(self.hyps.call(*words, code=code)))


class Unknown(Base):
    def setUp(self) -> None:
        super().setUp()
        self.model([SCORES], sees=IMAGENET)
        np.save(self.home / "x.npy", np.tile(np.float32(IMAGENET)[:, None, None], (1, 1, 64, 64)))

    def test_it_takes_tensors_and_refuses_images(self) -> None:
        for text in "", "task: classify", "task: embed", "orientation: ignore\nbits: 12":
            self.write("m.yaml", text)
            self.says(UNKNOWN)
        self.assertEqual(self.score(image="x.npy"), 0.75)
        self.hyps.call("partition", "m.onnx", "-o", "parts")
        self.refuses(UNKNOWN, "run", "parts", "in.png")
        self.refuses("fixed settings", "run", "parts", "in.png", "--preprocess", "imagenet")
        self.assertEqual(self.hyps.json("run", "parts", "x.npy")["top"][0]["score"], 0.75)

    def test_any_key_of_the_preprocessing_completes_it_with_imagenets(self) -> None:
        for text in "resize: shorter_side", "size: 80", "channels: rgb", "scale: 1/255":
            self.write("m.yaml", text)
            self.assertEqual(self.score(), 0.75)

    def test_layouts_that_many_networks_share_tell_nothing(self) -> None:
        for outputs, text in (({"y": rows(100, CORNERS + [0.75, 2])}, ""),
                              ({"a": rows(9, [0] * 4), "b": rows(9, [0, 1])}, "detector: ssd"),
                              ({"y": np.ones((1, 3, 64, 64))}, "task: semantic")):
            self.model(outputs)
            self.write("m.yaml", text)
            self.says(UNKNOWN)

    def test_windows_and_crops_are_refused(self) -> None:
        (self.home / "m.onnx").rename(self.home / "second.onnx")
        self.model(rows(100, CORNERS + [0.75, 2]))
        self.refuses(UNKNOWN, "run", "m.onnx", "in.png", "--windows", "2x1")
        self.refuses("'preprocessing: imagenet' to second.yaml", "run", "m.onnx", "in.png",
                     "--preprocess", "0-to-1", "--then", "second.onnx")

    def test_on_a_cluster(self) -> None:
        with self.hyps.cluster():
            self.assertIn("keras-tf", self.hyps.call("deploy", "m.onnx", "--name", "net")[1])
            self.assertIn(UNKNOWN, self.hyps.call("describe", "model", "net")[0])
            self.assertEqual(self.hyps.json("infer", "x.npy")[0]["top"][0]["score"], 0.75)
            outcome = self.hyps.json("infer", "in.png", code=1)[0]
            self.assertIn(UNKNOWN, outcome["error"])
            self.assertEqual(outcome["culprit"], "input")
            events = self.hyps.json("describe", "job", outcome["job"])["timeline"]
            started = [one["partition"] for one in events if one["event"] == "started"]
            self.assertEqual(started.count("ingest"), 1)
            self.refuses("refuses images", "camera", "add", "door", str(self.home / "in.png"))

            (self.home / "imagenet").mkdir()  # It must not be taken for the option's file.
            self.hyps.call("deploy", "m.onnx", "--name", "net", "--preprocess", "imagenet")
            self.write("home.yaml", exported := self.hyps.call("export")[0])
            self.assertIn("preprocess: imagenet\n", exported)
            self.hyps.call("remove", "net")
            self.hyps.call("apply", "home.yaml")
            self.assertEqual(self.hyps.json("infer", "in.png")[0]["top"][0]["score"], 0.75)
            self.assertNotIn("earlier release", self.hyps.call("status")[0])


class Kinds(Base):
    def test_each_gives_its_values(self) -> None:
        for kind, (sees, resizing) in KINDS.items():
            self.model([SCORES], sees=sees)
            self.assertEqual(self.score("--preprocess", kind), 0.75, kind)
            self.assertEqual([self.setting(key, "--preprocess", kind)
                              for key in ("resize", "filter")],
                             [(value, kind) for value in resizing.split()])

    def test_the_command_line_and_the_dashboard_list_the_same(self) -> None:
        self.model([SCORES])
        listed = re.findall(r"^  (\S+)  ", self.hyps.call("inspect", "m.onnx")[0], re.M)
        self.assertEqual(listed, list(KINDS))
        forms = Path(__file__).resolve().parents[2] / "page/src/model_forms.tsx"
        offered = forms.read_text("utf-8").partition("const PREPROCESSING")[2].partition(";")[0]
        self.assertEqual(re.findall(r"\['([^']+)'", offered), listed)
        self.refuses("nor one of imagenet", "inspect", "m.onnx", "--preprocess", "imgnet", code=3)

    def test_the_yaml_file_still_applies(self) -> None:
        self.model([[3, 0, -4]], sees=CLIP)
        self.write("m.yaml", "task: embed")
        result = self.hyps.json("run", "m.onnx", "in.png", "--preprocess", "clip")
        self.assertEqual(result["embedding"], [0.6, 0, -0.8])
        for key in "mean: 0", "keras: tf", "preprocessing: imagenet":
            self.write("m.yaml", key)
            self.refuses("would override --preprocess", "inspect", "m.onnx", "--preprocess", "clip")

    def test_keys_override_a_kind_which_overrides_a_processor(self) -> None:
        self.model([SCORES], sees=KINDS["keras-caffe"][0] / 2)
        self.write("preprocessor_config.json",
                   json.dumps({"size": 64, "image_mean": [0.5] * 3, "image_std": [0.25] * 3}))
        self.write("m.yaml", "deviation: 2\nkeras: caffe")
        self.assertEqual(self.score(), 0.75)

    def test_a_detector_keeps_its_letterbox(self) -> None:
        self.model(rows(100, CORNERS + [0.75, 2]), sees=(COLOUR + 114) / 2)
        self.write("m.yaml", "preprocessing: 0-to-255")
        self.finds(UNNAMED)

    def test_a_made_model_has_one_and_keeps_the_users(self) -> None:
        self.hyps.call("make-model", "squeezenet1_1", "-o", "m.onnx")
        self.assertEqual(self.setting("preprocessing"), ("imagenet", "m.yaml"))
        self.write("m.yaml", "preprocessing: clip")
        self.hyps.call("make-model", "squeezenet1_1", "-o", "m.onnx")
        self.assertEqual(self.setting("preprocessing"), ("clip", "m.yaml"))


class Defaults(Base):
    def test_each_family_has_its_librarys_filter(self) -> None:
        queries = {"logits": rows(300, SCORES), "pred_boxes": rows(300, [0] * 4)}
        for outputs, metadata, wanted in ((columns(84, CENTRED + SCORES), {}, "opencv"),
                                          (rows(84, [0] * 8), {}, "opencv"),
                                          (rows(300, [0] * 7), {"task": "detect"}, "opencv"),
                                          ([SCORES], {"task": "classify"}, "bilinear"),
                                          (queries, {}, "bilinear")):
            self.model(outputs, **metadata)
            self.assertEqual(self.setting("filter")[0], wanted)

    def test_a_stretch_crops_nothing(self) -> None:
        self.model([SCORES])
        for text, size in ("", "0"), ("preprocessing: imagenet", "0"), ("size: 80", "80"):
            self.write("m.yaml", "resize: stretch\n" + text)
            self.assertEqual(self.setting("size")[0], size)

    def test_only_fast_or_the_yaml_reduces_jpegs(self) -> None:
        self.model(columns(84, CENTRED + SCORES))
        with self.hyps.cluster():
            for name, text, options, is_scaled in (("a", "", [], False),
                                                   ("b", "", ["--fast"], True),
                                                   ("e", "jpeg: scaled", [], True),
                                                   ("d", "jpeg: full", ["--fast"], False)):
                self.write("m.yaml", text)
                self.hyps.call("deploy", "m.onnx", "--name", name, "--no-wait", *options)
                reading = self.hyps.json("describe", "model", name)["spec"]["reading"]
                self.assertEqual("jpeg: scaled" in reading, is_scaled, name)


class Unusable(Base):
    def test_keys_without_an_effect(self) -> None:
        self.model([SCORES])
        for text, error in (("pad: 0", "needs 'resize: letterbox'"),
                            ("place: corner", "needs 'resize: letterbox'"),
                            ("resize: letterbox\nsize: 32", "'size: 32' has no effect"),
                            ("resize: none\nsize: 64", "size has no effect"),
                            ("mean: 0\n---\ndeviation: 1", "line 3: a second document"),
                            ("keras: tf\npreprocessing: clip", "remove one"),
                            ("keras: vgg", "caffe, tf, torch")):
            self.write("m.yaml", text)
            self.says(error)

    def test_names_in_the_metadata_that_do_not_fit(self) -> None:
        self.model([SCORES], sees=STRETCHED, task="classify", names=["a", "b"])
        self.says("names in the model's metadata do not fit")
        self.write("m.yaml", "task: classify")
        self.assertEqual(self.result()["top"][0], {"id": 2, "label": "", "score": 0.75})

    def test_a_config_that_does_not_fit(self) -> None:
        self.model([SCORES], sees=STRETCHED)
        self.write("config.json", json.dumps({
            "model_type": "m", "architectures": ["ViTForImageClassification"],
            "id2label": {0: "a", 1: "b"}}))
        self.write("m.yaml", "preprocessing: 0-to-1")
        self.says("labels in config.json do not fit")
        self.write("m.yaml", "preprocessing: 0-to-1\ntask: classify")
        self.assertEqual(self.score(), 0.75)


if __name__ == "__main__":
    unittest.main()
