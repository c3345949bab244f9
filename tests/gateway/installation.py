"""A cluster of real processes with gateways, and generated models for it."""
import contextlib
import http.client
import io
import json
import os
import queue
import random
import socket
import subprocess
import tempfile
import time
from pathlib import Path

import numpy as np
import onnx
import paho.mqtt.client as mqtt
from onnx import helper, numpy_helper
from PIL import Image

from children import start_child
from ports import free_port

ROOT = Path(__file__).resolve().parents[2]
BIN = Path(os.environ.get("HYPS_BIN", ROOT / "build/release/bin")).resolve()
NAMES = {0: "Person", 1: "sofa", 2: "it's \"odd\"\\"}


def eventually(probe, seconds=60):
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        with contextlib.suppress(ConnectionError):
            if found := probe():
                return found
        time.sleep(0.05)
    raise AssertionError(f"the condition did not hold within {seconds} s")


def jpeg(colour="white", size=(128, 128)):
    file = io.BytesIO()
    Image.new("RGB", size, colour).save(file, "JPEG")
    return file.getvalue()


def save_model(path, nodes, inputs, outputs, weights=None, **metadata):
    graph = helper.make_graph(
        nodes, "m", *([helper.make_tensor_value_info(*v) for v in vs] for vs in (inputs, outputs)),
        [numpy_helper.from_array(np.float32(v), k) for k, v in (weights or {}).items()])
    model = helper.make_model(graph, opset_imports=[helper.make_opsetid("", 13)])
    helper.set_model_props(model, {key: str(value) for key, value in metadata.items()})
    onnx.save(model, str(path))


def save_detector(path):
    """Finds a person on the left and a sofa on the right of a bright image."""
    boxes = np.zeros((1, 7, 84))
    boxes[0, :, :2] = np.transpose([[16, 32, 8, 16, 0.75, 0, 0], [48, 32, 8, 16, 0, 0.5, 0]])
    node = helper.make_node
    nodes = [node("ReduceMean", ["images"], ["mean"], axes=[1, 2, 3], keepdims=0),
             node("Round", ["mean"], ["gate"]), node("Mul", ["boxes", "gate"], ["output0"])]
    save_model(path, nodes, [("images", 1, [1, 3, 64, 64])], [("output0", 1, boxes.shape)],
               {"boxes": boxes}, task="detect", names=NAMES)


def children_of(pid):
    return subprocess.run(["pgrep", "-P", str(pid)], capture_output=True, text=True).stdout.split()


def is_running(pid):
    with contextlib.suppress(OSError):
        return "zombie" not in Path(f"/proc/{pid}/status").read_text()
    return False


class Installation(contextlib.ExitStack):
    def __init__(self, programs=BIN):
        super().__init__()
        self.programs = programs
        self.home = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="hyps-gateway")))
        self.port, self.http_port, self.websocket_port = free_port(), free_port(), free_port()
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(self.home),
                            "HYPS_BROKER": f"127.0.0.1:{self.port}"}
        self.environment |= {key: os.environ[key] for key in os.environ if "SAN_OPTIONS" in key}
        self.processes = {}
        self.tls = None

    def spawn(self, name, *command):
        with (self.home / f"{name}.log").open("a") as log:
            process = start_child(command, cwd=self.home, env=self.environment,
                                  stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.callback(process.wait)
        self.callback(process.kill)
        self.processes[name] = process
        return process

    def kill(self, name):
        self.processes[name].kill()
        self.processes[name].wait()

    def restart(self, name):
        self.kill(name)
        self.spawn(name, *self.processes[name].args)

    def log(self, name):
        return (self.home / f"{name}.log").read_text()

    def broker(self, name, port, more=""):
        (self.home / f"{name}.conf").write_text(
            f"user root\nset_tcp_nodelay true\nlistener {port} 127.0.0.1\n"
            + ("" if "allow_anonymous" in more else "allow_anonymous true\n") + more)
        self.spawn(name, "/usr/sbin/mosquitto", "-c", f"{name}.conf")
        eventually(lambda: socket.create_connection(("127.0.0.1", port)).close() is None)

    def service(self, kind, name=None, prefix=(), **settings):
        name = name or kind
        if self.tls:
            settings.update(broker_certificate=f"certs/{name}/{name}.crt",
                            broker_sealing="required")
        settings.update(id=name, broker_port=self.port)
        self.spawn(name, *prefix, self.programs / f"hyps-{kind}",
                   *(word for item in settings.items() for word in ("--set", "%s=%s" % item)))

    def start(self, broker="", hub=None, memory="64M", **gateway):
        self.broker("broker", self.port, f"{broker}\nlistener {self.websocket_port} 127.0.0.1\n"
                                         "protocol websockets\nsocket_domain ipv4\n")
        self.service("hub", metrics_port=0, **(hub or {}))
        self.service("manager")
        for name in "w1", "w2":
            self.service("worker", name, zone="safe", memory=memory, threads=1)
        self.service("gateway", http_port=self.http_port, websocket_port=self.websocket_port,
                     **gateway)
        save_detector(self.home / "det.onnx")
        try:
            self.hyps("deploy", "det.onnx")
            eventually(lambda: self.call("/v2/health/ready")[0] != 503)
        except AssertionError as error:
            for name, process in self.processes.items():
                error.add_note(f"{name}, exit code {process.poll()}:\n{self.log(name)[-2000:]}")
            raise
        return self

    def hyps(self, *words, code=0, **environment):
        """Returns standard output, followed by standard error if the command is to fail."""
        done = subprocess.run([self.programs / "hyps", *words], env=self.environment | environment,
                              cwd=self.home, capture_output=True, text=True, timeout=180)
        assert done.returncode == code, done
        return done.stdout + (done.stderr if code else "")

    def json(self, *words):
        return json.loads(self.hyps(*words, "-o", "json"))

    def connect(self):
        if self.tls:
            return http.client.HTTPSConnection("127.0.0.1", self.http_port, context=self.tls)
        return http.client.HTTPConnection("127.0.0.1", self.http_port, timeout=60)

    def fetch(self, path, body=None, headers=None):
        with contextlib.closing(self.connect()) as connection:
            connection.request("GET" if body is None else "POST", path, body, headers or {})
            reply = connection.getresponse()
            return reply, reply.read()

    def call(self, *arguments):
        reply, body = self.fetch(*arguments)
        return reply.status, json.loads(body)

    def curl(self, path, *options):
        (self.home / "in.jpg").write_bytes(jpeg())
        scheme = "https" if isinstance(self.connect(), http.client.HTTPSConnection) else "http"
        url = f"{scheme}://127.0.0.1:{self.http_port}"
        return json.loads(subprocess.check_output(["curl", "-sS", *options, url + path],
                                                  cwd=self.home, env=self.environment))

    def subscribe(self, topic, port=None):
        return self.enter_context(contextlib.closing(Subscriber(port or self.port, topic)))


class Subscriber:
    def __init__(self, port, topic, tls=None):
        self.messages, self.latest, subscribed = queue.Queue(), {}, queue.Queue()
        self.port, self.client = port, mqtt.Client(f"hyps-{random.getrandbits(64)}")
        if tls:
            self.client.tls_set_context(tls)
        self.client.on_connect = lambda client, *_: client.subscribe(topic, 1)
        self.client.on_subscribe = lambda *_: subscribed.put(True)
        self.client.on_message = self.on_message
        self.client.connect("127.0.0.1", port)
        self.client.loop_start()
        subscribed.get(timeout=60)

    def on_message(self, _client, _data, message):
        self.latest[message.topic] = message.payload
        self.messages.put(message.payload)

    def next(self):
        return json.loads(self.messages.get(timeout=60))

    def until(self, **texts):
        """Waits for a new message in which each key's value contains the text."""
        self.messages = queue.Queue()
        deadline = time.monotonic() + 60
        while True:
            message = self.next()
            if all(text in str(message.get(key)) for key, text in texts.items()):
                return message
            assert time.monotonic() < deadline, message

    def close(self):
        self.client.disconnect()
        self.client.loop_stop()
