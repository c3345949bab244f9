"""Converts the two Keras classifiers of the manifest to ONNX. It knows only their layers."""
import json

import h5py
import numpy as np
from onnx import TensorProto, helper, numpy_helper


def from_tensorflow_js(folder):
    model = json.loads((folder / "model.json").read_text())
    weights = {}
    for group in model["weightsManifest"]:
        values = np.concatenate([np.fromfile(folder / path, "<f4") for path in group["paths"]])
        for entry in group["weights"]:
            own, values = np.split(values, [np.prod(entry["shape"])])
            weights[entry["name"]] = own.reshape(entry["shape"])
    return convert(model["modelTopology"]["model_config"], weights)


def from_h5(path):
    with h5py.File(path) as file:
        weights = {name.decode().removesuffix(":0"): layer[name][()]
                   for layer in file["model_weights"].values()
                   for name in layer.attrs["weight_names"]}
        return convert(json.loads(file.attrs["model_config"]), weights)


def convert(config, weights):
    """The result takes NCHW and ends with a softmax, whether or not the original does."""
    first, *layers = config["config"]["layers"]
    nodes, constants = [], []
    sides = {first["name"]: first["config"]["batch_input_shape"][1]}  # All maps are square.

    def add(operator, inputs, output, **attributes):
        nodes.append(helper.make_node(operator, inputs, [output], f"{operator}_{len(nodes) + 1}",
                                      **attributes))

    def parameters(layer, *kinds):
        names = [f"{layer}/{kind}" for kind in kinds if f"{layer}/{kind}" in weights]
        for name in names:
            value = weights[name]
            constants.append(numpy_helper.from_array(
                value.transpose(3, 2, 0, 1) if value.ndim == 4 else value, name))
        return names

    for layer in layers:
        name, settings = layer["name"], layer["config"]
        inputs = [source[0] for source in layer["inbound_nodes"][0]]
        strides = settings.get("strides", [1, 1])
        sides[name] = sides[inputs[0]] // strides[0]
        match layer["class_name"]:
            case "Conv2D":  # Keras puts the odd row and column of padding at the end.
                kernel = settings["kernel_size"]
                pad = max(0, (sides[name] - 1) * strides[0] + kernel[0] - sides[inputs[0]])
                add("Conv", inputs + parameters(name, "kernel", "bias"), name, strides=strides,
                    kernel_shape=kernel, pads=[pad // 2] * 2 + [pad - pad // 2] * 2)
            case "BatchNormalization":
                inputs += parameters(name, "gamma", "beta", "moving_mean", "moving_variance")
                add("BatchNormalization", inputs, name, epsilon=settings["epsilon"])
            case "MaxPooling2D" | "AveragePooling2D" as kind:
                add(kind.removesuffix("ing2D"), inputs, name, strides=strides,
                    kernel_shape=settings["pool_size"])
            case "GlobalAveragePooling2D":
                add("GlobalAveragePool", inputs, name + "/map")
                add("Flatten", [name + "/map"], name)
            case "Dense":
                add("Gemm", inputs + parameters(name, "kernel", "bias"), name)
            case "LeakyReLU":
                add("LeakyRelu", inputs, name, alpha=settings["alpha"])
            case "Activation" if settings["activation"] == "relu":
                add("Relu", inputs, name)
            case "Add" | "Flatten" as kind:
                add(kind, inputs, name)
            case kind:
                raise ValueError(f"cannot convert the {kind} layer {name}")
    add("Softmax", [name], "scores", axis=1)
    side, classes = sides[first["name"]], constants[-1].dims[0]
    graph = helper.make_graph(
        nodes, "classifier",
        [helper.make_tensor_value_info(first["name"], TensorProto.FLOAT, [1, 3, side, side])],
        [helper.make_tensor_value_info("scores", TensorProto.FLOAT, [1, classes])], constants)
    # Before opset 14, ONNX's reference implementation mixes in the batch's own statistics.
    return helper.make_model(graph, ir_version=7, opset_imports=[helper.make_opsetid("", 14)])
