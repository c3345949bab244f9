"""Sends jobs, records what every broker publishes about them, and checks that history."""
import json
import socket
import threading
import time
from collections import defaultdict

import paho.mqtt.client as mqtt
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties

from machines import ROOT, wait_until

IMAGES = [(path.stem, path.read_bytes()) for path in sorted(ROOT.glob("models/images/*.jpg"))]
KEPT = 800  # The hub keeps 1000 results.
RECHECKED = 40  # Each new leader is asked for so many of the latest.


def violations(history):
    """Each entry is (kind, job, detail), and the kinds are those that Recorder appends.
    The detail of an acceptance is its time, and that of `unknown` the time of the question."""
    seen = defaultdict(lambda: defaultdict(list))
    for kind, job, detail in history:
        seen[job][kind].append(detail)
    found = []
    for job, of in seen.items():
        results = {json.dumps({**result, "latency_ms": 0}, sort_keys=True)
                   for result in of["result"]}
        if len(results) > 1:
            found.append(f"{job} has {len(results)} different results")
        # An image that has waited at a former leader's broker can be accepted after the question.
        accepted_ms = min(of["accepted"], default=0)
        if (of["accepted"] or results) and any(ms >= accepted_ms for ms in of["unknown"]):
            found.append(f"{job} was accepted, but the leader does not know it")
        elif of["accepted"] and not results:
            found.append(f"{job} was accepted, but has no result")
        if of["accepted"] and of["refused"]:
            found.append(f"{job} was both accepted and refused")
        found += [f"{job} has the wrong result {result}" for result in of["result"]
                  if result["state"] != "done" or result["top"][0]["label"] != of["sent"][0]]
    return found


class Recorder:
    """Sends each image once, because a second attempt would hide the loss of the first."""

    def __init__(self, site, window=12):
        self._window = window  # The number of open jobs.
        self.history = []
        self.times = []  # When each job's first result arrived.
        self._lock = threading.RLock()
        self._open = {}  # Job to the time at which it was last sent or asked for.
        self._finished = {}  # An ordered set.
        self._interrupted = []  # Jobs that were open at the last change of leader.
        self._sent = 0
        self.leader_name = ""
        self._leader, self.term = None, -1
        self.is_sending = True
        self._is_running = True
        self._clients = [self._connect(machine) for machine in site.machines]
        self._thread = threading.Thread(target=self._drive, daemon=True)
        self._thread.start()

    def finish(self):
        self.is_sending = False
        wait_until(lambda: not self._open, "the last jobs")
        self._is_running = False
        self._thread.join()
        for client in self._clients:
            client.disconnect()
        return violations(self.history)

    def wait_for_results(self, count):
        target = len(self.times) + count
        wait_until(lambda: len(self.times) >= target, f"{count} more results")

    def longest_gap(self, since):
        times = [moment for moment in self.times if moment >= since]
        return max(later - earlier for earlier, later in zip([since, *times], times))

    def _connect(self, machine):
        versions = getattr(mqtt, "CallbackAPIVersion", None)
        client = mqtt.Client(*([versions.VERSION2] if versions else []), protocol=mqtt.MQTTv5)
        client.on_socket_open = lambda _client, _data, link: link.setsockopt(
            socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        client.on_connect = lambda *_: client.subscribe(
            [(topic, 0) for topic in ("hyps/shapes/output", "hyps/shapes/events", "replies",
                                      "hyps/hub/control")])
        client.on_message = self._receive
        client.reconnect_delay_set(0.2, 0.2)
        client.connect_async(machine.address, keepalive=5)
        client.loop_start()
        return client

    def _receive(self, client, _, message):
        with self._lock:
            for said in map(json.loads, message.payload.splitlines()):
                if message.topic == "hyps/hub/control":
                    self._follow(client, said)
                elif message.topic == "replies":
                    self._take_reply(client, said, *json.loads(message.properties.CorrelationData))
                elif message.topic.endswith("output"):
                    self._take_outcome(said)
                elif said["event"] == "accepted":
                    self.history.append(("accepted", said["job"], said["unix_ms"]))
            self._fill_window()

    def _follow(self, client, announcement):
        if announcement["leader"] != announcement["node"] or announcement["term"] <= self.term:
            return
        self._leader, self.term = client, announcement["term"]
        self.leader_name = announcement["leader"]
        kept = list(self._finished)[-KEPT:]
        earlier = [job for job in self._interrupted if job in kept or job not in self._finished]
        self._interrupted = list(self._open)
        self._open = dict.fromkeys([*self._open, *earlier, *kept[-RECHECKED:]], 0)

    def _take_reply(self, client, reply, job, asked_ms):
        if client is not self._leader or job not in self._open:
            return
        if reply.get("kind") == "not found":
            self.history.append(("unknown", job, asked_ms))
            del self._open[job]
        elif reply.get("answer"):
            self._take_outcome(reply["answer"])

    def _take_outcome(self, outcome):
        job = outcome["job"]
        self._open.pop(job, None)
        if outcome["state"] == "refused":
            return self.history.append(("refused", job, outcome))
        self.history.append(("result", job, outcome))
        if job not in self._finished:
            self._finished[job] = None
            self.times.append(time.monotonic())

    def _fill_window(self):
        while self.is_sending and self._leader and len(self._open) < self._window:
            label, image = IMAGES[self._sent % len(IMAGES)]
            self._sent += 1
            job = f"job-{self._sent}"
            self._open[job] = time.monotonic()
            self.history.append(("sent", job, label))
            properties = Properties(PacketTypes.PUBLISH)
            properties.UserProperty = [("job-id", job)]
            self._leader.publish("hyps/shapes/input", image, properties=properties)

    def _drive(self):
        while self._is_running:
            time.sleep(0.02)
            with self._lock:
                for job, since in self._open.items():
                    if time.monotonic() - since < 1:
                        continue
                    self._open[job] = time.monotonic()
                    properties = Properties(PacketTypes.PUBLISH)
                    properties.ResponseTopic = "replies"
                    properties.CorrelationData = json.dumps([job, int(time.time() * 1000)]).encode()
                    self._leader.publish("hyps/query", json.dumps({"what": "job", "name": job}),
                                         properties=properties)
