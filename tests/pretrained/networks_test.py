"""hyps builds networks from config.json and safetensors, and computes what their libraries do."""
import fcntl
import json
import os
import shutil
import sys
import unittest
from pathlib import Path

import numpy as np
from cases import RECORDED, files_of, safetensors, save, shape_of, tensors_of, values

sys.path.append(str(Path(__file__).resolve().parents[1] / "gateway"))
from installation import ROOT, Installation  # noqa: E402

CASES = json.loads(RECORDED.read_text())
BAD_INPUT = 4
POINTER = b"version https://git-lfs.github.com/spec/v1\noid sha256:00\nsize 1\n"


class Networks(unittest.TestCase):
    def setUp(self):
        self.site = self.enterContext(Installation())

    def save(self, files):
        return save(files, self.site.home / f"model{len(list(self.site.home.iterdir()))}")

    def run_case(self, case, folder):
        np.save(self.site.home / "x.npy", values("input", shape_of(case["input"])))
        return self.site.json("run", folder, "--input", case["input"], "--input", "x.npy")

    def check(self, case, **how):
        result = self.run_case(case, self.save(files_of(case, **how)))
        for one in result["top"] if "classes" in case else []:
            self.assertAlmostEqual(one["probability"], case["classes"][one["label"]], delta=1e-4)
        outputs = result["outputs"]
        self.assertEqual([one["name"] for one in outputs], list(case["outputs"]))
        for one in outputs:
            right = case["outputs"][one["name"]]
            span = np.ptp(right) if len(right) > 1 else abs(right[0])
            np.testing.assert_allclose(one["values"], right, rtol=0, atol=1e-4 * span)

    def test_each_architecture_matches_its_library(self):
        for name, case in CASES.items():
            with self.subTest(name):
                self.check(case)

    def test_weights_may_have_16_bits_and_several_files(self):
        self.check(CASES["vit"], dtype="F16")
        self.check(CASES["timm-resnet18"], dtype="BF16", shards=3)

    def test_weights_may_be_saved_after_torch_compile(self):
        case = CASES["vit"]
        compiled = safetensors({"_orig_mod." + name: one for name, one in tensors_of(case).items()})
        self.assertEqual(*(self.run_case(case, self.save(files_of(case) | more))["outputs"]
                           for more in ({}, {"model.safetensors": compiled})))

    def test_a_changed_folder_is_converted_again(self):
        case = CASES["vit"]
        folder = self.save(files_of(case))
        before = self.run_case(case, folder)["outputs"][0]["values"]
        tensors = tensors_of(case)
        tensors["classifier.bias"] += 1
        (folder / "model.safetensors").write_bytes(safetensors(tensors))
        after = self.run_case(case, folder)["outputs"][0]["values"]
        np.testing.assert_allclose(after, np.add(before, 1), atol=1e-5)
        self.assertEqual(len(list(self.site.home.glob(".cache/hyps/converted/*/*"))), 1)

    def test_the_next_conversion_removes_those_of_deleted_folders(self):
        folders = [self.save(files_of(CASES["resnet"])) for _ in range(3)]
        for folder in folders[:2]:
            self.site.hyps("inspect", folder, "--input", "1x3x32x32")
        shutil.rmtree(folders[0])
        self.site.hyps("inspect", folders[2], "--input", "1x3x32x32")
        self.assertEqual(len(list(self.site.home.glob(".cache/hyps/converted/*/*"))), 2)

    def test_a_conversion_that_is_in_use_stays(self):
        folder = self.save(files_of(CASES["resnet"]))
        self.site.hyps("inspect", folder, "--input", "1x3x32x32")
        used, = self.site.home.glob(".cache/hyps/converted/*/*")
        descriptor = os.open(used, os.O_RDONLY)
        self.addCleanup(os.close, descriptor)
        fcntl.flock(descriptor, fcntl.LOCK_SH)
        self.site.hyps("inspect", folder, "--input", "1x3x48x48")
        self.assertTrue((used / "model.onnx").exists())

    def test_what_is_not_implemented_is_refused_by_name(self):
        vit, extra = CASES["vit"], {"vit.embeddings.register_tokens": np.float32([1])}

        def detr(name, **backbone):
            return files_of(CASES[name],
                            backbone_config=CASES[name]["config"]["backbone_config"] | backbone)

        for files, words in (
                (files_of(vit, hidden_act="gelu_new"), "'hidden_act: \"gelu_new\"'"),
                (files_of(vit, pruned_heads={"0": [1]}), "pruned_heads"),
                (files_of(vit, image_size=[8, 32]) | {"preprocessor_config.json": b'{"size": 16}'},
                 "image_size"),
                (files_of(vit, num_attention_heads=3), "num_attention_heads"),
                (files_of(vit, num_hidden_layers=3), "lack vit.encoder.layer.2"),
                (files_of(vit, hidden_size=32), "config.json implies 1x1x32"),
                (files_of(vit, dtype="I32"), "the type I32"),
                (files_of(vit, architectures=["SwinModel"]), "a SwinModel. Export it"),
                (files_of(vit) | {"model.safetensors": safetensors(tensors_of(vit) | extra)},
                 "register_tokens"),
                (files_of(vit) | {"model.safetensors": safetensors(tensors_of(vit))[:-1]},
                 "truncated"),
                (files_of(CASES["detr"], position_embedding_type="learned"), "learned"),
                (detr("detr-own-names", backbone="resnetblur18"), 'backbone: "resnetblur18"'),
                (detr("detr-own-names", output_stride=8), "output_stride: 8"),
                (detr("detr-own-names", out_indices=[2, 3]), "out_indices"),
                (detr("detr-without-timm", out_features=["stage1"]), "out_features"),
                (detr("detr-without-timm", model_type="convnext"), "convnext"),
                (files_of(CASES["timm-resnet18"], model_args={"global_pool": "max"}), '"max"'),
                (files_of(CASES["timm-resnet18"], architecture="resnetblur18"), "resnetblur18"),
                (files_of(CASES["timm-resnet18"], model_args={"act_layer": "gelu"}), "act_layer"),
                ({"config.json": b"{}", "pytorch_model.bin": b""}, "never loads"),
                (files_of(CASES["timm-convnext"], model_args={"use_grn": True}), "use_grn"),
                (files_of(CASES["timm-mobilenetv3"], architecture="mobilenetv3_rw"), "local-dir:"),
                (files_of(vit) | {"model.safetensors": POINTER}, "git lfs pull"),
                ({"model.onnx": POINTER}, "git lfs pull"),
                (dict.fromkeys(["checkpoint-900", "checkpoint-1000"], b""), "/checkpoint-1000"),
                ({"saved_model.pb": b""}, "tf2onnx.convert --saved-model"),
                ({"model.onnx": b"\x89HDF\r\n\x1a\n"}, "Keras"),
                ({"model.onnx": b"\x1c\0\0\0TFL3"}, "TensorFlow Lite"),
                ({"model.onnx": b"PK\3\4 m/data.pkl"}, "PyTorch"),
                ({"model.onnx": safetensors(extra)}, "safetensors")):
            with self.subTest(words):
                self.assertIn(words, self.site.hyps("inspect", self.save(files), code=BAD_INPUT))

    def test_logits_get_probabilities(self):
        case = CASES["vit"]
        logits = np.sort(case["outputs"]["logits"])[::-1]
        for problem, right in ((None, np.exp(logits) / np.exp(logits).sum()),
                               ("multi_label_classification", 1 / (1 + np.exp(-logits))),
                               ("regression", [])):
            top = self.run_case(case, self.save(files_of(case, problem_type=problem)))["top"]
            np.testing.assert_allclose([one["score"] for one in top], logits, atol=1e-4)
            np.testing.assert_allclose([one["probability"] for one in top if "probability" in one],
                                       right, atol=1e-4)
        softmax = self.site.json("run", ROOT / "models/shapes.onnx", "--input",
                                 ROOT / "models/images/star.jpg")
        self.assertNotIn("probability", softmax["top"][0])

    def test_timm_states_its_preprocessing_and_labels(self):
        folder = self.save(files_of(
            CASES["timm-resnet34d"], label_names=["a", "b", "c"], label_descriptions={"b": "bee"},
            pretrained_cfg={"input_size": [3, 64, 64], "crop_pct": 0.9, "mean": [0.5] * 3,
                            "std": [0.25] * 3, "interpolation": "bicubic"}))
        found = self.site.json("inspect", folder)
        self.assertEqual(found["inputs"][0]["shape"], [1, 3, 64, 64])
        self.assertEqual(found["settings"]["size"],
                         {"value": "71", "source": "config.json", "guess": False})
        self.assertEqual(found["settings"]["deviation"]["value"], "[0.25, 0.25, 0.25]")
        self.assertEqual(found["warnings"], [])
        top = self.site.json("run", folder, "--input", ROOT / "models/images/star.jpg")["top"]
        self.assertEqual({one["label"] for one in top}, {"a", "bee", "c"})

    def test_labels_may_be_numbers_or_begin_at_one(self):
        case = CASES["vit"]
        for names, labels in (({0: 7, 1: 8, 2: 9}, ["7", "8", "9"]),
                              ({1: "a", 2: "b", 3: "c"}, ["class 0", "a", "b"])):
            top = self.run_case(case, self.save(files_of(case, id2label=names)))["top"]
            self.assertEqual({one["id"]: one["label"] for one in top}, dict(enumerate(labels)))

    def test_a_detr_without_a_processor_gets_that_of_its_class(self):
        files = files_of(CASES["detr"])
        processor = {"preprocessor_config.json": b'{"image_processor_type": "DetrImageProcessor"}'}
        bare, whole = (self.site.json("inspect", self.save(files | more))
                       for more in ({}, processor))
        self.assertEqual(bare["inputs"], whole["inputs"])
        self.assertEqual(*({key: one["value"] for key, one in found["settings"].items()}
                           for found in (bare, whole)))

    def test_other_files_do_not_answer_in_place_of_the_weights(self):
        case = CASES["vit"]
        right = self.run_case(case, self.save(files_of(case)))["outputs"]
        export = next(self.site.home.glob(".cache/hyps/converted/*/*"))
        exported = {name: (export / name).read_bytes() for name in ("model.onnx", "weights.bin")}
        for more, words in (exported, "may be older"), ({"adapter_config.json": b"{}"}, "adapter"):
            folder = self.save(files_of(case) | more)
            refusal = self.site.hyps("inspect", folder, code=BAD_INPUT)
            for text in words, "/model.safetensors":
                self.assertIn(text, refusal)
            for name in {"model.safetensors"} | {"model.onnx"} & set(more):
                self.assertEqual(self.run_case(case, folder / name)["outputs"], right)
        variant = self.save(files_of(case) | {"model_q4.onnx": b""})
        self.assertEqual(self.run_case(case, variant)["outputs"], right)

    def test_the_settings_beside_a_model_apply(self):
        folder = self.save(files_of(CASES["resnet"]))
        (folder / "model.yaml").write_text("input: 1x3x32x48\nkeras: caffe\n")
        found = self.site.json("inspect", folder)
        self.assertEqual((found["inputs"][0]["shape"], found["warnings"]), ([1, 3, 32, 48], []))
        self.assertEqual(found["settings"]["mean"], {"value": "[103.939, 116.779, 123.68]",
                                                     "source": "keras-caffe", "guess": False})
        (folder / "model.yaml").write_text("resize: stretch\n")
        self.assertEqual(self.site.json("inspect", folder)["settings"]["size"]["value"], "0")
