"""Inference servers for the detector of save_detector(), which can be made to misbehave."""
import http.server
import json
import threading
import time

import numpy as np
import zmq

from installation import free_port
from sources import serve

ROWS = [[0, 0.7, 24 / 64, 12 / 64, 40 / 64, 20 / 64], [1, 0.5, 24 / 64, 44 / 64, 40 / 64, 52 / 64]]


class FrigateServer:
    """Takes uint8 NHWC, and answers anything else with zeros. `mode` names its fault."""

    def __init__(self, site, mode=None):
        self.port, self.mode, self.thread = free_port(), mode, None
        self.url = f"zmq://127.0.0.1:{self.port}"
        site.callback(self.stop)
        self.start()

    def start(self):
        self.stopping = threading.Event()
        context = zmq.Context()
        socket = context.socket(zmq.ROUTER)
        socket.bind(f"tcp://127.0.0.1:{self.port}")
        self.thread = threading.Thread(target=self.run, args=(context, socket))
        self.thread.start()

    def stop(self):
        self.stopping.set()
        self.thread.join()

    def run(self, context, socket):
        while not self.stopping.is_set():
            if socket.poll(20):
                peer, empty, header, *tensor = socket.recv_multipart()
                if self.mode != "hang":
                    socket.send_multipart([peer, empty, *self.reply(json.loads(header), tensor)])
        context.destroy(linger=0)

    def reply(self, header, tensor):
        if "model_request" in header:
            return [b'{"model_available": true, "model_loaded": true}']
        time.sleep(0.3 * (self.mode == "slow"))
        rows = np.zeros((20, 6), np.float32)
        fits = header["dtype"] == "uint8" and header["shape"] == [1, 64, 64, 3]
        darkest = {"zeros": 255, "only white": 250}.get(self.mode, 127)
        if fits and np.frombuffer(tensor[0], np.uint8).mean() > darkest:
            rows[:2] = ROWS
            rows[:2, 0] += self.mode == "shifted"
            rows[:2, 2::2] += 0.3 * (self.mode == "other")
            if self.mode == "full":
                rows[2:] = [[2, 0.4, 0, i / 20, 0.1, (i + 1) / 20] for i in range(18)]
        if self.mode == "nan":
            rows[0, 3] = np.nan
        return [b"{}", {"short": rows[:5].tobytes(), "huge": bytes(1 << 20)}.get(
            self.mode, rows.tobytes())]


class KserveHandler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def send(self, status, head, binary=b""):
        text = json.dumps(head).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(text) + len(binary)))
        if binary:
            self.send_header("Inference-Header-Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text + binary)

    def do_GET(self):
        self.send(200 if self.path == "/v2/models/det" else 404,
                  {"inputs": [{"name": "pixels", "datatype": f"FP{self.server.bits}"}],
                   "outputs": [{"name": "renamed"}]})

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        length, mode = self.headers["Inference-Header-Content-Length"], self.server.mode
        if length and mode == "text":
            return self.send(422, {"error": "only JSON"})
        request, dtype = json.loads(body[:int(length or len(body))]), f"float{self.server.bits}"
        given, = request["inputs"]
        pixels = np.frombuffer(body[int(length):], dtype) if length else given["data"]
        if (given["name"], given["shape"]) != ("pixels", [1, 3, 64, 64]):
            return self.send(400, {"error": "wrong input"})
        boxes = np.zeros((1, 7, 21 if mode == "other" else 84), dtype)
        boxes[0, :, :2] = np.transpose([[16, 32, 8, 16, 0.75, 0, 0], [48, 32, 8, 16, 0, 0.5, 0]])
        boxes *= np.round(np.mean(pixels))
        time.sleep(self.server.delay)
        output = {"name": "renamed", "datatype": given["datatype"], "shape": boxes.shape}
        if "outputs" not in request:  # OpenVINO Model Server behaves like this.
            return self.send(200, {"outputs": [output | {"data": boxes.ravel().tolist()}]})
        self.send(200, {"outputs": [output | {"parameters": {"binary_data_size": boxes.nbytes}}]},
                  boxes.tobytes())

    def log_message(self, *_):
        pass


def start_kserve(site, mode=None):
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), KserveHandler)
    server.mode, server.delay, server.url = mode, 0, f"http://127.0.0.1:{server.server_port}"
    server.bits = 16 if mode == "half" else 32
    return serve(site, server)
