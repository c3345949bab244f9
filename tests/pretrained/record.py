#!/usr/bin/env python3
"""Writes cases.json from the outputs of Transformers and timm."""
import json

import timm
import torch
import transformers as hf
from cases import RECORDED, shape_of, values

VIT = {"hidden_size": 16, "num_hidden_layers": 2, "num_attention_heads": 2, "image_size": 16,
       "patch_size": 8}
ONE_LAYER = VIT | {"num_hidden_layers": 1}
RESNET = {"embedding_size": 8, "hidden_sizes": [8, 16], "depths": [2, 1]}
DETR = {"d_model": 16, "encoder_layers": 1, "decoder_layers": 2, "num_queries": 5,
        "encoder_attention_heads": 2, "decoder_attention_heads": 4, "encoder_ffn_dim": 24,
        "decoder_ffn_dim": 20, "use_pretrained_backbone": False}
SHALLOW = {"layers": (1, 1, 1, 2)}


def transformer(name, shape, **settings):
    kind = getattr(hf, name)
    model = kind(kind.config_class(architectures=[name], num_labels=3, **settings))
    config = json.loads(model.config.to_json_string())
    is_resized = name.startswith(("ViT", "DeiT")) and shape != "1x3x16x16"
    options = {"interpolate_pos_encoding": True} if is_resized else {}
    return model, config, shape, lambda x: model(x, **options)


def from_timm(name, shape, classes=3):
    model = timm.create_model(name, num_classes=classes, **SHALLOW)
    config = {"architecture": name, "num_classes": classes}
    return model, config, shape, lambda x: {"logits" if classes else "pooler_output": model(x)}


def detr(shape, **settings):
    """hyps reads the backbone's depth from its weights, so the config need not state it."""
    create = timm.create_model
    hf.models.detr.modeling_detr.create_model = lambda *a, **k: create(*a, **k, **SHALLOW)
    return transformer("DetrForObjectDetection", shape, **DETR | settings)


def record(model, config, shape, run):
    state = {name: tensor for name, tensor in model.state_dict().items()
             if tensor.is_floating_point()}
    for name, tensor in state.items():
        tensor.copy_(torch.from_numpy(values(name, list(tensor.shape))))
    model.eval()
    outputs = run(torch.from_numpy(values("input", shape_of(shape))))
    wanted = (["logits", "pred_boxes"] if "pred_boxes" in outputs else
              ["logits"] if "logits" in outputs else
              ["last_hidden_state"] if config.get("model_type") in ("vit", "deit", "dinov2") else
              ["pooler_output"])
    return {"config": config, "input": shape,
            "tensors": {name: "x".join(map(str, tensor.shape)) for name, tensor in state.items()},
            "outputs": {name: [float(f"{value:.7g}") for value in outputs[name].flatten().tolist()]
                        for name in wanted}}


@torch.no_grad()
def main():
    models = {
        "vit": transformer("ViTForImageClassification", "1x3x16x16", intermediate_size=24, **VIT),
        "vit-features": transformer("ViTModel", "1x3x24x32", intermediate_size=24, qkv_bias=False,
                                    hidden_act="relu", **ONE_LAYER),
        "deit": transformer("DeiTForImageClassification", "1x3x16x16", intermediate_size=24,
                            **ONE_LAYER),
        "deit-distilled": transformer("DeiTForImageClassificationWithTeacher", "1x3x32x24",
                                      intermediate_size=24, **ONE_LAYER),
        "dinov2": transformer("Dinov2Model", "1x3x16x28", **VIT | {"image_size": 40}),
        "dinov2-gated": transformer("Dinov2ForImageClassification", "1x3x16x16",
                                    use_swiglu_ffn=True, **ONE_LAYER),
        "resnet": transformer("ResNetForImageClassification", "1x3x30x41", **RESNET),
        "resnet-v1": transformer("ResNetForImageClassification", "1x3x32x32",
                                 downsample_in_bottleneck=True, **RESNET),
        "resnet-basic": transformer("ResNetModel", "1x3x32x32", layer_type="basic",
                                    downsample_in_first_stage=True, **RESNET),
        "timm-resnet18": from_timm("resnet18", "1x3x64x64", classes=0),
        "timm-resnet34d": from_timm("resnet34d", "1x3x70x52"),
        "timm-resnext50": from_timm("resnext50_32x4d", "1x3x64x64"),
        "detr": detr("1x3x70x100", backbone="resnet18"),
        "detr-dilated": detr("1x3x64x80", backbone="resnet50", dilation=True,
                             activation_function="gelu"),
        "detr-without-timm": detr("1x3x24x40", use_timm_backbone=False, backbone=None,
                                  backbone_config=hf.ResNetConfig(out_features=["stage2"],
                                                                  **RESNET)),
    }
    lines = [f"{json.dumps(name)}:{json.dumps(record(*parts), separators=',:')}"
             for name, parts in models.items()]
    RECORDED.write_text("{\n" + ",\n".join(lines) + "\n}\n")


if __name__ == "__main__":
    main()
