#!/usr/bin/env python3
"""Exports models with random weights and records what Ultralytics predicts.

Usage: export.py FOLDER PHOTO...
"""
import json
import os
import sys
from pathlib import Path
from typing import Any

import numpy as np
import torch
import ultralytics.utils.ops
from PIL import Image

SIDE = 160
NAMES = [f"yolo{version}n{task}" for task in ("", "-pose", "-seg", "-obb", "-cls")
         for version in ("11", "26", "v8")]
NAMES += ["rtdetr-l", "yolov8n-p2"]
NAMES += [f"yolo11n{task}_nms" for task in ("", "-pose", "-seg")]


def batch_of(photos: list[str]) -> Any:
    batch = np.full((len(photos), SIDE, SIDE, 3), 114, np.float32)
    for padded, photo in zip(batch, photos):
        pixels = np.array(Image.open(photo))
        top = (SIDE - len(pixels)) // 2
        padded[top:top + len(pixels)] = pixels
    return torch.from_numpy(batch).permute(0, 3, 1, 2) / 255


def raise_scores(network: Any, layers: list[Any], batch: Any) -> None:
    """Scales and shifts the class layers until every photo has some confident boxes."""
    def adjust(layer: Any, _: Any, logits: Any) -> None:
        rows = logits.flatten(2).transpose(1, 2) if logits.dim() == 4 else logits
        mean, deviation = rows.mean((0, 1)), rows.std((0, 1)).mean()
        best = ((rows - mean) / deviation).amax(2)
        lowest = best.topk(9 // len(layers) + 1).values[:, -1].min()
        layer.weight /= deviation
        layer.bias[:] = (layer.bias - mean) / deviation - lowest - 0.8

    hooks = [layer.register_forward_hook(adjust) for layer in layers]
    network(batch)
    for hook in hooks:
        hook.remove()


def calibrate(network: Any, batch: Any) -> None:
    network.eval()
    for layer in network.modules():
        if isinstance(layer, torch.nn.BatchNorm2d):
            layer.train().momentum = 1.0
            layer.bias += 1  # Nearly linear activations do not amplify rounding errors.
    network(batch)
    head = network.eval().model[-1]
    if hasattr(head, "dec_score_head"):
        raise_scores(network, [head.dec_score_head[-1]], batch)
    elif hasattr(head, "cv3"):
        if head.reg_max > 1:
            for branch in head.cv2:  # Small boxes survive NMS.
                branch[-1].bias[:] = -0.6 * torch.arange(head.reg_max).repeat(4)
        branches = head.one2one_cv3 if head.end2end else head.cv3
        raise_scores(network, [branch[-1] for branch in branches], batch)


def recorded(result: Any) -> dict[str, Any]:
    parts = {key: getattr(result, key) for key in ("probs", "boxes", "obb", "keypoints", "masks")}
    return {key: part.data.tolist() for key, part in parts.items() if part is not None}


def export(name: str, originals: list[Any]) -> None:
    is_detr = name.startswith("rtdetr")
    # Photos have the input's width, because OpenCV resizes without antialiasing.
    size = (SIDE, SIDE) if is_detr else (427, 320) if "-cls" in name else (SIDE, 120)
    photos = [f"photo{i}-{size[1]}.png" for i in range(len(originals))]
    for original, photo in zip(originals, photos):
        original.resize(size).save(photo)
    torch.manual_seed(1)
    family = ultralytics.RTDETR if is_detr else ultralytics.YOLO
    model = family(name.removesuffix("_nms") + ".yaml")
    with torch.no_grad():
        calibrate(model.model, batch_of([photo.replace("-320", "-120") for photo in photos]))
    model.model.pt_path = name + ".pt"
    file = model.export(format="onnx", imgsz=SIDE, simplify=False, nms=name.endswith("_nms"))
    exported = family(file)
    results = {photo: recorded(exported.predict(photo, imgsz=SIDE, conf=0.3, iou=0.45)[0])
               for photo in photos}
    Path(name + ".json").write_text(json.dumps(results))


def main() -> None:
    originals = [Image.open(photo).convert("RGB") for photo in sys.argv[2:]]
    # Ultralytics 8.4.25 takes negative coordinates as indices from the end, and erases the mask.
    crop = ultralytics.utils.ops.crop_mask
    ultralytics.utils.ops.crop_mask = lambda masks, boxes: crop(masks, boxes.clamp(min=0))
    os.chdir(sys.argv[1])
    for name in NAMES:
        if not Path(name + ".json").exists():
            export(name, originals)


if __name__ == "__main__":
    main()
