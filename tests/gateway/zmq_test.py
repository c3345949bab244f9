"""Frigate's ZeroMQ detector, with a client that follows its protocol."""
import csv
import json
import os
import signal
import socket
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import numpy as np
import zmq
from PIL import Image

from installation import Installation, eventually, free_port
from status_test import problem_of, start_with_metrics

WHITE = np.full((1, 320, 320, 3), 255, np.uint8)
NOTHING = [[0] * 6] * 20
FOUND = [[0, 0.75, 0.375, 0.1875, 0.625, 0.3125],
         [1, 0.5, 0.375, 0.6875, 0.625, 0.8125]] + NOTHING[2:]
READY = {"model_available": True, "model_loaded": True}


class Frigate:
    """After a timeout, it connects again and repeats the model check, as Frigate does."""

    def __init__(self, site, port, model="det.onnx", timeout_ms=30000):
        self.site, self.port, self.model, self.timeout_ms = site, port, model, timeout_ms
        self.connect()

    def connect(self):
        self.socket = zmq.Context.instance().socket(zmq.REQ)
        self.site.callback(self.socket.close, linger=0)
        self.socket.connect(f"tcp://127.0.0.1:{self.port}")
        reply = self.exchange({"model_request": True, "model_name": self.model})
        assert json.loads(reply) == READY, reply

    def exchange(self, header, *frames, timeout_ms=30000):
        self.socket.send_multipart([json.dumps(header).encode(), *frames])
        if not self.socket.poll(timeout_ms):
            return None
        reply, = self.socket.recv_multipart()
        return reply

    def detect(self, tensor=WHITE):
        header = {"shape": tensor.shape, "dtype": tensor.dtype.name, "model_type": "ssd"}
        reply = self.exchange(header, tensor.tobytes(), timeout_ms=self.timeout_ms)
        if reply is None:
            self.socket.close(linger=0)
            return self.connect()
        return np.frombuffer(reply, np.float32).reshape(20, 6).tolist()


class ZeroMq(unittest.TestCase):
    def setUp(self):
        self.site, self.port = self.enterContext(Installation()), free_port()

    def start(self, **settings):
        return self.site.start(zmq_port=self.port, zmq_timeout_ms=10000, **settings)

    def counts(self):
        return self.site.json("get", "status").get("gateways", [{}])[0].get("zmq")

    def test_detections_and_bad_requests(self):
        site = self.start()
        eventually(lambda: "; if Frigate sees motion, restart it" in site.hyps("get", "status"))
        started = time.time()
        clients = [Frigate(site, self.port) for _ in range(4)]
        tensors = [WHITE, WHITE * 0, np.float32(WHITE).transpose(0, 3, 1, 2) / 255, WHITE * 0]
        with ThreadPoolExecutor() as pool:
            self.assertEqual(list(pool.map(Frigate.detect, clients, tensors)),
                             [FOUND, NOTHING, FOUND, NOTHING])

        frigate, header = clients[0], {"shape": WHITE.shape, "dtype": "uint8"}
        for text, *request in [("two frames", header), ("two frames", "text", b"x"),
                               ("has 0 bytes", header, b""),
                               ("the shape is", header | {"shape": [1]}, b"x"),
                               ("the dtype is", header | {"dtype": "int64"}, b"x")]:
            self.assertEqual(frigate.exchange(*request), bytes(480))
            self.assertIn(text, site.log("gateway").splitlines()[-1])
        upload = frigate.exchange({"model_data": True, "model_name": "new.onnx"},
                                  (site.home / "det.onnx").read_bytes())
        self.assertEqual(json.loads(upload), {"model_saved": False, "model_loaded": False})
        self.assertEqual([one["name"] for one in site.json("get", "models")["models"]], ["det"])
        self.assertEqual(frigate.detect(), FOUND)

        early = Frigate(site, self.port, "new.onnx", timeout_ms=2000)
        self.assertEqual(early.detect(), NOTHING)
        counts = eventually(lambda: (now := self.counts())["requests"] == 11 and now)
        last = counts.pop("last_request_unix_ms") / 1000
        self.assertEqual(counts, {"requests": 11, "late": 0, "failed": 6})
        self.assertTrue(started <= last <= time.time(), last)
        self.assertIn(time.strftime("6 failed; the last at %F %T\n", time.localtime(last)),
                      site.hyps("get", "status"))
        self.assertIn("names 'new.onnx', but the deployed detectors are [det]", problem_of(site))
        (site.home / "sofas.yaml").write_text("classes: [sofa]\n")
        site.hyps("deploy", "det.onnx", "--name", "new", "--preprocess", "sofas.yaml")
        sofa = FOUND[1:] + NOTHING[:1]
        eventually(lambda: early.detect() == sofa)

        # The new gateway does not know which model the client had named, and must not guess.
        site.processes["gateway"].terminate()
        self.assertEqual(site.processes["gateway"].wait(60), 0)
        site.restart("gateway")
        eventually(lambda: site.call("/v2/health/ready")[0] == 200)
        self.assertIsNone(early.detect())
        eventually(lambda: early.detect() == sofa)

    def test_a_killed_worker_causes_a_late_reply_and_no_more(self):
        site = self.site
        metrics = start_with_metrics(site, zmq_port=self.port, zmq_timeout_ms=1000)
        frigate = Frigate(site, self.port, timeout_ms=900)
        eventually(lambda: frigate.detect() == FOUND)
        for name in "w1", "w2":
            site.processes[name].send_signal(signal.SIGSTOP)
        self.assertIsNone(frigate.detect())
        site.kill("w1")
        eventually(lambda: "later than 1000 ms" in site.log("gateway"))
        site.processes["w2"].send_signal(signal.SIGCONT)
        eventually(lambda: {one["state"] for one in site.json("get", "partitions")["partitions"]
                            if one["worker"] == "w2"} == {"loaded"})
        frigate.timeout_ms = 30000
        self.assertEqual(frigate.detect(), FOUND)
        eventually(lambda: "later than 1000 ms" in problem_of(site))
        late = self.counts()["late"]
        self.assertGreater(late, 0)
        self.assertIn(f'hyps_zmq_late_replies_total{{gateway="gateway"}} {late}\n', metrics())

    def test_the_model_check_needs_no_cluster(self):
        self.site.service("gateway", http_port=0, zmq_port=self.port)
        self.assertEqual(Frigate(self.site, self.port).detect(), NOTHING)
        self.assertIn("the hub or its broker is offline", self.site.log("gateway"))

    def test_only_allowed_addresses_connect_and_a_taken_port_is_reported(self):
        site = self.site
        site.service("gateway", http_port=0, zmq_port=self.port, broker_username="gateway")
        self.assertEqual(site.processes["gateway"].wait(60), 2)
        self.assertIn("zmq_allow", site.log("gateway"))
        with socket.create_server(("127.0.0.1", self.port)):
            self.start(zmq_allow="127.0.0.1, 127.0.1.0/24")
            eventually(lambda: "change zmq_port" in problem_of(site))
        self.assertEqual(Frigate(site, self.port).detect(), FOUND)
        for source, is_allowed in ("127.0.1.7", True), ("127.0.0.2", False):
            with socket.create_connection(("127.0.0.1", self.port), 60, (source, 0)) as peer:
                self.assertEqual(bool(peer.recv(1)), is_allowed)
        eventually(lambda: "not in zmq_allow" in problem_of(site))

    def test_yolox_finds_the_reference_boxes(self):
        assets = Path(os.environ.get("HYPS_ASSETS", "/nonexistent"))
        if not (assets / "detectors").exists():
            self.skipTest("no HYPS_ASSETS/detectors")
        site = self.start(memory="256M")
        labels = assets / "detectors/coco.labels.txt"
        site.hyps("deploy", assets / "detectors/yolox_nano.onnx", "--labels", labels)
        frigate = Frigate(site, self.port, "yolox_nano.onnx")
        # The reference was computed with the photo in the corner of a grey square.
        square = Image.new("RGB", (768, 768), (114,) * 3)
        square.paste(Image.open(assets / "photos/darknet_dog.jpg"))
        rows = frigate.detect(np.asarray(square.resize((416, 416), Image.BILINEAR))[None])
        with (assets / "detectors/yolox_nano.boxes.tsv").open() as file:
            expected = [one for one in csv.DictReader(file, delimiter="\t")
                        if one["photo"] == "darknet_dog.jpg" and float(one["score"]) > 0.5]
        self.assertEqual(len(expected), 3)
        found = {labels.read_text().splitlines()[int(row[0])]: row for row in rows[:3]}
        for one in expected:
            _, score, *box = found[one["label"]]
            self.assertAlmostEqual(score, float(one["score"]), delta=0.02)
            # The gateway's JPEG moves the bicycle's left edge by 0.02, and the others by less.
            np.testing.assert_allclose(
                box, [float(one[key]) / 768 for key in ("y1", "x1", "y2", "x2")], atol=0.025)
