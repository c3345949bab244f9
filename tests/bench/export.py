#!/usr/bin/env python3
"""Exports the networks of the engine benchmarks, with random weights.

Usage: export.py FOLDER PHOTO [NAME...]
"""
import os
import sys
from typing import Any

import numpy as np
import timm
import torch
import torchvision
import ultralytics
from PIL import Image

YOLOS = ["yolo11n", "yolov8n", "yolo26n"]
SEGMENTERS = ["lraspp_mobilenet_v3_large", "deeplabv3_mobilenet_v3_large"]
CLASSIFIERS = ["efficientnet_b0", "tf_efficientnet_lite0", "convnext_atto", "vit_tiny_patch16_224"]


def calibrated(network: Any, photo: str, side: int) -> Any:
    """Fits the batch norms to the photo, so that activations do not vanish. Returns the input."""
    pixels = np.array(Image.open(photo).convert("RGB").resize((side, side)), np.float32) / 255
    image = torch.from_numpy(pixels).permute(2, 0, 1)[None].contiguous()
    network.eval()
    for layer in network.modules():
        if isinstance(layer, torch.nn.BatchNorm2d):
            layer.train().momentum = 1.0
            layer.bias += 1  # Nearly linear activations do not amplify rounding errors.
    network(torch.cat([image, 1 - image]))
    network.eval()
    return image


@torch.no_grad()
def export(name: str, photo: str) -> None:
    torch.manual_seed(1)
    if name.startswith("yolo"):
        model = ultralytics.YOLO(name + ".yaml")
        calibrated(model.model, photo, 640)
        model.model.pt_path = name + ".pt"
        model.export(format="onnx", imgsz=640, simplify=False)
        return
    if name in SEGMENTERS:
        network, side = torchvision.models.get_model(name, weights_backbone=None), 520
    else:
        network, side = timm.create_model(name), 224
    image = calibrated(network, photo, side)
    torch.onnx.export(network, (image,), name + ".onnx", external_data=False)


def main() -> None:
    photo = os.path.abspath(sys.argv[2])
    os.chdir(sys.argv[1])
    for name in sys.argv[3:] or YOLOS + SEGMENTERS + CLASSIFIERS:
        export(name, photo)


if __name__ == "__main__":
    main()
