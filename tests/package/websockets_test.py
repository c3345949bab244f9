"""Tests the WebSocket proxy with a real Mosquitto, started as the package and the image start it.
MOSQUITTO selects the program."""
import contextlib
import http.client
import json
import os
import queue
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import paho.mqtt.client as mqtt

sys.path.append(str(Path(__file__).resolve().parents[1] / "gateway"))
from installation import BIN, ROOT, children_of, eventually, free_port, is_running  # noqa: E402

MOSQUITTO = os.environ.get("MOSQUITTO", "/usr/sbin/mosquitto")
OTHER_SITE = "https://other.example"
UPGRADE = {"Upgrade": "websocket", "Connection": "Upgrade", "Sec-WebSocket-Version": "13",
           "Sec-WebSocket-Key": "dGhlIHNhbXBsZSBub25jZQ==", "Sec-WebSocket-Protocol": "mqtt"}


class Client:
    """Subscribes to all topics if the broker accepts it."""

    def __init__(self, port, transport, login=None, session=None, tls=None):
        versions = getattr(mqtt, "CallbackAPIVersion", None)
        self.mqtt = mqtt.Client(*([versions.VERSION2] if versions else []), client_id=session,
                                clean_session=not session, transport=transport)
        self.messages, replies = queue.Queue(), queue.Queue()
        self.mqtt.on_connect = lambda _client, _data, _flags, code, *_: replies.put(code)
        self.mqtt.on_subscribe = lambda *_: replies.put(0)
        self.mqtt.on_message = lambda _client, _data, message: self.messages.put(message)
        if login:
            self.mqtt.username_pw_set(*login)
        if tls:
            self.mqtt.tls_set_context(tls)
        self.mqtt.connect("127.0.0.1", port)
        self.mqtt.loop_start()
        self.is_accepted = replies.get(timeout=60) == 0
        if self.is_accepted:
            self.mqtt.subscribe("#", 1)
            replies.get(timeout=60)

    def publish(self, *topics, payload="x", retain=False):
        for topic in topics:
            self.mqtt.publish(topic, payload, 1, retain).wait_for_publish()

    def received_until(self, last):
        return list(iter(lambda: self.messages.get(timeout=60).topic, last))

    def close(self):
        self.mqtt.disconnect()
        self.mqtt.loop_stop()


class Proxy(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="hyps-proxy")))
        self.ports = {"tcp": free_port(), "websockets": free_port()}
        self.file = self.folder / "mosquitto.conf"
        self.file.write_text(
            (ROOT / "deploy/mosquitto.conf").read_text()
            .replace("listener 1883", f"listener {self.ports['tcp']} 127.0.0.1")
            .replace("listener 8080", f"listener {self.ports['websockets']} 127.0.0.1")
            .replace("/usr/local/share/hyps/page", f"{ROOT}/page/www") + "user root\n")
        for name in "mosquitto.d", "run", "bin":
            (self.folder / name).mkdir()
        self.own = self.folder / "mosquitto.d/mine.conf"
        self.add_program("mosquitto", f'exec {MOSQUITTO} "$@"')
        self.environment = os.environ | {"PATH": f"{self.folder}/bin:{BIN}:{os.environ['PATH']}",
                                         "HYPS_SESSIONS_FOLDER": str(self.folder / "sessions"),
                                         "RUNTIME_DIRECTORY": str(self.folder / "run")}

    def add_program(self, name, script):
        (self.folder / "bin" / name).write_text(f"#!/bin/sh\n{script}\n")
        (self.folder / "bin" / name).chmod(0o755)

    def start(self, *command):
        with (self.folder / "log").open("w") as log:
            broker = self.enterContext(subprocess.Popen(
                [*(command or [ROOT / "deploy/package/broker"]), self.file], env=self.environment,
                stderr=log))
        self.addCleanup(broker.kill)
        eventually(lambda: self.connect("tcp"))
        return broker

    def connect(self, transport, **options):
        client = Client(self.ports[transport], transport, **options)
        self.addCleanup(client.close)
        return client

    def get(self, path, headers, address="127.0.0.1"):
        connection = http.client.HTTPConnection(address, self.ports["websockets"], timeout=60)
        with contextlib.closing(connection):
            connection.request("GET", path, headers=headers)
            reply = connection.getresponse()
            return reply.status, reply.read()

    def upgrade(self, origin=None, path="/", host="hub.local:8080", agent="Mozilla/5.0"):
        headers = {"Host": host, "Origin": origin, "User-Agent": agent}
        return self.get(path, UPGRADE | {key: text for key, text in headers.items() if text})[0]

    def test_a_persistent_session_gets_the_results_that_it_missed(self):
        self.start()
        for transport in "tcp", "websockets":
            self.connect(transport, session=transport).close()
            self.connect("tcp").publish(*["hyps/shapes/output"] * 10, "last")
            missed = self.connect(transport, session=transport).received_until("last")
            self.assertEqual(missed, ["hyps/shapes/output"] * 10)

    def test_programs_publish_and_receive_every_topic_and_size(self):
        self.start()
        hub, program = self.connect("tcp"), self.connect("websockets")
        topics = ["homeassistant/status", "homeassistant/light/hall/set", "my/own/topic",
                  "hyps/query", "hyps/c/a/out", "hyps/c/a/in"]
        program.publish(*topics, "last")
        for client in hub, program:
            self.assertEqual(client.received_until("last"), topics)
        for payload in os.urandom(200), os.urandom(300_000):
            program.publish("hyps/shapes/input", payload=payload)
            for client in hub, program:
                self.assertEqual(client.messages.get(timeout=60).payload, payload)

    def test_a_program_with_unread_messages_can_publish(self):
        self.start()
        hub, program = self.connect("tcp"), self.connect("websockets")
        program.mqtt.loop_stop()
        hub.publish(*["images"] * 40, payload=bytes(250_000))
        program.mqtt.publish("last")
        self.assertEqual(hub.received_until("last"), ["images"] * 40)

    def test_only_programs_and_trusted_pages_connect(self):
        (self.folder / "gateway.yaml").write_text(
            f'dashboard_origins: # {OTHER_SITE}\n- https://a.example\n- "http://b.example:1"\n'
            f"detector: {OTHER_SITE}\n")
        self.start()
        for origin in None, "http://hub.local:8080", "https://a.example", "http://b.example:1":
            self.assertEqual(self.upgrade(origin), 101, origin)
        for origin in OTHER_SITE, "null", "http://hub.local:3000":
            self.assertEqual(self.upgrade(origin), 403, origin)
        self.assertEqual(self.upgrade("http://own.example:8080", host="own.example:8080"), 403)
        self.assertEqual(self.upgrade("https://a.box:8080", host="a.box:8080", agent=None), 101)
        self.assertEqual(self.upgrade(OTHER_SITE, agent=None), 101)
        self.assertEqual(self.upgrade(OTHER_SITE, agent="kiosk"), 403)
        for origin in "file://", "ws://hub.local:8080", "http://hub.local", "http://localhost/":
            self.assertEqual(self.upgrade(origin, agent="arduino-WebSocket-Client"), 101, origin)
            self.assertEqual(self.upgrade(origin), 403, origin)
        self.assertNotIn("websockets", (self.folder / "run/proxied.conf").read_text())

    def test_the_dashboard_of_another_control_node_connects_with_the_clusters_id(self):
        self.start()
        hub = self.connect("tcp")
        for cluster in "", "f00d":
            announcement = json.dumps({"cluster": cluster, "node": "c1"}, separators=(",", ":"))
            hub.publish("hyps/hub/control", payload=announcement, retain=True)
            for guess in "", "f", "c1", "f00d", '","node":"c1':
                self.assertEqual(self.upgrade("http://c2.local:32168", "/?cluster=" + guess),
                                 101 if guess == cluster == "f00d" else 403, guess)

    def test_it_serves_only_the_dashboards_files(self):
        self.start()
        self.assertIn(b"<title>hyps</title>", self.get("/", {})[1])
        self.assertEqual(self.get("/page.js", {}), (200, (ROOT / "page/www/page.js").read_bytes()))
        for path in "/../README.md", "/missing.js":
            self.assertEqual(self.get(path, {})[0], 404, path)

    def test_a_reload_applies_passwords_which_then_keep_other_sites_out(self):
        broker = self.start()
        passwords = self.folder / "passwords"
        subprocess.run(["mosquitto_passwd", "-c", "-b", passwords, "a", "secret"], check=True)
        self.own.write_text(f"allow_anonymous false\r\npassword_file {passwords}")
        subprocess.run([ROOT / "deploy/package/broker", "--assemble", self.file], check=True,
                       env=self.environment)
        broker.send_signal(signal.SIGHUP)
        eventually(lambda: not self.connect("tcp").is_accepted)
        for login, expected in (None, False), (("a", "wrong"), False), (("a", "secret"), True):
            self.assertEqual(self.connect("websockets", login=login).is_accepted, expected)
        self.assertEqual(self.upgrade(OTHER_SITE), 101)

    def test_the_proxy_outlives_its_own_failure_but_not_the_broker(self):
        broker = self.start()

        def processes():
            return set(subprocess.run(["pgrep", "-f", f"launch-broker.* {self.folder}/run"],
                                      capture_output=True, text=True).stdout.split())

        def supervisor():
            return eventually(lambda: [pid for pid in processes()
                                       if len(processes() & set(children_of(pid))) == 2])[0]

        for victim in (lambda: children_of(supervisor())[0], lambda: children_of(supervisor())[0],
                       supervisor, supervisor):
            os.kill(int(pid := victim()), signal.SIGKILL)
            eventually(lambda: not is_running(pid))
            supervisor()
            self.assertEqual(self.upgrade(), 101)
        broker.kill()
        eventually(lambda: not processes())
        self.start()
        self.assertEqual(self.upgrade(), 101)

    def test_the_broker_starts_although_the_port_is_taken(self):
        self.enterContext(socket.create_server(("127.0.0.1", self.ports["websockets"])))
        self.start()
        self.assertIn(f"port {self.ports['websockets']} are off", (self.folder / "log").read_text())

    def test_a_listener_keeps_its_address_or_has_all(self):
        broker = self.start()
        with self.assertRaises(ConnectionRefusedError):
            self.get("/", {}, "127.0.0.2")
        broker.kill()
        broker.wait()
        self.ports["websockets"] = free_port()
        self.own.write_text(
            f"listener {self.ports['websockets']}\nprotocol websockets\nbind_interface lo")
        # The package's script would confine this open broker.
        self.file.write_text(self.file.read_text() + self.own.read_text())
        self.add_program("launch", 'HYPS_LOOPBACK_ONLY=true exec hyps-gateway --launch-broker "$1" '
                                   f"{self.folder}/run mosquitto")
        self.start("launch")
        has_ipv6 = Path("/proc/net/if_inet6").exists() and Path("/proc/net/if_inet6").read_text()
        for address in ["127.0.0.2"] + ["::1"] * bool(has_ipv6):
            self.assertEqual(self.get("/", UPGRADE, address)[0], 101)

    def test_the_image_proxies_an_included_listener_with_tls(self):
        key, certificate = self.folder / "key", self.folder / "certificate"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=a",
                        "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out",
                        certificate], check=True, capture_output=True)
        self.ports["websockets"] = free_port()
        self.own.write_text(f"listener {self.ports['websockets']} 127.0.0.1\r\n"
                            f"protocol websockets\r\ncertfile {certificate}\r\nkeyfile {key}")
        self.file.write_text(f"{self.file.read_text()}include_dir {self.own.parent}\n")
        self.add_program("hostname", f"echo {self.folder.name}")
        copies = Path(f"/dev/shm/hyps-broker-{self.folder.name}")
        self.addCleanup(shutil.rmtree, copies)
        self.start(ROOT / "docker/mosquitto", "-c")
        tls = ssl.create_default_context(cafile=certificate)
        self.assertTrue(self.connect("websockets", tls=tls).is_accepted)
        self.assertNotRegex((copies / "proxied.conf").read_text(), "websockets|include_dir")
