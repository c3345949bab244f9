"""Files that a reader has and the repository has not: tiny networks in place of his own."""

import shutil
from pathlib import Path
from typing import List

import numpy
from onnx import TensorProto, checker, helper, numpy_helper, save

SIDE = 64
BOXES = 84  # what YOLOv8 and later find on 64x64 pixels


def write_model(file: Path, nodes: List[object], weights: dict[str, numpy.ndarray], inputs: dict[str, List[object]], output: List[int]) -> None:
    graph = helper.make_graph(
        nodes, file.stem,
        [helper.make_tensor_value_info(name, TensorProto.FLOAT, shape) for name, shape in inputs.items()],
        [helper.make_tensor_value_info("output0", TensorProto.FLOAT, output)],
        [numpy_helper.from_array(array, name) for name, array in weights.items()])
    model = helper.make_model(graph, opset_imports=[helper.make_opsetid("", 13)])
    checker.check_model(model)
    save(model, str(file))


def write_detector(file: Path) -> None:
    """Finds the same dog in every picture."""
    found = numpy.zeros((6, BOXES), numpy.float32)  # centre, size, and a score for each of two classes
    found[:, 0] = 32, 32, 40, 40, 0, 0.83
    nodes = [
        helper.make_node("GlobalAveragePool", ["images"], ["mean"]),
        helper.make_node("Conv", ["mean", "weights", "found"], ["flat"]),
        helper.make_node("Reshape", ["flat", "shape"], ["output0"]),
    ]
    weights = {"weights": numpy.zeros((found.size, 3, 1, 1), numpy.float32), "found": found.ravel(),
               "shape": numpy.array([1, 6, BOXES])}
    write_model(file, nodes, weights, {"images": [1, 3, SIDE, SIDE]}, [1, 6, BOXES])
    file.with_suffix(".labels.txt").write_text("cat\ndog\n")


def write_two_inputs(file: Path) -> None:
    nodes = [
        helper.make_node("GlobalAveragePool", ["input_1"], ["mean"]),
        helper.make_node("Flatten", ["mean"], ["flat"]),
        helper.make_node("Concat", ["flat", "image_shape"], ["output0"], axis=1),
    ]
    write_model(file, nodes, {}, {"input_1": [1, 3, "height", "width"], "image_shape": [1, 2]}, [1, 5])


def write_constant(file: Path, shape: List[object], output: numpy.ndarray) -> None:
    nodes = [helper.make_node("ReduceMean", ["x"], ["mean"], keepdims=0),
             helper.make_node("Mul", ["mean", "zero"], ["nothing"]),
             helper.make_node("Add", ["nothing", "found"], ["output0"])]
    weights = {"zero": numpy.zeros(1, numpy.float32), "found": output.astype(numpy.float32)}
    write_model(file, nodes, weights, {"x": shape}, list(output.shape))


def write_plate_models(folder: Path) -> None:
    """The detector finds one plate in every image, and the reader reads AB."""
    plates = numpy.zeros((1, 3 * BOXES, 15))
    plates[0, 0] = 32, 32, 40, 12, 0.9, 12, 26, 52, 26, 52, 38, 12, 38, 0.9, 0
    write_constant(folder / "plates.onnx", [1, 3, SIDE, SIDE], plates)
    write_constant(folder / "reader.onnx", [1, 3, 32, "width"], numpy.eye(3)[None, [1, 0, 2, 0]])
    (folder / "reader.labels.txt").write_text("A\nB\n")
    shutil.copy(folder / "photo.jpg", folder / "cars.png")


def write(folder: Path) -> None:
    models = Path(__file__).resolve().parent.parent.parent / "models"
    shutil.copy(models / "images/star.jpg", folder / "photo.jpg")
    for suffix in (".onnx", ".yaml", ".labels.txt"):
        shutil.copy(models / f"shapes{suffix}", folder / f"your-model{suffix}")
    shutil.copy(models / "shapes.onnx", folder / "resnet-50.onnx")  # It calls the star a cat.
    (folder / "resnet-50.yaml").write_text((models / "shapes.yaml").read_text() + "probability: softmax\n")
    (folder / "resnet-50.labels.txt").write_text((models / "shapes.labels.txt").read_text().replace("star", "Egyptian cat"))
    write_detector(folder / "yolo11n.onnx")
    write_plate_models(folder)
    write_two_inputs(folder / "yolov3.onnx")
    numpy.save(folder / "shape.npy", numpy.array([[416, 416]], numpy.float32))
