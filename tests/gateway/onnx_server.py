"""Serves a YOLO with ONNX Runtime, for accelerators.py.

kserve MODEL PORT         KServe's own model server
computed MODEL PORT 0     Frigate's protocol; after SIGUSR1, it returns zeros
recorded MODEL PORT MS    The same, but it remembers each frame's result, and replies after MS
quantise MODEL TO PHOTO…  Writes an int8 build
"""
import json
import signal
import sys
import time

import cv2
import numpy as np
import onnxruntime
import zmq

mode, path, *words = sys.argv[1:]
options = onnxruntime.SessionOptions()
options.intra_op_num_threads = 1
session = onnxruntime.InferenceSession(path, options)
INPUT, SIDE = session.get_inputs()[0].name, 416


def detect(pixels):
    """Takes uint8 NHWC, as most accelerators do."""
    found = session.run(None, {INPUT: np.float32(pixels.transpose(0, 3, 1, 2))})[0][0].T
    found = found[found[:, 4:].max(1) > 0.3]
    ids, scores = found[:, 4:].argmax(1), found[:, 4:].max(1)
    boxes = np.hstack([found[:, :2] - found[:, 2:4] / 2, found[:, 2:4]])
    rows = np.zeros((20, 6), np.float32)
    for row, i in zip(rows, cv2.dnn.NMSBoxesBatched(boxes, scores, ids, 0.3, 0.45)):
        x, y, width, height = boxes[i] / SIDE
        row[:] = ids[i], scores[i], y, x, y + height, x + width
    return rows.tobytes()


def serve_frigate(port, ms):
    socket, records, is_broken = zmq.Context().socket(zmq.REP), [], []
    socket.bind(f"tcp://127.0.0.1:{port}")
    signal.signal(signal.SIGUSR1, lambda *_: is_broken.append(True))
    while True:
        header, *tensor = socket.recv_multipart(copy=False)
        header, due, rows = json.loads(header.bytes), time.monotonic() + ms / 1000, bytes(480)
        if "model_request" in header:
            rows = b'{"model_available": true, "model_loaded": true}'
        elif header["dtype"] == "uint8" and header["shape"][3] == 3 and not is_broken:
            pixels = np.frombuffer(tensor[0], np.uint8).reshape(header["shape"])
            key = np.int16(pixels[0, ::16, ::16])
            rows = next((rows for seen, rows in records if np.abs(seen - key).mean() < 0.5), None)
            rows = rows or records.append((key, detect(pixels))) or records[-1][1]
            del records[:-64 if mode == "recorded" else None]
        time.sleep(max(0, due - time.monotonic()))
        socket.send(rows)


def serve_kserve(port):
    import kserve

    class Model(kserve.Model):
        def predict(self, request, headers=None, response_headers=None):
            output, = session.run(None, {INPUT: request.inputs[0].as_numpy()})
            tensor = kserve.InferOutput("output0", list(output.shape), "FP32")
            tensor.set_data_from_numpy(output, binary_data=request.use_binary_outputs)
            return kserve.InferResponse("1", self.name, [tensor],
                                        use_binary_outputs=request.use_binary_outputs)

    model = Model(path.removesuffix(".onnx"))
    model.ready = True
    kserve.ModelServer(http_port=port, enable_grpc=False).start([model])


def quantise(target, *photos):
    """The first and last layers and the depthwise convolutions stay in float."""
    import onnx
    from onnxruntime import quantization

    class Photos(quantization.CalibrationDataReader):
        files = iter(photos)

        def get_next(self):
            if file := next(self.files, None):
                return {INPUT: cv2.dnn.blobFromImage(cv2.imread(file), size=(SIDE, SIDE))}

    model = onnx.version_converter.convert_version(onnx.load(path), 13)
    convolutions = [node.name for node in model.graph.node if node.op_type == "Conv" and all(
        attribute.name != "group" or attribute.i == 1 for attribute in node.attribute)]
    quantization.quantize_static(model, target, Photos(), per_channel=True,
                                 nodes_to_quantize=convolutions[8:-9],
                                 activation_type=quantization.QuantType.QUInt8)


if mode == "quantise":
    quantise(*words)
elif mode == "kserve":
    sys.argv[1:] = []
    serve_kserve(int(words[0]))
else:
    serve_frigate(*map(int, words))
