#!/usr/bin/env python3
"""Exports models from Transformers, with its own outputs. Usage: architectures.py FOLDER NAME...

Each FOLDER/NAME gets model.onnx, and in.npz with its outputs out.npz. A trained model also gets its
JSON files, and expected.json with its results for the photos in $HYPS_ASSETS/photos.
"""
import json
import os
import sys
from pathlib import Path

import numpy as np
import torch
import transformers as hub
from PIL import Image

TRAINED = {"vit-b": ("google/vit-base-patch16-224", hub.AutoModelForImageClassification),
           "dinov2-s": ("facebook/dinov2-small", hub.AutoModel),
           "detr": ("facebook/detr-resnet-50", hub.AutoModelForObjectDetection)}
# The model, its configuration and the side of its input.
RANDOM = {
    "vit-l": ("ViTForImageClassification", hub.ViTConfig(
        hidden_size=1024, num_hidden_layers=24, num_attention_heads=16, intermediate_size=4096,
        num_labels=1000), 224),
    "owlv2": ("Owlv2ForObjectDetection", hub.Owlv2Config(
        vision_config={"image_size": 960, "patch_size": 16}), 960),
    "owlvit": ("OwlViTForObjectDetection", hub.OwlViTConfig(), 768),
    "clip-text": ("CLIPTextModelWithProjection", hub.CLIPTextConfig(eos_token_id=2), 0),
    "siglip": ("SiglipVisionModel", hub.SiglipVisionConfig(), 224),
    "sam": ("SamVisionModel", hub.SamVisionConfig(initializer_range=0.02), 1024),
    "swin-t": ("SwinForImageClassification", hub.SwinConfig(num_labels=1000), 224),
    "segformer": ("SegformerForSemanticSegmentation", hub.SegformerConfig(num_labels=19), 512),
    "depth-anything": ("DepthAnythingForDepthEstimation", hub.DepthAnythingConfig(), 518),
}


class Tensors(torch.nn.Module):
    """Returns the named outputs as a tuple."""

    def __init__(self, model, inputs, names):
        super().__init__()
        self.model, self.inputs, self.names = model, inputs, names

    def forward(self, *tensors):
        outputs = self.model(**dict(zip(self.inputs, tensors)))
        return tuple(outputs[name] for name in self.names)


def export(model, inputs, folder):
    outputs = model.eval()(**inputs)
    names = [name for name in outputs if name in ("logits", "pred_boxes")] or [next(iter(outputs))]
    np.savez(folder / "in.npz", **inputs)
    np.savez(folder / "out.npz", **{name: outputs[name] for name in names})
    torch.onnx.export(Tensors(model, list(inputs), names).eval(), tuple(inputs.values()),
                      folder / "model.onnx", opset_version=17, input_names=list(inputs),
                      output_names=names, dynamo=False)


def result_of(name, model, processor, photo):
    image = Image.open(photo).convert("RGB")
    size = {"size": {"height": 800, "width": 800}} if name == "detr" else {}
    outputs = model(processor(image, return_tensors="pt", **size)["pixel_values"])
    if name == "dinov2-s":
        return torch.nn.functional.normalize(outputs.pooler_output)[0].tolist()
    if name == "vit-b":
        return outputs.logits[0].topk(5).indices.tolist()
    found = processor.post_process_object_detection(outputs, 0.3, [image.size[::-1]])[0]
    return [[int(label), float(score), *box.tolist()]
            for label, score, box in zip(found["labels"], found["scores"], found["boxes"])]


def export_trained(name, folder):
    source, kind = TRAINED[name]
    options = {"use_pretrained_backbone": False} if name == "detr" else {}
    model = kind.from_pretrained(source, **options).eval()
    processor = hub.AutoImageProcessor.from_pretrained(source, use_fast=False)
    for file in "config.json", "preprocessor_config.json":
        (folder / file).write_bytes(Path(hub.utils.cached_file(source, file)).read_bytes())
    photos = sorted(path for path in Path(os.environ["HYPS_ASSETS"], "photos").iterdir()
                    if path.suffix in (".jpg", ".png"))
    (folder / "expected.json").write_text(
        json.dumps({str(photo): result_of(name, model, processor, photo) for photo in photos}))
    if name == "detr":
        (folder / "model.yaml").write_text("resize: stretch\n")
    side = 800 if name == "detr" else 224
    export(model, {"pixel_values": torch.randn(1, 3, side, side)}, folder)


def main():
    torch.set_grad_enabled(False)
    for name in sys.argv[2:]:
        torch.manual_seed(1)
        folder = Path(sys.argv[1], name)
        folder.mkdir(parents=True, exist_ok=True)
        if name in TRAINED:
            export_trained(name, folder)
            continue
        kind, config, side = RANDOM[name]
        inputs = {"pixel_values": torch.randn(1, 3, side, side)} if side else {}
        if not side or name.startswith("owl"):
            inputs["input_ids"] = torch.randint(1, 49407, (1, 16))
        export(getattr(hub, kind)(config), inputs, folder)


if __name__ == "__main__":
    main()
