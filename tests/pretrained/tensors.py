#!/usr/bin/env python3
"""Compares trained networks with their libraries on one tensor. Usage: tensors.py [EXPORTS]"""
import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path
from statistics import median

import numpy as np
import timm
import torch
import transformers as hf

HYPS = Path(os.environ.get("HYPS_BIN", Path(__file__).parents[2] / "build/release/bin"), "hyps")
# Each has its class and its input.
MODELS = {"google/vit-base-patch16-224": ("AutoModelForImageClassification", (224, 224)),
          "facebook/dinov2-small": ("AutoModel", (224, 224)),
          "microsoft/resnet-50": ("AutoModelForImageClassification", (224, 224)),
          "timm/resnet18.a1_in1k": (None, (224, 224)),
          "facebook/detr-resnet-50": ("AutoModelForObjectDetection", (480, 864))}


def hyps(*words):
    return json.loads(subprocess.check_output([HYPS, *map(str, words), "-o", "json"]))


def load(name, kind):
    if kind is None:
        model = timm.create_model("hf_hub:" + name, pretrained=True).eval()
        return lambda x: {"logits": model(x)}
    return getattr(hf, kind).from_pretrained(name).eval()


def output_error(model, network, size, folder):
    x = torch.randn(1, 3, *size, generator=torch.Generator().manual_seed(1))
    np.save(folder / "x.npy", x.numpy())
    (folder / "fixed.yaml").write_text("resize: stretch\n")
    hyps("run", *model, "--preprocess", folder / "fixed.yaml", "--input", folder / "x.npy",
         "--output", folder / "y.npz")
    right = network(x)
    return max(np.abs(found - right[name].numpy()).max() / np.ptp(right[name].numpy())
               for name, found in np.load(folder / "y.npz").items())


def time_over_export(model, name, exports):
    folder = exports / name.split("/")[1]
    if not folder.exists():
        subprocess.run([Path(sys.executable).with_name("optimum-cli"), "export", "onnx", "--model",
                        name, folder], check=True, stdout=sys.stderr)
    times = [[hyps("bench", one, *model[1:], "--threads", 1, "--runs", 5)[0]["median_ms"]
              for one in (model[0], folder)] for _ in range(5)]
    return median(ours / theirs for ours, theirs in times)


@torch.no_grad()
def main():
    has_failed = False
    print("| Model | Error | Time over the export's |\n|---|---|---|")
    for name, (kind, size) in MODELS.items():
        model = "hf:" + name, "--input", f"1x3x{size[0]}x{size[1]}"
        with tempfile.TemporaryDirectory(dir="/var/tmp") as folder:
            error = output_error(model, load(name, kind), size, Path(folder))
        ratio = f"{time_over_export(model, name, Path(sys.argv[1])):.2f}" if sys.argv[1:] else "–"
        print(f"| {name} | {error:.1e} | {ratio} |", flush=True)
        has_failed |= error > 1e-4
    return int(has_failed)


if __name__ == "__main__":
    sys.exit(main())
