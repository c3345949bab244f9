"""The routes through which the dashboard changes the cluster. tests/page has the browser tests."""
import json
import os
import signal
import socket
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor, as_completed
from pathlib import Path

from installation import ROOT, Installation, children_of, eventually, is_running, jpeg
from sources import start_webcam


class Dashboard(unittest.TestCase):
    def setUp(self):
        self.site = self.enterContext(Installation())
        self.scratch = self.site.home / "scratch"
        self.scratch.mkdir()
        self.site.environment["TMPDIR"] = str(self.scratch)
        self.login = {}

    def act(self, action, body=b"", headers=None):
        body = json.dumps(body).encode() if isinstance(body, dict) else body
        headers = {"Hyps-Login": json.dumps(self.login)} | (headers or {})
        status, reply = self.site.call("/dashboard/" + action, body, headers)
        return status, reply.get("output") or reply.get("error", "")

    def deploy(self, files, model="new.onnx", **options):
        upload = {"model": model, "files": {name: len(data) for name, data in files.items()},
                  **options}
        body = b"".join(files[name] for name in sorted(files))
        return self.act("deploy", body, {"Hyps-Upload": json.dumps(upload)})

    def begin_upload(self):
        raw = socket.create_connection(("127.0.0.1", self.site.http_port), 60)
        raw.sendall(b'POST /dashboard/deploy HTTP/1.1\r\nHyps-Login: {}\r\nContent-Length: 9\r\n'
                    b'Hyps-Upload: {"model": "a.onnx", "files": {"a.onnx": 9}}\r\n\r\nhalf')
        eventually(lambda: list(self.scratch.glob("*/*/a.onnx")))
        return self.enterContext(raw)

    def expect(self, status, text, reply):
        self.assertEqual(reply[0], status, reply)
        self.assertIn(text, reply[1])

    def test_only_the_dashboards_own_origin_is_trusted(self):
        self.site.start(dashboard_origins="https://Hyps.example.org")
        for host in "10.0.0.2:32168", "hub.local:32168", "hub", "localhost:1", "pi.home.arpa":
            self.expect(200, "", self.act("check", b"", {"Host": host, "Origin": "http://" + host}))
        self.expect(200, "", self.act("check", b"", {"Origin": "https://hyps.example.org"}))
        for origin, host in [("null", "hub"), ("http://hub:8080", "hub:32168"),
                             ("http://hub.local.example", "hub.local.example"),
                             ("http://10.0.0.2.example", "10.0.0.2.example"),
                             ("http://hyps.example.org", "hub")]:
            headers = {"Host": host, "Origin": origin, "User-Agent": "Mozilla/5.0"}
            self.expect(403, "dashboard_origins", self.act("drain", {"name": "w1"}, headers))
            self.assertEqual(self.site.call("/", None, headers | {"Upgrade": "websocket"})[0], 403)
        self.expect(400, "Hyps-Login", self.act("drain", {"name": "w1"}, {"Hyps-Login": ""}))
        self.assertFalse(self.site.json("get", "workers")["workers"][0]["draining"])

    def test_an_upload_refuses_images_until_it_names_its_preprocessing(self):
        site = self.site.start()
        files = {"new.onnx": (ROOT / "models/shapes.onnx").read_bytes()}
        self.expect(200, "preprocessing is unknown", self.deploy(files))
        status, reply = site.call("/v1/models/new/infer", jpeg())
        self.expect(400, "--preprocess", (status, reply["error"]))
        self.expect(400, "must name a kind", self.deploy(files, preprocess="../new.yaml"))
        self.expect(200, "publish images", self.deploy(files, preprocess="0-to-1"))
        self.assertEqual(site.call("/v1/models/new/infer", jpeg())[0], 200)

    def test_an_upload_replaces_another_model_only_by_name(self):
        site = self.site.start()
        self.expect(200, "new is ready",
                    self.deploy({"new.onnx": (site.home / "det.onnx").read_bytes()}, fast=True))
        other = {"new.onnx": (ROOT / "models/traffic.onnx").read_bytes()}
        self.expect(400, "To replace it, enter that name", self.deploy(other))
        self.expect(200, "new is ready", self.deploy(other, name="new"))
        self.assertNotIn("fast", site.hyps("export"))

    def test_fields_stay_values_and_the_cameras_password_stays_private(self):
        site = self.site.start()
        self.expect(404, "no action", self.act("remove", {"name": "det"}))
        self.expect(404, "'--help'", self.act("remove-camera", {"name": "--help"}))
        self.expect(404, "'list'", self.act("remove-camera", {"name": "list"}))
        for body in {}, {"name": 1}, {"name": "w1\0"}, b"[", {"name": "x" * 20000}:
            self.expect(400, "", self.act("drain", body))

        address = start_webcam(site).url.replace("://", "://me:hunter2@")
        camera = {"name": "door", "address": address, "display-name": "--on=$(x) y", "fps": ""}
        self.expect(200, "door is added", self.act("add-camera", camera))
        self.expect(400, "'dot'", self.act("edit-camera", {"name": "door", "line": "dot=0,0,0,0"}))
        self.expect(200, "", self.act("edit-camera", {"name": "door", "line": ["gate=0,0,1,1"]}))
        [stored] = site.json("camera", "list")
        self.assertEqual((stored["display_name"], stored["lines"]),
                         ("--on=$(x) y", {"gate": [[0, 0], [1, 1]]}))
        self.assertNotIn("hunter2", site.log("gateway"))

    def test_uploads_are_bounded_and_leave_nothing_behind(self):
        site = self.site.start(max_model_bytes="4M", max_request_bytes="1M", client_timeout_ms=2000)
        files = {"new.onnx": (site.home / "det.onnx").read_bytes(), "new.labels.txt": b"a\nb\nc\n"}
        self.expect(200, "new is ready", self.deploy(files | {"extra": bytes(3 << 20)}))
        self.expect(400, "max_model_bytes", self.deploy(files | {"extra": bytes(4 << 20)}))
        self.expect(400, "new.labels.txt", self.deploy(files | {"new.labels.txt": b"a\n"}))
        self.expect(400, "send the model", self.deploy(files, model="yolox-nano"))
        for name in "../up", "/up", "..", "":
            self.expect(400, "plain file name", self.deploy(files | {name: b"x"}))
        for size in 1e300, 0.5, -1:
            upload = json.dumps({"model": "a", "files": {"a": size}})
            self.expect(400, "number of bytes", self.act("deploy", b"", {"Hyps-Upload": upload}))

        def refusal_beside_a_stalled_upload():
            stalled = self.begin_upload()
            reply = self.deploy(files)
            self.assertIn(b" 408 ", stalled.recv(100))
            return reply[0] != 200 and reply  # On a slow machine, the first one times out earlier.

        self.expect(429, "another model", eventually(refusal_beside_a_stalled_upload))
        self.assertEqual(list(self.scratch.iterdir()), [])

        self.begin_upload()
        site.restart("gateway")
        eventually(lambda: self.deploy(files)[0] == 200)
        self.assertEqual(list(self.scratch.iterdir()), [])

    def test_an_uploaded_file_is_never_loaded_as_a_library(self):
        self.site.environment["LD_LIBRARY_PATH"] = "/nonexistent::."
        model = (self.site.start().home / "det.onnx").read_bytes()
        self.expect(200, "new is ready", self.deploy({"new.onnx": model, "libm.so.6": b"broken"}))

    def begin_command(self, pool):
        """Starts a deployment that waits for the manager, and returns its process."""
        os.kill(self.site.processes["manager"].pid, signal.SIGSTOP)
        pool.submit(self.deploy, {"new.onnx": (self.site.home / "det.onnx").read_bytes()})

        def commands():
            return [pid for pid in children_of(self.site.processes["gateway"].pid)
                    if "deploy" in Path(f"/proc/{pid}/cmdline").read_text()]
        return eventually(commands)[0]

    def test_actions_are_limited_and_end_with_the_gateway(self):
        site = self.site.start()
        gateway = site.processes["gateway"]
        with ThreadPoolExecutor(5) as pool:
            command = self.begin_command(pool)
            os.kill(site.processes["hub"].pid, signal.SIGSTOP)
            checks = [pool.submit(self.act, "check") for _ in range(4)]
            self.expect(429, "too many actions", next(as_completed(checks)).result())
            gateway.terminate()
            self.assertEqual(gateway.wait(30), 0)
        self.assertFalse(is_running(command))

    def test_the_gateways_own_password_is_never_used(self):
        site = self.site
        passwords = site.home / "passwords"
        passwords.write_text("all:secret\n")
        subprocess.run(["mosquitto_passwd", "-U", passwords], check=True)
        site.environment.update(HYPS_BROKER_USERNAME="all", HYPS_BROKER_PASSWORD="secret")
        site.start("allow_anonymous false\npassword_file passwords")
        with ThreadPoolExecutor(2) as pool:
            logins = {"Hyps-Login": "{}"}, {"Hyps-Login": '{"name": "all", "password": "hunter2"}'}
            replies = [pool.submit(self.act, "drain", {"name": "w1"}, one) for one in logins]
            for reply in replies:
                self.expect(503, "refuses this user name or password", reply.result())
        self.login = {"name": "all", "password": "secret"}
        self.expect(200, "w1 holds nothing", self.act("drain", {"name": "w1"}))
        self.assertRegex(site.log("gateway"), "dashboard.action.*drain.*all")
        with ThreadPoolExecutor(1) as pool:
            command = self.begin_command(pool)
            self.assertNotIn("secret", Path(f"/proc/{command}/cmdline").read_text())
            os.kill(int(command), signal.SIGKILL)
