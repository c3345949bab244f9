#!/usr/bin/env python3
"""Writes cases.json and processors.json with Transformers 5 and timm.

The libraries save each model and processor, load it again from those files, and run it.
"""
import base64
import functools
import json
import tempfile
from pathlib import Path

import timm
import torch
import transformers as hf
from cases import PROCESSORS, RECORDED, photo, samples_of, shape_of, values
from PIL import Image
from safetensors.numpy import load_file, save_file
from sentencepiece import SentencePieceTrainer
from timm.models._hub import save_for_hf

VIT = {"hidden_size": 16, "num_hidden_layers": 2, "num_attention_heads": 2, "image_size": 16,
       "patch_size": 8, "intermediate_size": 24}
ONE_LAYER = VIT | {"num_hidden_layers": 1}
RESNET = {"embedding_size": 8, "hidden_sizes": [8, 16], "depths": [2, 1]}
DETR = {"d_model": 16, "encoder_layers": 1, "decoder_layers": 2, "num_queries": 5,
        "encoder_attention_heads": 2, "decoder_attention_heads": 4, "encoder_ffn_dim": 24,
        "decoder_ffn_dim": 20}
CLASSES = "a cat", "Two  DOGS!", "an Ärger's café"
SHALLOW = {"layers": (1, 1, 1, 2)}
CONVNEXT = {"depths": (1, 2, 1, 1), "dims": (8, 16, 16, 24)}
CREATE_MODEL = timm.create_model


def edit(file, change):
    file.write_text(json.dumps(change(json.loads(file.read_text()))))


def fill(folder):
    """Gives the saved tensors the values that the tests derive from their names."""
    file = folder / "model.safetensors"
    saved = load_file(file)
    floats = {name: values(name, list(tensor.shape)) for name, tensor in saved.items()
              if tensor.dtype.kind == "f"}
    save_file(saved | floats, file, {"format": "pt"})
    return {name: "x".join(map(str, tensor.shape)) for name, tensor in floats.items()}


def case_of(folder, shape, tensors, outputs):
    return {"config": json.loads((folder / "config.json").read_text()), "input": shape,
            "tensors": tensors,
            "outputs": {name: [float(f"{value:.7g}") for value in output.flatten().tolist()]
                        for name, output in outputs.items()}}


def input_of(shape):
    return torch.from_numpy(values("input", shape_of(shape)))


def transformer(name, shape, own_names=False, change=dict, **settings):
    folder, kind = Path(tempfile.mkdtemp()), getattr(hf, name)
    count = {} if "id2label" in settings else {"num_labels": 3}
    model = kind(kind.config_class(**count, **settings))
    model.save_pretrained(folder, save_original_format=not own_names)
    edit(folder / "config.json", change)
    tensors = fill(folder)
    model, loaded = kind.from_pretrained(folder, output_loading_info=True, use_kernels=False)
    assert not loaded["missing_keys"], loaded
    is_resized = name.startswith(("ViT", "DeiT")) and shape != "1x3x16x16"
    outputs = model(input_of(shape), **{"interpolate_pos_encoding": True} if is_resized else {})
    wanted = (["logits", "pred_boxes"] if "pred_boxes" in outputs else
              ["logits"] if "logits" in outputs else
              ["pooler_output"] if name.startswith(("ResNet", "ConvNext", "Siglip")) else
              ["last_hidden_state"])
    case = case_of(folder, shape, tensors, {key: outputs[key] for key in wanted})
    if "id2label" in settings:
        pipeline = hf.pipeline("image-classification", model,
                               image_processor=hf.ViTImageProcessor())
        case["classes"] = {str(one["label"]): one["score"] for one in pipeline.postprocess(outputs)}
    return case


def from_timm(name, shape, classes=3, arguments=SHALLOW, **config):
    folder = Path(tempfile.mkdtemp())
    save_for_hf(CREATE_MODEL(name, num_classes=classes, **arguments), folder, config,
                dict(arguments), safe_serialization=True)
    tensors = fill(folder)
    model = CREATE_MODEL(f"local-dir:{folder}", pretrained=True).eval()
    output = model(input_of(shape))
    case = case_of(folder, shape, tensors, {"logits" if classes else "pooler_output": output})
    if names := model.pretrained_cfg.get("label_names"):
        case["classes"] = {names[str(i)]: p for i, p in enumerate(output[0].softmax(0).tolist())}
    return case


def detr(shape, old_keys=None, **settings):
    """With `old_keys`, the config names its backbone as Transformers 4 did."""
    def change(config):
        return config | {"backbone_config": None} | old_keys if old_keys else config
    return transformer("DetrForObjectDetection", shape, change=change, **DETR | settings)


def siglip():
    """It also has the logits of the library's pipeline for some classes."""
    folder, shape = Path(tempfile.mkdtemp()), "1x3x16x16"
    SentencePieceTrainer.train(
        sentence_iterator=iter([*CLASSES, "this is a photo of"]), model_prefix=folder / "spiece",
        vocab_size=28, hard_vocab_limit=False, pad_id=0, eos_id=1, unk_id=2, bos_id=-1,
        normalization_rule_name="identity", minloglevel=2)
    text = {key: VIT[key] for key in VIT if not key.endswith(("image_size", "patch_size"))}
    hf.SiglipModel(hf.SiglipConfig(
        text_config=text | {"vocab_size": 32, "bos_token_id": None, "eos_token_id": 1},
        vision_config=VIT)).save_pretrained(folder)
    tensors = fill(folder)
    tokens = hf.SiglipTokenizer(str(folder / "spiece.model"))(
        [f"This is a photo of {name}." for name in CLASSES], padding="max_length",
        return_tensors="pt").input_ids
    outputs = hf.SiglipModel.from_pretrained(folder)(tokens, input_of(shape))
    return case_of(folder, shape, tensors, {
        "pooler_output": outputs.vision_model_output.pooler_output}) | {
        "tokenizer": base64.b64encode((folder / "spiece.model").read_bytes()).decode(),
        "logits": dict(zip(CLASSES, outputs.logits_per_image[0].tolist())),
        "texts": dict(zip(CLASSES, outputs.text_embeds.tolist()))}


def models():
    # A DETR cannot state the depth of its timm backbone, and hyps reads that from the weights.
    timm.create_model = functools.partial(CREATE_MODEL, **SHALLOW)
    classifier = functools.partial(transformer, "ViTForImageClassification", "1x3x16x16")
    return {
        "vit": classifier(**VIT),
        "vit-own-names": classifier(own_names=True, id2label={0: "0 stars", 1: "1 star"},
                                    **ONE_LAYER),
        "vit-one-class": classifier(id2label={0: "defect"}, **ONE_LAYER),
        "vit-features": transformer("ViTModel", "1x3x24x32", qkv_bias=False, hidden_act="relu",
                                    **ONE_LAYER),
        "deit": transformer("DeiTForImageClassification", "1x3x16x16", **ONE_LAYER),
        "deit-distilled": transformer("DeiTForImageClassificationWithTeacher", "1x3x32x24",
                                      own_names=True, **ONE_LAYER),
        "dinov2": transformer("Dinov2Model", "1x3x16x28", **VIT | {"image_size": 40}),
        "dinov2-gated": transformer("Dinov2ForImageClassification", "1x3x16x16",
                                    use_swiglu_ffn=True, **ONE_LAYER),
        "dinov2-own-names": transformer("Dinov2Model", "1x3x16x16", own_names=True,
                                        use_swiglu_ffn=True, **ONE_LAYER),
        "resnet": transformer("ResNetForImageClassification", "1x3x30x41", **RESNET),
        "resnet-v1": transformer("ResNetForImageClassification", "1x3x32x32",
                                 downsample_in_bottleneck=True, **RESNET),
        "resnet-basic": transformer("ResNetModel", "1x3x32x32", layer_type="basic",
                                    downsample_in_first_stage=True, **RESNET),
        "timm-resnet18": from_timm("resnet18", "1x3x64x64", classes=0),
        "timm-resnet34d": from_timm("resnet34d", "1x3x70x52"),
        "timm-resnext50": from_timm("resnext50_32x4d", "1x3x64x64", classes=12,
                                    label_names={i: f"kind {i}" for i in range(12)}),
        "timm-wrapped": transformer(
            "TimmWrapperForImageClassification", "1x3x64x64", architecture="resnet18",
            model_args=SHALLOW, pretrained_cfg=timm.get_pretrained_cfg("resnet18").to_dict(),
            id2label=dict(enumerate("abc")), problem_type="multi_label_classification"),
        "timm-mobilenetv3": from_timm("mobilenetv3_small_050", "1x3x64x64", arguments={}),
        "timm-efficientnet": from_timm("tf_efficientnetv2_b0", "1x3x64x51", 0, arguments={}),
        "timm-convnext": from_timm("convnext_atto", "1x3x64x70", arguments=CONVNEXT),
        "convnext": transformer("ConvNextForImageClassification", "1x3x32x40", num_stages=2,
                                depths=[1, 2], hidden_sizes=[8, 16]),
        "siglip": siglip(),
        "siglip-images": transformer("SiglipVisionModel", "1x3x16x16", **ONE_LAYER),
        "siglip-classifier": transformer("SiglipForImageClassification", "1x3x16x16",
                                         vision_config=ONE_LAYER),
        "detr": detr("1x3x70x100", backbone="resnet18",
                     old_keys={"backbone": "resnet18", "use_timm_backbone": True}),
        "detr-dilated": detr("1x3x64x80", dilation=True, activation_function="gelu",
                             old_keys={"backbone": "resnet50", "use_timm_backbone": True}),
        "detr-own-names": detr("1x3x64x80", own_names=True, backbone_config=hf.TimmBackboneConfig(
            backbone="resnet18", output_stride=16)),
        "detr-without-timm": detr("1x3x24x40", backbone_config=hf.ResNetConfig(
            out_features=["stage2"], **RESNET)),
    }


def processor_case(folder, prepare):
    def tensors_for(*sizes):
        return {size: prepare(Image.fromarray(photo(size))) for size in sizes}

    tensors = tensors_for((203, 150), (97, 171))
    # An export has one shape, so it equals a processor that keeps proportions only for a square.
    if len({tensor.shape for tensor in tensors.values()}) > 1:
        tensors = tensors_for((150, 150))
    return {"files": {file.name: json.loads(file.read_text()) for file in folder.glob("*.json")},
            "photos": [{"size": size, "shape": list(tensor.shape),
                        "samples": [round(value, 4) for value in samples_of(tensor).tolist()]}
                       for size, tensor in tensors.items()]}


def loaded_processor(folder):
    processor = hf.AutoImageProcessor.from_pretrained(folder)
    return processor_case(
        folder, lambda image: processor(image, return_tensors="np")["pixel_values"])


def saved_processor(name, **settings):
    folder = Path(tempfile.mkdtemp())
    getattr(hf, name + "ImageProcessor")(**settings).save_pretrained(folder)
    return loaded_processor(folder)


def written_processor(model_type=None, **keys):
    """A file as older versions wrote it, or one that leaves its keys to the class."""
    folder = Path(tempfile.mkdtemp())
    (folder / "preprocessor_config.json").write_text(json.dumps(keys))
    if model_type:
        (folder / "config.json").write_text(json.dumps({"model_type": model_type}))
    return loaded_processor(folder)


def timm_processor(is_flat=False, **settings):
    folder = Path(tempfile.mkdtemp())
    save_for_hf(CREATE_MODEL("test_resnet", pretrained_cfg_overlay=settings), folder,
                safe_serialization=True)
    if is_flat:  # Optimum's exports and timm's old files have this form.
        edit(folder / "config.json",
             lambda config: config["pretrained_cfg"] | {"architecture": config["architecture"]})
    model = CREATE_MODEL(f"local-dir:{folder}")
    transform = timm.data.create_transform(**timm.data.resolve_model_data_config(model))
    return processor_case(folder, lambda image: transform(image)[None].numpy())


def processors():
    classes = ("Beit Bit Blip ChineseCLIP CLIP ConditionalDetr ConvNext DeformableDetr DeiT Detr "
               "DINOv3ViT DPT EfficientNet Levit MobileNetV1 MobileNetV2 OwlViT PoolFormer Pvt "
               "RTDetr Segformer Siglip ViT Yolos").split()
    square = {"height": 64, "width": 64}
    return {name: written_processor(image_processor_type=name + "ImageProcessor")
            for name in classes} | {
        "old DeiT": written_processor(feature_extractor_type="DeiTFeatureExtractor", size=73,
                                      crop_size=64),
        "old CLIP": written_processor(feature_extractor_type="CLIPFeatureExtractor", size=73,
                                      crop_size=64),
        "old ResNet": written_processor(feature_extractor_type="ConvNextFeatureExtractor", size=64),
        "old DETR": written_processor(feature_extractor_type="DetrFeatureExtractor", size=64,
                                      max_size=90),
        "old MobileViT": written_processor(feature_extractor_type="MobileViTFeatureExtractor",
                                           size=72, crop_size=64, do_flip_channels=True),
        "by model type": written_processor("dinov2", size=73, crop_size=64),
        "nulls": written_processor(image_processor_type="BitImageProcessorFast", size=square,
                                   crop_size=48, do_pad=None, do_center_crop=None),
        "DINOv2": saved_processor("Bit", size={"shortest_edge": 73}, crop_size=square),
        "ConvNeXt": saved_processor("ConvNext", size={"shortest_edge": 64}, crop_pct=0.95),
        "oblong": saved_processor("ViT", size={"height": 48, "width": 80}, resample=0),
        "only a crop": saved_processor("Bit", do_resize=False, crop_size=square),
        "offset": saved_processor("EfficientNet", size=square, rescale_offset=True,
                                  rescale_factor=1 / 127.5, include_top=False),
        "padded": saved_processor("RTDetr", size={"max_height": 64, "max_width": 64}, do_pad=True,
                                  pad_size=square),
        "timm": timm_processor(input_size=(3, 64, 64), crop_pct=0.9, test_input_size=(3, 80, 80),
                               test_crop_pct=1.0, interpolation="bicubic"),
        "timm flat": timm_processor(is_flat=True, input_size=(3, 64, 64), interpolation="lanczos"),
        "timm squash": timm_processor(input_size=(3, 64, 64), crop_pct=0.9, crop_mode="squash"),
        "timm oblong": timm_processor(input_size=(3, 48, 80), crop_pct=1.0, crop_mode="squash"),
        "timm border": timm_processor(input_size=(3, 64, 64), crop_pct=1.0, crop_mode="border"),
    }


@torch.no_grad()
def main():
    with tempfile.TemporaryDirectory() as tempfile.tempdir:
        for file, record in (PROCESSORS, processors), (RECORDED, models):
            lines = [f"{json.dumps(name)}:{json.dumps(case, separators=',:')}"
                     for name, case in record().items()]
            file.write_text("{\n" + ",\n".join(lines) + "\n}\n")


if __name__ == "__main__":
    main()
