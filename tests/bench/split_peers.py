"""Prints the ms that ONNX Runtime and OpenVINO take for DETR's file, in fp32 on one thread."""
import json
import sys
import timeit
from statistics import median

import numpy as np
import onnxruntime

sys.modules["openvino_telemetry"] = None  # Otherwise importing OpenVINO reports to its makers.
import openvino  # noqa: E402


def milliseconds(run):
    return 1000 * median(timeit.repeat(run, number=1, repeat=4)[1:])


image = np.random.default_rng(1).random((1, 3, 480, 864), np.float32)
options = onnxruntime.SessionOptions()
options.intra_op_num_threads = 1
for name, size in zip(("batch_size", "num_channels", "height", "width"), image.shape):
    options.add_free_dimension_override_by_name(name, size)
session = onnxruntime.InferenceSession(sys.argv[1], options)
model = openvino.Core().read_model(sys.argv[1])
model.reshape(image.shape)
compiled = openvino.compile_model(model, "CPU", {"INFERENCE_NUM_THREADS": 1,
                                                 "INFERENCE_PRECISION_HINT": "f32"})
print(json.dumps({"onnxruntime": milliseconds(lambda: session.run(None, {"pixel_values": image})),
                  "openvino": milliseconds(lambda: compiled(image))}))
