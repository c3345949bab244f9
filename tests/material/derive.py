"""Adds converted models and reference results to the downloads in a folder. download.py runs it.

No result comes from hyps: the engines are ONNX Runtime and ONNX's reference implementation.
"""
import shutil
import subprocess
import sys
from pathlib import Path

import numpy as np
import onnx
import onnxruntime
from onnx import TensorProto, numpy_helper
from onnx.reference import ReferenceEvaluator
from PIL import Image

import keras_to_onnx

ROOT = Path(__file__).resolve().parents[2]
CLASSIFIED = ["darknet_dog.jpg", "skimage_chelsea.png", "skimage_coffee.png"]
DETECTED = [*CLASSIFIED, "skimage_astronaut.png", "tract_grace_hopper.jpg"]
onnxruntime.set_default_logger_severity(3)


def retyped(path, old, new):
    model = onnx.load(path)
    graph = model.graph
    for tensor in graph.initializer:
        if tensor.data_type == old:
            values = numpy_helper.to_array(tensor).astype(onnx.helper.tensor_dtype_to_np_dtype(new))
            tensor.CopyFrom(numpy_helper.from_array(values, tensor.name))
    for value in [*graph.input, *graph.output, *graph.value_info]:
        if value.type.tensor_type.elem_type == old:
            value.type.tensor_type.elem_type = new
    return model


def convert_models(sources, models):
    onnx.save(retyped(sources / "squeezenet_fp16.onnx", TensorProto.FLOAT16, TensorProto.FLOAT),
              models / "squeezenet1.1.onnx")
    onnx.save(keras_to_onnx.from_tensorflow_js(sources / "tiny_darknet"),
              models / "tiny_darknet.onnx")
    onnx.save(keras_to_onnx.from_h5(sources / "resnet8.h5"), models / "resnet8_cifar10.onnx")


def photo(folder, name):
    return Image.open(folder / "photos" / name).convert("RGB")


def batch_of(pixels):
    return np.ascontiguousarray(np.atleast_3d(pixels).transpose(2, 0, 1)[None], np.float32)


def infer(model, batch):
    session = onnxruntime.InferenceSession(model, providers=["CPUExecutionProvider"])
    return session.run(None, {session.get_inputs()[0].name: batch})[0]


def write_table(path, rows):
    path.write_text("".join("\t".join(row) + "\n" for row in rows))


def centre_crop(image, short_side):
    width, height = (round(side * short_side / min(image.size)) for side in image.size)
    left, top = (width - 224) // 2, (height - 224) // 2
    scaled = image.resize((width, height), Image.BILINEAR)
    return np.float32(scaled.crop((left, top, left + 224, top + 224)))


def record_scores(folder):
    # The tests read the columns by position.
    rows = ["model image true_label preprocessing input_tensor top5_ids top5_labels top5_scores"
            .split()]
    for name in CLASSIFIED:
        image = photo(folder, name)
        for model, prefix, pixels in (
                ("squeezenet1.1", "sq", centre_crop(image, 256)[..., ::-1] - (104, 117, 123)),
                ("tiny_darknet", "td", centre_crop(image, 224) / 255)):
            tensor = f"photos/{prefix}_{Path(name).stem}.npy"
            np.save(folder / tensor, batch_of(pixels))
            scores = infer(folder / f"models/{model}.onnx", batch_of(pixels)).ravel()
            best = np.argsort(-scores)[:5]
            rows.append([model, f"photos/{name}", "", "", tensor, ",".join(map(str, best)), "",
                         ",".join(f"{score:.6f}" for score in scores[best])])
    write_table(folder / "reference.tsv", rows)


def record_outputs(folder, model, mode, side):
    """The inputs are the 100 cells of a grid over a photo; the outputs are computed in fp64."""
    sheet = photo(folder, CLASSIFIED[0]).convert(mode).resize((10 * side, 10 * side))
    starts = range(0, 10 * side, side)
    cells = [batch_of(sheet.crop((x, y, x + side, y + side))) for y in starts for x in starts]
    engine = ReferenceEvaluator(
        retyped(folder / f"models/{model}.onnx", TensorProto.FLOAT, TensorProto.DOUBLE))
    outputs = [engine.run(None, {engine.input_names[0]: np.float64(cell)})[0] for cell in cells]
    np.save(folder / f"models/{model}_ref_inputs.npy", np.concatenate(cells))
    np.save(folder / f"models/{model}_ref_outputs_f64.npy", np.concatenate(outputs))


def iou(a, b):
    shared = np.prod((np.minimum(a[2:], b[2:]) - np.maximum(a[:2], b[:2])).clip(0))
    return shared / (np.prod(a[2:] - a[:2]) + np.prod(b[2:] - b[:2]) - shared)


def detect(model, image):
    """Returns YOLOX's (class, score, corners) from a score of 0.3 on, best first."""
    ratio = 416 / max(image.size)
    square = Image.new("RGB", (416, 416), (114,) * 3)
    square.paste(image.resize([int(side * ratio) for side in image.size], Image.BILINEAR))
    rows = infer(model, batch_of(np.asarray(square)[..., ::-1]))[0]
    cells = np.array([(x, y, stride) for stride in (8, 16, 32)
                      for y, x in np.ndindex(416 // stride, 416 // stride)])
    centres, sizes = rows[:, :2] + cells[:, :2], np.exp(rows[:, 2:4])
    corners = np.hstack([centres - sizes / 2, centres + sizes / 2]) * cells[:, 2:] / ratio
    classes, scores = rows[:, 5:].argmax(1), rows[:, 4] * rows[:, 5:].max(1)
    kept = []
    for i in np.argsort(-scores)[:np.count_nonzero(scores >= 0.3)]:
        if all(classes[i] != classes[k] or iou(corners[i], corners[k]) <= 0.45 for k in kept):
            kept.append(i)
    return zip(classes[kept], scores[kept], corners[kept])


def record_boxes(folder):
    labels = shutil.copy(ROOT / "models/yolox-nano.labels.txt",
                         folder / "detectors/coco.labels.txt").read_text().splitlines()
    rows = ["photo label score x1 y1 x2 y2".split()]
    for name in DETECTED:
        for kind, score, box in detect(folder / "detectors/yolox_nano.onnx", photo(folder, name)):
            rows.append([name, labels[kind], f"{score:.4f}", *(f"{edge:.1f}" for edge in box)])
    write_table(folder / "detectors/yolox_nano.boxes.tsv", rows)


def encode_still_scene(folder):
    """Imitates a camera's substream: a noisy photo with a key frame every two seconds."""
    subprocess.run(["ffmpeg", "-nostdin", "-v", "error", "-y", "-i", "photos/darknet_dog.jpg",
                    "-vf", "scale=640:360,format=yuv420p,loop=-1:1,noise=alls=6:allf=t", "-r", "25",
                    "-t", "8", "-g", "50", "-b:v", "470k", "-preset", "veryfast",
                    "video/still-640x360.mp4"], cwd=folder, check=True)


def main(folder):
    convert_models(folder / "sources", folder / "models")
    record_scores(folder)
    record_outputs(folder, "mnist-8", "L", 28)
    record_outputs(folder, "resnet8_cifar10", "RGB", 32)
    record_boxes(folder)
    encode_still_scene(folder)


if __name__ == "__main__":
    main(Path(sys.argv[1]))
