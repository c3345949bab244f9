#!/usr/bin/env python3
"""Exports the networks of the engine benchmarks, with random weights.

Usage: export.py FOLDER PHOTO [NAME...]

NAME_qdq is the network NAME, quantised by ONNX Runtime and calibrated on the photo.
"""
import os
import sys
from typing import Any

import numpy as np
import timm
import torch
import torchvision
import ultralytics
from onnxruntime import InferenceSession, quantization
from PIL import Image

YOLOS = ["yolo11n", "yolov8n", "yolo26n"]
SEGMENTERS = ["lraspp_mobilenet_v3_large", "deeplabv3_mobilenet_v3_large"]
CLASSIFIERS = ["efficientnet_b0", "tf_efficientnet_lite0", "convnext_atto", "vit_tiny_patch16_224"]
HELD_OUT = ["regnety_004", "ghostnet_100", "mobilevit_xxs", "resnest14d", "hrnet_w18_small"]
QUANTISED = ["mobilenetv2_100_qdq", "yolo11n_qdq"]


def pixels_of(photo: str, side: int) -> Any:
    pixels = np.array(Image.open(photo).convert("RGB").resize((side, side)), np.float32) / 255
    return pixels.transpose(2, 0, 1)[None].copy()


def calibrated(network: Any, photo: str, side: int) -> Any:
    """Fits the batch norms to the photo, so that activations do not vanish. Returns the input."""
    image = torch.from_numpy(pixels_of(photo, side))
    network.eval()
    for layer in network.modules():
        if isinstance(layer, torch.nn.BatchNorm2d):
            layer.train().momentum = 1.0
            layer.bias += 1  # Nearly linear activations do not amplify rounding errors.
    network(torch.cat([image, 1 - image]))
    network.eval()
    return image


class Calibration(quantization.CalibrationDataReader):
    def __init__(self, model: str, photo: str) -> None:
        given = InferenceSession(model).get_inputs()[0]
        self.inputs = [{given.name: pixels_of(photo, given.shape[-1])}]

    def get_next(self) -> Any:
        return self.inputs.pop() if self.inputs else None


def quantise(name: str, photo: str) -> None:
    if not os.path.exists(name + ".onnx"):
        export(name, photo)
    result = name + "_qdq.onnx"
    quantization.quant_pre_process(name + ".onnx", result, skip_symbolic_shape=True)
    quantization.quantize_static(result, result, Calibration(result, photo), per_channel=True)


@torch.no_grad()
def export(name: str, photo: str) -> None:
    if name.endswith("_qdq"):
        quantise(name.removesuffix("_qdq"), photo)
        return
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
    # The new exporter gives some of the held-out networks biases of the wrong size.
    torch.onnx.export(network, (image,), name + ".onnx", external_data=False,
                      dynamo=name not in HELD_OUT)


def main() -> None:
    photo = os.path.abspath(sys.argv[2])
    os.chdir(sys.argv[1])
    for name in sys.argv[3:] or YOLOS + SEGMENTERS + CLASSIFIERS + HELD_OUT + QUANTISED:
        export(name, photo)


if __name__ == "__main__":
    main()
