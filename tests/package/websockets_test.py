"""Tests deploy/package/guard-websockets with a real Mosquitto. MOSQUITTO selects the program."""
import contextlib
import os
import queue
import shlex
import signal
import socket
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import paho.mqtt.client as mqtt
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties

sys.path.append(str(Path(__file__).resolve().parents[1] / "gateway"))
from installation import ROOT, eventually, free_port  # noqa: E402

MOSQUITTO = shlex.split(os.environ.get("MOSQUITTO", "/usr/sbin/mosquitto"))
ALLOWED = ["hyps/query", "hyps/shapes/input", "hyps/shapes/input/door", "hyps/shapes/input/out"]
PRIVATE = ["hyps/c/a/out", "hyps/c/a/b/out", "hyps/c/a/in", "hyps/c/a/b/in", "hyps/w/w1/in"]
FORBIDDEN = PRIVATE + [
    "hyps/hub/control", "hyps/status", "hyps/camera/door/events", "homeassistant/status",
    "hyps/c/input/out", "hyps/c/input/b/out", "hyps/w/input/out", "hyps/m/input/out",
    "hyps/v/input/out", "hyps/hub/input/status", "hyps/gateway/input/beat"]


class Client:
    """Subscribes to all topics if the broker accepts it."""

    def __init__(self, port, transport, login, will, will_delay):
        versions = getattr(mqtt, "CallbackAPIVersion", None)
        self.mqtt = mqtt.Client(*([versions.VERSION2] if versions else []),
                                protocol=mqtt.MQTTv5, transport=transport)
        self.topics, replies = queue.Queue(), queue.Queue()
        self.mqtt.on_connect = lambda _client, _data, _flags, code, *_: replies.put(code)
        self.mqtt.on_subscribe = lambda *_: replies.put(0)
        self.mqtt.on_message = lambda _client, _data, message: self.topics.put(message.topic)
        if login:
            self.mqtt.username_pw_set(*login)
        session, delay = Properties(PacketTypes.CONNECT), Properties(PacketTypes.WILLMESSAGE)
        session.SessionExpiryInterval = delay.WillDelayInterval = will_delay
        if will:
            self.mqtt.will_set(will, "x", properties=delay)
        self.mqtt.connect("127.0.0.1", port, properties=session)
        self.mqtt.loop_start()
        self.is_accepted = replies.get(timeout=30) == 0
        if self.is_accepted:
            self.mqtt.subscribe("#")
            replies.get(timeout=30)

    def publish(self, *topics):
        for topic in topics:
            self.mqtt.publish(topic, "x", qos=1).wait_for_publish()

    def received_until(self, last):
        return list(iter(lambda: self.topics.get(timeout=30), last))

    def close(self):
        with contextlib.suppress(OSError):  # It has vanished.
            self.mqtt.disconnect()
        self.mqtt.loop_stop()

    def vanish(self):
        self.mqtt.loop_stop()
        self.mqtt.socket().close()


class Guard(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="hyps-guard")))
        self.ports = {"tcp": free_port(), "websockets": free_port()}
        self.file = self.folder / "mosquitto.conf"
        self.file.write_text(
            (ROOT / "deploy/mosquitto.conf").read_text().partition("http_dir")[0]
            .replace("listener 1883", f"listener {self.ports['tcp']} 127.0.0.1")
            .replace("listener 8080", f"listener {self.ports['websockets']} 127.0.0.1")
            + f"socket_domain ipv4\nuser root\ninclude_dir {self.folder}/own\n")
        (self.folder / "own").mkdir()
        self.own = self.folder / "own/mine.conf"
        self.guard = [ROOT / "deploy/package/guard-websockets", self.file, self.folder / "run"]

    def start(self, command, port):
        broker = self.enterContext(subprocess.Popen(command))
        self.addCleanup(broker.kill)
        eventually(lambda: socket.create_connection(("127.0.0.1", port)).close() is None)
        return broker

    def start_guarded(self):
        return self.start(self.guard + MOSQUITTO, self.ports["websockets"])

    def connect(self, transport, login=None, will=None, will_delay=0):
        client = Client(self.ports[transport], transport, login, will, will_delay)
        self.addCleanup(client.close)
        return client

    def write_passwords(self, allow_anonymous):
        subprocess.run(["mosquitto_passwd", "-c", "-b", self.folder / "passwords", "a", "secret"],
                       check=True)
        self.own.write_text(
            f"allow_anonymous {allow_anonymous}\r\npassword_file {self.folder}/passwords")

    def test_websockets_carry_only_images_and_queries_into_an_open_cluster(self):
        self.start_guarded()
        hub = self.connect("tcp")
        for login in None, ("hub", "invented"):
            self.connect("websockets", login).publish(*FORBIDDEN, *ALLOWED, "hyps/last/input")
            self.assertEqual(hub.received_until("hyps/last/input"), ALLOWED)

    def test_websockets_receive_everything_but_the_services_messages(self):
        self.start_guarded()
        page, hub = self.connect("websockets"), self.connect("tcp")
        public = ["hyps/status", "hyps/shapes/output", "hyps/c/page/1/reply", "answers/a"]
        hub.publish(*PRIVATE, *public, "last")
        self.assertEqual(hub.received_until("last"), PRIVATE + public)
        self.assertEqual(page.received_until("last"), public)

    def test_a_last_will_is_no_way_around_the_guard(self):
        self.start_guarded()
        hub = self.connect("tcp")
        for delay in 0, 1:
            self.connect("websockets", will="hyps/c/a/b/out", will_delay=delay).vanish()
        self.connect("tcp", will="hyps/worker/w1/status").vanish()
        self.assertEqual(hub.received_until("hyps/worker/w1/status"), [])
        with self.assertRaises(queue.Empty):
            hub.topics.get(timeout=2.5)

    def test_a_bridge_works_and_its_retained_messages_are_kept(self):
        self.ports["home"] = free_port()
        self.start(MOSQUITTO + ["-p", str(self.ports["home"])], self.ports["home"])
        subprocess.check_call(
            ["mosquitto_pub", "-p", str(self.ports["home"]), "-t", "home", "-r", "-m", "x"])
        self.own.write_text(
            f"connection home\naddress 127.0.0.1:{self.ports['home']}\ntopic home in\n")
        self.start_guarded()
        for _ in range(2):
            self.assertEqual(self.connect("tcp").received_until("home"), [])

    def test_a_reload_applies_passwords_to_every_listener(self):
        broker = self.start_guarded()
        self.write_passwords("false")
        subprocess.run(self.guard + ["true"], check=True)
        broker.send_signal(signal.SIGHUP)
        eventually(lambda: not self.connect("tcp").is_accepted)
        for transport in "tcp", "websockets":
            for login, expected in (None, False), (("a", "wrong"), False), (("a", "secret"), True):
                self.assertEqual(self.connect(transport, login).is_accepted, expected)

    def test_optional_passwords_keep_the_guard(self):
        self.write_passwords("true")
        self.start_guarded()
        hub = self.connect("tcp", ("a", "secret"))
        self.assertFalse(self.connect("tcp", ("a", "wrong")).is_accepted)
        self.connect("websockets").publish("hyps/c/a/b/out", "hyps/query")
        self.assertEqual(hub.received_until("hyps/query"), [])

    def test_settings_with_their_own_rules_are_used_unchanged(self):
        def arguments():
            return subprocess.check_output(self.guard + ["echo"], text=True)
        for line in ("allow_anonymous false", "acl_file /acl", "plugin /a.so", "auth_plugin /a.so",
                     "per_listener_settings false", "port 1883"):
            self.own.write_text(line)
            self.assertEqual(arguments(), f"-c {self.file}\n", line)
        self.own.unlink()
        self.own.parent.rmdir()
        self.assertEqual(arguments(), f"-c {self.file}\n", "Mosquitto reports the missing folder")
