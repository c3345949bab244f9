#!/usr/bin/env python3
"""Compares trained models with their own libraries. Usage: trained.py [FOLDER_OF_EXPORTS]"""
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
from PIL import Image, ImageOps

HYPS = Path(os.environ.get("HYPS_BIN", Path(__file__).parents[2] / "build/release/bin"), "hyps")
PHOTOS = sorted(Path(os.environ["HYPS_ASSETS"], "photos").glob("*.jpg"))
# Each has its class, the input, and the memory of a device that cannot hold it.
MODELS = {"google/vit-base-patch16-224": ("AutoModelForImageClassification", (224, 224), "128M"),
          "facebook/dinov2-small": ("AutoModel", (224, 224), "32M"),
          "microsoft/resnet-50": ("AutoModelForImageClassification", (224, 224), "48M"),
          "timm/resnet18.a1_in1k": (None, (224, 224), "24M"),
          "facebook/detr-resnet-50": ("AutoModelForObjectDetection", (480, 864), "160M")}


def hyps(*words):
    return json.loads(subprocess.check_output([HYPS, *map(str, words), "-o", "json"]))


def load(name, kind, size):
    """Returns the network and its preprocessing, which is made to resize as hyps does."""
    if kind is None:
        model = timm.create_model("hf_hub:" + name, pretrained=True).eval()
        settings = timm.data.resolve_data_config(model=model) | {"interpolation": "bilinear"}
        transform = timm.data.create_transform(**settings)
        return lambda x: {"logits": model(x)}, lambda photo: transform(photo)[None]
    options = {"size": {"height": size[0], "width": size[1]}} if "detr" in name else {}
    processor = hf.AutoImageProcessor.from_pretrained(name, resample=2, use_fast=False, **options)
    return (getattr(hf, kind).from_pretrained(name).eval(),
            lambda photo: processor(photo, return_tensors="pt")["pixel_values"])


def output_error(model, network, size, folder):
    x = torch.randn(1, 3, *size, generator=torch.Generator().manual_seed(1))
    np.save(folder / "x.npy", x.numpy())
    hyps("run", *model, "--input", folder / "x.npy", "--output", folder / "y.npz")
    right = network(x)
    return max(np.abs(found - right[name].numpy()).max() / np.ptp(right[name].numpy())
               for name, found in np.load(folder / "y.npz").items())


def difference(result, right, photo):
    """Returns the largest difference of a probability, or of an embedding's component."""
    if "embedding" in result:
        token = right["last_hidden_state"][0, 0]
        return np.abs(result["embedding"] - (token / token.norm()).numpy()).max()
    probabilities = right["logits"][0].softmax(-1).numpy()
    if "top" in result:
        assert result["top"][0]["id"] == probabilities.argmax(), result["top"]
        assert not result["top"][0].get("label", "class").startswith("class"), result["top"]
        return max(abs(one["probability"] - probabilities[one["id"]]) for one in result["top"])
    centres, sides = right["pred_boxes"][0].split(2, -1)
    boxes = torch.cat([centres - sides / 2, centres + sides / 2], -1).clamp(0, 1).numpy()
    differences = []
    for scores, box in zip(probabilities[:, :-1], boxes):
        if scores.max() < 0.9:
            continue
        near = [one for one in result["detections"] if one["id"] == scores.argmax()
                and np.abs(np.divide(one["box"], photo.size * 2) - box).max() < 0.01]
        differences.append(min(abs(one["score"] - scores.max()) for one in near))
    assert sum(one["score"] >= 0.93 for one in result["detections"]) <= len(differences)
    return max(differences, default=0)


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
    print("| Model | Error | Photos | Time over the export's |\n|---|---|---|---|")
    for name, (kind, size, memory) in MODELS.items():
        model = "hf:" + name, "--input", f"1x3x{size[0]}x{size[1]}"
        network, preprocess = load(name, kind, size)
        with tempfile.TemporaryDirectory(dir="/var/tmp") as folder:
            error = output_error(model, network, size, Path(folder))
            parts = Path(folder, "parts")
            subprocess.run([HYPS, "partition", *model, "--memory", memory, "--output", parts],
                           check=True, stdout=sys.stderr)
            assert len(list(parts.glob("v*"))) > 1
            worst = 0
            for path in PHOTOS:
                photo = ImageOps.exif_transpose(Image.open(path)).convert("RGB")
                right = network(preprocess(photo))
                for form in model, (parts,):
                    result = hyps("run", *form, "--input", path)
                    worst = max(worst, difference(result, right, photo))
        ratio = f"{time_over_export(model, name, Path(sys.argv[1])):.2f}" if sys.argv[1:] else "–"
        print(f"| {name} | {error:.1e} | {worst:.4f} | {ratio} |", flush=True)
        has_failed |= error > 1e-4 or worst > 0.03
    return int(has_failed)


if __name__ == "__main__":
    sys.exit(main())
