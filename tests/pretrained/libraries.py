"""Runs each model as its own library does by default, and caches the answers.

A classifier's answer has `probabilities`, and an encoder's an `embedding`. A detector's has
`detections` in the form of hyps's results, and the `shape` of the network's input.
"""
import hashlib
import json
from collections.abc import Callable
from importlib.metadata import version
from pathlib import Path
from typing import Any

from photos import ASSETS

Answer = dict[str, Any]
Pipeline = Callable[[Path], Answer]
PACKAGES = "transformers", "timm", "torch", "torchvision", "pillow"
MIN_SCORE = 0.3  # Boxes count from hyps's default on.


def timm_classifier(name: str) -> Pipeline:
    import timm
    from PIL import Image
    model = timm.create_model("hf_hub:" + name, pretrained=True).eval().requires_grad_(False)
    transform = timm.data.create_transform(**timm.data.resolve_model_data_config(model))

    def answer(path: Path) -> Answer:
        logits = model(transform(Image.open(path).convert("RGB"))[None])
        return {"probabilities": logits[0].softmax(-1).tolist()}
    return answer


def transformers_network(name: str, kind: str) -> Callable[[Path], Any]:
    import transformers
    from transformers.image_utils import load_image
    processor = transformers.AutoImageProcessor.from_pretrained(name)
    model = getattr(transformers, kind).from_pretrained(name).eval().requires_grad_(False)

    def run(path: Path) -> Any:
        image = load_image(str(path))
        inputs = processor(image, return_tensors="pt")
        outputs = model(**inputs)
        if "pred_boxes" not in outputs:
            return outputs
        boxes = processor.post_process_object_detection(outputs, MIN_SCORE, [image.size[::-1]])
        return boxes[0], inputs["pixel_values"].shape
    return run


def classifier(name: str) -> Pipeline:
    run = transformers_network(name, "AutoModelForImageClassification")
    return lambda path: {"probabilities": run(path).logits[0].softmax(-1).tolist()}


def encoder(name: str) -> Pipeline:
    run = transformers_network(name, "AutoModel")
    return lambda path: {"embedding": run(path).pooler_output[0].tolist()}


def image_half(name: str) -> Pipeline:
    run = transformers_network(name, "SiglipVisionModel")
    return lambda path: {"embedding": run(path).pooler_output[0].tolist()}


def detector(name: str) -> Pipeline:
    run = transformers_network(name, "AutoModelForObjectDetection")

    def answer(path: Path) -> Answer:
        found, shape = run(path)
        rows = zip(*(found[key].tolist() for key in ("labels", "scores", "boxes")))
        return {"detections": [dict(zip(("id", "score", "box"), row)) for row in rows],
                "shape": list(shape)}
    return answer


def yolox(name: str) -> Pipeline:
    """YOLOX is no package, so this follows its documented steps with OpenCV and ONNX Runtime."""
    import cv2
    import numpy as np
    import onnxruntime
    session = onnxruntime.InferenceSession(ASSETS / name)
    tensor = session.get_inputs()[0]
    side = tensor.shape[-1]
    cells = np.array([(x, y, stride) for stride in (8, 16, 32)
                      for y in range(side // stride) for x in range(side // stride)])

    def answer(path: Path) -> Answer:
        image = cv2.imread(str(path))
        scale = side / max(image.shape[:2])
        height, width = (int(length * scale) for length in image.shape[:2])
        padded = np.full((side, side, 3), 114, np.float32)
        padded[:height, :width] = cv2.resize(image, (width, height))
        rows = session.run(None, {tensor.name: padded.transpose(2, 0, 1)[None]})[0][0]
        sizes = np.exp(rows[:, 2:4]) * cells[:, 2:] / scale
        starts = (rows[:, :2] + cells[:, :2]) * cells[:, 2:] / scale - sizes / 2
        ids, scores = rows[:, 5:].argmax(1), rows[:, 4] * rows[:, 5:].max(1)
        kept = cv2.dnn.NMSBoxesBatched(np.hstack([starts, sizes]), scores, ids, MIN_SCORE, 0.45)
        return {"detections": [{"id": int(ids[i]), "score": float(scores[i]),
                                "box": [*starts[i], *(starts[i] + sizes[i])]} for i in kept],
                "shape": tensor.shape}
    return answer


def answers(load: Callable[[str], Pipeline], name: str, paths: list[Path],
            cache: Path) -> list[Answer]:
    """Loads the model only if the cache lacks an answer of these versions for one of the files."""
    folder = cache / "_".join(f"{package}-{version(package)}" for package in PACKAGES) / name
    folder.mkdir(parents=True, exist_ok=True)
    files = [folder / f"{hashlib.sha256(path.read_bytes()).hexdigest()}.json" for path in paths]
    pipeline = None
    for path, file in zip(paths, files):
        if not file.exists():
            pipeline = pipeline or load(name)
            partial = file.with_suffix(".partial")
            partial.write_text(json.dumps(pipeline(path)))
            partial.rename(file)
    return [json.loads(file.read_text()) for file in files]
