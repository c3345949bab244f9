import ast
import contextlib
import json
import os
import re
import select
import signal
import socket
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import numpy as np
from onnx import helper

from installation import NAMES, ROOT, Installation, eventually, jpeg, save_model
from secured import SecuredInstallation
from sources import start_webcam

INFER = "/v1/models/det/infer"
DETECT = "/v1/vision/detection"
LENGTH = "Inference-Header-Content-Length"


class Http(unittest.TestCase):
    def setUp(self):
        self.site = self.enterContext(Installation())

    def fails(self, status, text, *request):
        code, reply = self.site.call(*request)
        self.assertEqual(code, status, reply)
        self.assertIn(text, reply["error"])

    def open_socket(self, data):
        raw = self.enterContext(socket.create_connection(("127.0.0.1", self.site.http_port), 60))
        raw.sendall(data)
        return raw

    def admitted_connection(self):
        """Returns nothing while the gateway still counts connections that have been closed."""
        connection = self.enterContext(contextlib.closing(self.site.connect()))
        connection.request("GET", "/v2")
        reply = connection.getresponse()
        reply.read()
        return connection if reply.status == 200 else None

    def test_result_equals_that_of_mqtt_and_is_not_stored(self):
        site = self.site.start()
        published = site.subscribe("hyps/det/output")
        for options in [], ["-H", "Transfer-Encoding: chunked"], ["-H", "Expect: 100-continue"]:
            result = site.curl(INFER, "--data-binary", "@in.jpg", *options)
            self.assertEqual(result, published.next())
            self.assertEqual(result["detections"][0]["box"], [24, 48, 40, 80])
        site.restart("hub")
        self.assertEqual(site.json("get", "jobs")["jobs"], [])

    def test_deepstack(self):
        site = self.site.start()
        frigate = "-F", "api_key=", "-F", "image=@in.jpg;filename=image"
        person = {"label": "Person", "confidence": 0.75,
                  "x_min": 24, "y_min": 48, "x_max": 40, "y_max": 80}
        couch = person | {"label": "couch", "confidence": 0.5, "x_min": 88, "x_max": 104}
        site.hyps("deploy", ROOT / "models/shapes.onnx")
        for path in DETECT, "/v1/vision/custom/det", "/v1/vision/custom/ipcam-general":
            self.assertEqual(site.curl(path, *frigate)["predictions"], [person, couch])
        self.assertEqual(site.curl(DETECT, *frigate)["revision"],
                         site.json("describe", "model", "det")["revision"])
        for target in "/" + DETECT, "/v1//vision/detection/", DETECT[1:]:
            reply = site.curl("/", "--request-target", target, *frigate)
            self.assertEqual(reply.get("predictions"), [person, couch], (target, reply))
        self.assertTrue(site.curl("//v2//health/live")["live"])
        self.assertEqual(site.curl(DETECT, *frigate, "-F", "min_confidence=0.9")["predictions"], [])
        self.assertIn("0 to 1", site.curl(DETECT, *frigate, "-F", "min_confidence=nan")["error"])
        self.assertIn("not a detector", site.curl("/v1/vision/custom/shapes", *frigate)["error"])
        self.assertIn("no field 'image'", site.curl(DETECT, "-F", "a=b")["error"])
        site.hyps("deploy", "det.onnx", "--name", "other")
        eventually(lambda: site.call("/v1/vision/custom/list", "")[1]["models"] == ["det", "other"])
        self.assertEqual(site.curl(DETECT, *frigate)["moduleId"], "det")
        site.kill("gateway")
        site.service("gateway", http_port=site.http_port, detector="other")
        eventually(lambda: site.call("/v2/health/ready")[0] == 200)
        self.assertEqual(site.curl(DETECT, *frigate)["moduleId"], "other")

    def test_listing_detectors_asks_only_about_those_that_have_changed(self):
        site = self.site.start()
        site.hyps("deploy", "det.onnx", "--name", "other")

        def detectors():
            return site.call("/v1/vision/custom/list", "")[1]["models"]
        eventually(lambda: detectors() == ["det", "other"])
        requests = site.subscribe("hyps/c/+/out")
        time.sleep(1.2)  # The list and its entries expire after a second, on any machine.
        self.assertEqual(detectors(), ["det", "other"])
        # The gateway's queries arrive in order, so none is missing once this one is there.
        self.assertEqual(site.call("/v2/models/marker")[0], 404)
        eventually(lambda: b"marker" in b"".join(requests.messages.queue))
        sent = b"".join(requests.messages.queue)
        self.assertIn(b"models", sent)
        self.assertNotIn(b"other", sent)
        site.hyps("deploy", ROOT / "models/shapes.onnx", "--name", "other")
        eventually(lambda: detectors() == ["det"])

    def test_kserve(self):
        site = self.site.start()
        metadata = site.call("/v2/models/det/config")[1]["parameters"]["metadata"]["string_value"]
        self.assertEqual(ast.literal_eval(metadata)["names"], NAMES)
        save_model(site.home / "two.onnx",
                   [helper.make_node("Neg", ["a"], ["x"]), helper.make_node("Abs", ["b"], ["y"])],
                   [("a", 1, [1, 300000]), ("b", 7, [2, 1])],
                   [("x", 1, [1, 300000]), ("y", 7, [2, 1])])
        site.hyps("deploy", "two.onnx")
        a, b = site.call("/v2/models/two")[1]["inputs"]
        values = np.arange(300000, dtype=np.float32)

        def request(**changes):
            head = json.dumps({
                "id": "7", "inputs": [a | {"parameters": {"binary_data_size": values.nbytes}},
                                      b | {"data": [[-1], [2]]} | changes],
                "outputs": [{"name": "y"}, {"name": "x", "parameters": {"binary_data": True}}]})
            return ("/v2/models/two/versions/1/infer", head.encode() + values.tobytes(),
                    {LENGTH: len(head)})

        reply, body = site.fetch(*request())
        length = int(reply.headers[LENGTH])
        self.assertEqual(body[length:], (-values).tobytes())
        head = json.loads(body[:length])
        self.assertEqual((head["id"], head["outputs"][0]["data"]), ("7", [1, 2]))
        self.fails(400, "must be INT64 of shape [2, 1]", *request(shape=[2]))
        self.fails(400, "'c' is unknown", *request(name="c"))
        for data in [1], [1, 2.5], [1, 2 ** 63], [1, "2"], None:
            self.fails(400, "needs 2 values", *request(data=data))
        for text in "", "[]", '{"inputs": [7]}', "[" * 100000 + "]" * 100000:
            self.fails(400, "not a KServe", "/v2/models/two/infer", text)
        self.fails(400, "nested too deeply", "/v2/models/two/infer", "[" * 500000)
        self.fails(400, "too many values; send binary", "/v2/models/two/infer",
                   "[" + "0," * (7 << 20))
        self.fails(400, "not a KServe", "/v2/models/two/infer", "\n" * (14 << 20) + "x")
        self.fails(400, "is too long", *request(name='\\",' * (1 << 20)))
        status = Path(f"/proc/{site.processes['gateway'].pid}/status").read_text()
        if "ASAN_OPTIONS" not in site.environment:  # The sanitizer retains freed memory.
            self.assertLess(int(re.search(r"VmHWM:\s*(\d+)", status)[1]), 120_000)
        self.fails(400, LENGTH, "/v2/models/two/infer", "{}", {LENGTH: 3})

    def test_kserve_with_tiles(self):
        site = self.site.start()
        image = {"name": "x", "datatype": "FP32", "shape": [1, 3, 128, 128]}
        save_model(site.home / "tiled.onnx", [helper.make_node("Conv", ["x", "w"], ["y"], "conv")],
                   [("x", 1, image["shape"])], [("y", 1, [1, 1, 128, 128])],
                   {"w": np.ones((1, 3, 1, 1))})
        site.hyps("deploy", "tiled.onnx", "--tiles", "conv=2")
        self.assertEqual(site.call("/v2/models/tiled")[1]["inputs"], [image])
        body = json.dumps({"inputs": [image | {"data": list(range(128 * 128)) * 3}]})
        reply = site.call("/v2/models/tiled/infer", body)[1]
        self.assertEqual(reply["outputs"][0]["data"], list(range(0, 3 * 128 * 128, 3)))
        self.assertEqual(reply["parameters"]["revision"],
                         site.json("describe", "model", "tiled")["revision"])

    def test_kserve_with_tiles_of_int32(self):
        site = self.site.start()
        # The image is so large that the tiles read it themselves.
        image = {"name": "x", "datatype": "INT32", "shape": [1, 3, 640, 640]}
        save_model(site.home / "tiled.onnx",
                   [helper.make_node("Cast", ["x"], ["floats"], "cast", to=1),
                    helper.make_node("Conv", ["floats", "w"], ["y"], "conv")],
                   [("x", 6, image["shape"])], [("y", 1, [1, 1, 640, 640])],
                   {"w": np.ones((1, 3, 1, 1))})
        site.hyps("deploy", "tiled.onnx", "--tiles", "conv=2")
        self.assertEqual(site.call("/v2/models/tiled")[1]["inputs"], [image])

    def test_bad_requests_and_slow_clients(self):
        self.site.start(max_request_bytes="1M", client_timeout_ms=2000)
        self.fails(400, "empty", INFER, b"")
        self.fails(400, "image", INFER, b"text")
        self.fails(404, "no model is called", "/v1/models/none/infer", jpeg())
        self.fails(404, "there is no GET", "/../det.onnx")
        self.fails(400, "multipart", DETECT, jpeg())
        self.fails(413, "exceeds", INFER, bytes(3_000_000))
        self.fails(413, "exceeds", INFER, iter([bytes(600_000)] * 3))
        self.fails(400, "malformed", INFER, b"", {"X": "x" * 20000})
        self.assertIn(b" 400 ", self.open_socket(b"nonsense\r\n\r\n").recv(100))
        stalled = [self.open_socket(b"GET /"),
                   self.open_socket(b"POST %s HTTP/1.1\r\nContent-Length: 999\r\n\r\n"
                                    % INFER.encode())]
        trickle = self.open_socket(b"GET /")

        def is_cut_off():
            try:
                trickle.sendall(b"x")
            except ConnectionError:
                return True
            return False
        eventually(is_cut_off)
        for connection in stalled:
            self.assertIn(b" 408 ", connection.recv(100))

    def test_overload_and_deadline(self):
        site = self.site.start(max_requests=1, max_connections=8, deadline_ms=300,
                               client_timeout_ms=60000)
        upload = self.open_socket(b"POST %s HTTP/1.1\r\nContent-Length: 9\r\n"
                                  b"Expect: 100-continue\r\n\r\n" % INFER.encode())
        self.assertIn(b" 100 ", upload.recv(100))
        self.fails(429, "in progress", INFER, jpeg())
        idle = [upload] + [eventually(self.admitted_connection) for _ in range(7)]
        self.fails(503, "all 8 connections", "/v2")
        for connection in idle:
            connection.close()
        eventually(lambda: site.call(INFER, jpeg())[0] == 200)
        for name in "w1", "w2":
            site.processes[name].send_signal(signal.SIGSTOP)
        self.fails(503, "deadline of 300 ms", INFER, jpeg())
        eventually(lambda: "not available" in site.call(INFER, jpeg())[1]["error"])
        eventually(lambda: {job["state"] for job in site.json("get", "jobs")["jobs"]}
                   == {"done", "failed"})
        site.kill("hub")
        eventually(lambda: "offline" in site.call(INFER, jpeg())[1]["error"])

    def test_chunked_uploads_count_what_has_arrived(self):
        site = self.site.start(max_request_bytes="1M", client_timeout_ms=60000)
        head = b"POST %s HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n" % INFER.encode()
        uploads = [self.open_socket(head + b"1\r\nx\r\n") for _ in range(8)]
        self.assertEqual(site.call(INFER, iter([jpeg()]))[0], 200)
        for upload in uploads[:4]:
            with contextlib.suppress(ConnectionError):
                upload.sendall(b"e0000\r\n" + bytes(0xe0000))
        self.assertIn(b" 429 ", select.select(uploads[:4], [], [], 60)[0][0].recv(100))

    def test_unread_replies_count_against_the_limit(self):
        site = self.site.start(max_request_bytes="1M", client_timeout_ms=60000)
        save_model(site.home / "wide.onnx", [helper.make_node("Add", ["a", "w"], ["x"])],
                   [("a", 1, [1, 1])], [("x", 1, [1, 1_000_000])],
                   {"w": np.full((1, 1_000_000), 1 / 3)})
        site.hyps("deploy", "wide.onnx")
        value, = site.call("/v2/models/wide")[1]["inputs"]
        body = json.dumps({"inputs": [value | {"data": [0]}]}).encode()
        unread = self.open_socket(b"POST /v2/models/wide/infer HTTP/1.1\r\n"
                                  b"Content-Length: %d\r\n\r\n%s" % (len(body), body))
        self.assertIn(b" 200 ", unread.recv(100))
        self.fails(429, "in progress", INFER, jpeg())
        unread.close()
        eventually(lambda: site.call(INFER, jpeg())[0] == 200)

    def test_readiness_follows_a_frozen_hub(self):
        site = self.site.start()
        eventually(lambda: site.call("/v2/health/ready")[0] == 200)
        site.processes["hub"].send_signal(signal.SIGSTOP)
        os.waitpid(site.processes["hub"].pid, os.WUNTRACED)
        time.sleep(0.6)  # The last answer expires after half a second, on any machine.
        self.assertEqual(site.call("/v2/health/ready")[0], 503)
        site.processes["hub"].send_signal(signal.SIGCONT)
        eventually(lambda: site.call("/v2/health/ready")[0] == 200)

    def test_no_request_fails_when_workers_are_killed(self):
        site = self.site.start(deadline_ms=50000)
        statuses, is_done = [], False

        def client():
            while not is_done:
                statuses.append(site.call(INFER, jpeg())[0])

        with ThreadPoolExecutor(4) as pool:
            clients = [pool.submit(client) for _ in range(4)]
            try:
                for name in "w1", "w2":
                    eventually(lambda: site.json("get", "status")["workers_online"] == 2)
                    site.kill(name)
                    enough = len(statuses) + 100
                    eventually(lambda: len(statuses) > enough)
                    site.restart(name)
            finally:
                is_done = True
        self.assertEqual([one.exception() for one in clients], [None] * 4)
        self.assertEqual(set(statuses), {200})

    def test_a_request_survives_a_restart_of_the_hub(self):
        site = self.site.start(deadline_ms=50000)
        self.assertEqual(site.call(INFER, jpeg())[0], 200)
        sent = site.subscribe("hyps/c/+/out")
        site.processes["hub"].send_signal(signal.SIGSTOP)
        with ThreadPoolExecutor() as pool:
            reply = pool.submit(site.call, INFER, jpeg())
            eventually(lambda: b"JFIF" in sent.messages.get(timeout=60))
            site.restart("hub")
            self.assertEqual(reply.result()[0], 200)

    def test_secured_cluster(self):
        site = self.site = self.enterContext(SecuredInstallation("--passwords", "tls"))
        site.issue("al", "user")
        site.issue("guest", "guest")
        site.start()
        site.hyps("deploy", "det.onnx", "--name", "other")
        key = site.hyps("key", "add", "frigate", "--model", "det").strip()
        bearer = {"Authorization": "Bearer " + key}
        eventually(lambda: site.call(INFER, jpeg(), bearer)[0] == 200)
        self.fails(401, "hyps key add", INFER, jpeg())
        for path in "/v1/status/ping", "/v1/server/status/ping":
            self.assertTrue(site.call(path)[1]["success"])
        self.fails(401, "hyps key add", "/v2/models/det", None, {"X-API-Key": key[:-1]})
        self.fails(403, "may not use", "/v1/models/other/infer", jpeg(), bearer)
        self.fails(403, "may not use", "/v2/models/other", None, bearer)
        form = DETECT, "--cacert", "certs/ca.crt", "-F", "image=@in.jpg", "-F"
        self.assertEqual(site.curl(*form, "api_key=" + key)["moduleId"], "det")
        self.assertFalse(site.curl(*form, "api_key=")["success"])
        self.assertEqual(site.json("key", "list"), [{"name": "frigate", "models": ["det"]}])
        site.hyps("key", "remove", "frigate")
        eventually(lambda: site.call(INFER, jpeg(), bearer)[0] == 401)

        add = "camera", "add", "door", start_webcam(site).url, "--model", "det"
        site.hyps(*add)
        for name in "al", "guest", "w1":
            for words in add, ("export",), ("key", "add", "mine"):
                self.assertIn("may not", site.hyps(
                    *words, code=4, HYPS_BROKER_CERTIFICATE=f"certs/{name}/{name}.crt"))
        self.assertIn(b"page.js", site.fetch("/")[1])
        passwords = site.password("viewer", "--as", "guest"), "wrong"
        self.assertEqual([site.browser({"name": "viewer", "password": one}).is_connected
                          for one in passwords], [True, False])
