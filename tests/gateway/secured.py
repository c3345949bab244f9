"""A cluster with the certificates and the broker's settings that `hyps certs init` makes."""
import contextlib
import http.client
import json
import os
import queue
import re
import socket
import ssl
import time

import paho.mqtt.client as mqtt
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties

from installation import BIN, ROOT, Installation, Subscriber, eventually, free_port


class SecuredInstallation(Installation):
    def __init__(self, *options):
        super().__init__()
        self.users_port, self.password_port = free_port(), free_port()
        self.certs = self.home / "certs"
        self.hyps("certs", "init", "--folder", self.certs, *options,
                  "--broker-settings", ROOT / "deploy/mosquitto.conf")
        for name in "w1", "w2":
            self.issue(name, "worker")
        self.tls = ssl.create_default_context(cafile=self.certs / "ca.crt")
        self.environment.update(self.certificate("operator"),
                                HYPS_BROKER=f"mqtts://127.0.0.1:{self.users_port}")

    def issue(self, name, role, *options, code=0):
        return self.hyps("certs", "issue", name, "--as", role, *options, "--folder", self.certs,
                         code=code)

    def access(self, *words, code=0):
        return self.hyps("access", *words, "--folder", self.certs, "--host", "127.0.0.1", "--port",
                         str(self.password_port), "--http-port", str(self.http_port), code=code)

    def password(self, name, *options):
        return json.loads(self.access("add", name, *options, "-o", "json"))["password"]

    def certificate(self, name):
        return {"HYPS_BROKER_CERTIFICATE": str(self.certs / name / f"{name}.crt")}

    def context_of(self, name):
        context = ssl.create_default_context(cafile=self.certs / "ca.crt")
        if (self.certs / name).exists():
            context.load_cert_chain(self.certs / name / f"{name}.crt",
                                    self.certs / name / f"{name}.key")
        return context

    def broker(self, name, port, more=""):
        if name != "broker":
            return super().broker(name, port, more)
        ports = {"1883": self.password_port if self.port == self.users_port else self.port,
                 "8883": self.users_port, "8884": self.password_port, "8080": self.websocket_port}
        settings = re.sub(r"(?m)^listener (\d+).*",
                          lambda old: f"listener {ports[old[1]]} 127.0.0.1",
                          (self.certs / "mosquitto.conf").read_text())
        (self.home / "broker.conf").write_text(
            "user root\n" + settings + more.partition("\nlistener ")[0] + "\n")
        self.spawn(name, BIN / "hyps-gateway", "--launch-broker", "broker.conf", "run",
                   os.environ.get("MOSQUITTO", "/usr/sbin/mosquitto"))
        eventually(lambda: socket.create_connection(("127.0.0.1", self.users_port)).close() is None)

    def start(self, *arguments, **gateway):
        return super().start(*arguments, users_port=self.users_port,
                             http_certificate="certs/broker/broker.crt", **gateway)

    def subscribe(self, topic):
        return self.enter_context(contextlib.closing(
            Subscriber(self.users_port, topic, self.context_of("operator"))))

    def act(self, action, login, body=b"", headers=None):
        body = json.dumps(body).encode() if isinstance(body, dict) else body
        return self.call("/dashboard/" + action, body,
                         {"Hyps-Login": json.dumps(login)} | (headers or {}))

    def add_login(self, name, role):
        """Returns the header's value for logging in, once the gateway knows the login."""
        password = self.hyps("login", "add", name, "--as", role).strip()
        key = {"X-API-Key": self.hyps("key", "add", "marker").strip()}
        eventually(lambda: self.call("/v2", None, key)[0] == 200)
        self.hyps("key", "remove", "marker")
        return {"name": name, "password": password}

    def log_in(self, login):
        status, reply = self.act("log-in", login)
        assert status == 200, reply
        return reply

    def client(self, name):
        """Connects with a certificate."""
        client = mqtt.Client(f"hyps-{name}-{time.monotonic_ns()}", protocol=mqtt.MQTTv5)
        client.tls_set_context(self.context_of(name))
        return self.enter_context(contextlib.closing(Client(client, self.users_port)))

    def browser(self, login):
        """Connects as the dashboard does, with a session or with a password of the broker."""
        client = mqtt.Client(f"hyps-page-{time.monotonic_ns()}", protocol=mqtt.MQTTv5,
                             transport="websockets")
        if isinstance(self.connect(), http.client.HTTPSConnection):
            client.tls_set_context(self.tls)
        token = f", session.{login['session']}" if "session" in login else ""
        client.ws_set_options("/", {"Sec-Websocket-Protocol": "mqtt" + token})
        if "password" in login:
            client.username_pw_set(login["name"], login["password"])
        return self.enter_context(contextlib.closing(Client(client, self.http_port)))


class ClosedInstallation(SecuredInstallation):
    """The default: services have certificates, and clients and browsers need no TLS."""

    def __init__(self, *options):
        super().__init__("--passwords", "plain", *options)
        self.port = self.users_port

    def start(self, *arguments, **gateway):
        return Installation.start(self, *arguments, users_port=self.users_port, **gateway)

    def connect(self):
        return http.client.HTTPConnection("127.0.0.1", self.http_port, timeout=60)

    def log_in_as(self, name):
        """Connects with a password, which the name gets if it has none."""
        client = mqtt.Client(protocol=mqtt.MQTTv5)
        if name != "anonymous":
            client.username_pw_set(name, self.password(name))
        return self.enter_context(contextlib.closing(Client(client, self.password_port)))


class Client:
    """Subscribes to everything that it may read. It does not reconnect."""

    def __init__(self, client, port):
        self.client, self.messages, self.acknowledged = client, [], queue.Queue()
        client.on_message = lambda _client, _data, message: self.messages.append(message)
        client.on_subscribe = lambda *_: self.acknowledged.put(True)
        client.on_disconnect = self.on_disconnect
        client.reconnect_delay_set(3600, 3600)
        with contextlib.suppress(OSError):
            client.connect("127.0.0.1", port)
            eventually(lambda: client.loop_write() or client.loop_read() or client.is_connected())
        self.is_connected = client.is_connected()
        if self.is_connected:
            client.loop_start()
            self.synchronise("#")

    def on_disconnect(self, *_):
        self.is_connected = False
        self.acknowledged.put(False)

    def synchronise(self, topic="nothing"):
        """Waits until the broker has handled this client's messages, and delivered those for it."""
        if self.is_connected:
            self.client.subscribe(topic)
            self.acknowledged.get(timeout=60)

    def publish(self, topic, payload, response_topic=None):
        properties = Properties(PacketTypes.PUBLISH)
        if response_topic:
            properties.ResponseTopic = response_topic
        if self.is_connected:
            self.client.publish(topic, payload, properties=properties)
        self.synchronise()

    def payloads(self, topic):
        self.synchronise()
        return [message.payload for message in list(self.messages) if message.topic == topic]

    def close(self):
        with contextlib.suppress(OSError):
            self.client.disconnect()
        self.client.loop_stop()
