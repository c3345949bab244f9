#!/usr/bin/env python3
"""Compares the usual sizes of each family with its library, with random weights that it saves."""
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path

import timm
import torch
import transformers as hf
from tensors import output_error

Network = Callable[[torch.Tensor], dict[str, torch.Tensor]]
TIMM = """mobilenetv3_small_075 mobilenetv3_large_100 mobilenetv3_large_150d
    tf_mobilenetv3_large_minimal_100 tf_mobilenetv3_small_100 efficientnet_b0 efficientnet_b3
    tf_efficientnet_b4 efficientnet_lite0 tf_efficientnet_lite2 efficientnetv2_rw_t
    efficientnetv2_rw_s tf_efficientnetv2_b1 tf_efficientnetv2_m convnext_femto convnext_tiny
    convnext_base""".split()
# These have the widths of the large and the largest SigLIP, but fewer layers.
LARGE = {"hidden_size": 1024, "intermediate_size": 4096, "num_attention_heads": 16,
         "num_hidden_layers": 2, "image_size": 256}
SO400M = LARGE | {"hidden_size": 1152, "intermediate_size": 4304, "patch_size": 14,
                  "image_size": 384}
TRANSFORMERS = {"ConvNeXt tiny": (hf.ConvNextForImageClassification, {"num_labels": 7}),
                "ConvNeXt small": (hf.ConvNextModel, {"depths": [3, 3, 27, 3]}),
                "SigLIP large": (hf.SiglipVisionModel, LARGE),
                "SigLIP so400m": (hf.SiglipVisionModel, SO400M)}


def stir(model: torch.nn.Module, side: int) -> None:
    """Some layers start at zero, and a normalisation knows its input only after training."""
    for name, weight in model.named_parameters():
        if weight.ndim == 1:
            weight.normal_(1 if name.endswith("weight") else 0, 0.1)
    for layer in model.modules():
        if isinstance(layer, torch.nn.BatchNorm2d):
            layer.momentum = 1
    model.train()(torch.randn(2, 3, side, side))
    model.eval()


def save(name: str, folder: Path) -> tuple[Network, int]:
    if name in TIMM:
        model = timm.create_model(name, num_classes=7)
        side = model.pretrained_cfg["input_size"][1]
        stir(model, side)
        timm.models.save_for_hf(model, folder, safe_serialization=True)
        return lambda x: {"logits": model(x)}, side
    kind, settings = TRANSFORMERS[name]
    model = kind(kind.config_class(**settings))
    stir(model, model.config.image_size)
    model.save_pretrained(folder)
    return model, model.config.image_size


def main() -> int:
    torch.manual_seed(1)
    torch.set_grad_enabled(False)
    errors = []
    print("| Network | Error |\n|---|---|")
    for name in [*TIMM, *TRANSFORMERS]:
        with tempfile.TemporaryDirectory(dir="/var/tmp") as text:
            folder = Path(text)
            network, side = save(name, folder / "model")
            errors.append(output_error([folder / "model"], network, (side, side), folder))
        print(f"| {name} | {errors[-1]:.1e} |", flush=True)
    return int(max(errors) > 1e-4)


if __name__ == "__main__":
    sys.exit(main())
