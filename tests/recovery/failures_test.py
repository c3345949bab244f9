"""One list of failures, as the command line, the Python client and the gateway understand it."""
import json
import queue
import re
import signal
import sys
import time
import unittest
import uuid
from concurrent.futures import ThreadPoolExecutor
from subprocess import run

import paho.mqtt.client as mqtt
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties
from sites import BIN, ROOT, STAR, Installation, eventually

sys.path.append(str(ROOT / "deploy/clients/python"))
import hyps  # noqa: E402

# The codes that an outcome in each state can have.
FAILURES = {
    "refused": ["bad_input", "input_too_large", "bad_request", "rate_limited", "unknown_model",
                "queue_full", "broker_full", "disk_full", "not_leader", "storage_failed"],
    "failed": ["bad_input", "input_too_large", "unknown_model", "model_failed", "not_finite",
               "result_too_large", "no_memory", "task_failed", "workers_crashed", "storage_failed",
               "internal_error", "cancelled"],
}
OF_IMAGE = {"bad_input", "input_too_large", "not_finite"}
OVERLOAD = {"queue_full", "rate_limited"}


def documented():
    """Each code's culprit, and whether it is retryable, from the table in the API reference."""
    rows = re.findall(r"^\| `(\w+)` \| `(\w+)` \| (yes|no) \|", (ROOT / "docs/API.md").read_text(),
                      re.M)
    return {code: (culprit, retry == "yes") for code, culprit, retry in rows}


class Failures(unittest.TestCase):
    """The hub accepts each image while its workers are paused, and the test sends the outcome."""

    def setUp(self):
        self.site = self.enterContext(Installation()).start(hub={"worker_silence_ms": 600_000})
        self.accepted, self.address = queue.Queue(), None
        self.hub = mqtt.Client("hub-of-the-test", protocol=mqtt.MQTTv5)
        self.hub.on_message = self.on_message
        self.hub.on_subscribe = lambda *_: self.accepted.put(None)
        self.hub.connect("127.0.0.1", self.site.port)
        self.hub.subscribe([("hyps/det/events", 1), ("hyps/det/input/#", 1), ("hyps/c/+/out", 1)])
        self.hub.loop_start()
        self.addCleanup(self.hub.loop_stop)
        self.accepted.get(timeout=60)

    def on_message(self, _client, _data, message):
        if message.topic.endswith("/events"):
            events = map(json.loads, message.payload.splitlines())
            for job in (one["job"] for one in events if one["event"] == "accepted"):
                self.accepted.put((self.address, job))
        elif "/input" in message.topic:
            self.address = message.properties.ResponseTopic
        elif found := re.search(rb"hyps/c/[\w-]+/answer", message.payload):
            self.address = found[0].decode()

    def signal_workers(self, number):
        for name in "w1", "w2":
            self.site.processes[name].send_signal(number)

    def send_outcome(self, outcome):
        address, job = self.accepted.get(timeout=60)
        properties = Properties(PacketTypes.PUBLISH)
        properties.CorrelationData = job.encode()
        self.hub.publish(address, json.dumps({"job": job, "model": "det", **outcome}), 1,
                         properties=properties)

    def answer(self, client, outcome, jobs=1):
        self.signal_workers(signal.SIGSTOP)
        with ThreadPoolExecutor(1) as thread:
            result = thread.submit(client)
            for _ in range(jobs):
                self.send_outcome(outcome)
            result.exception(60)
        self.signal_workers(signal.SIGCONT)
        return result

    def is_saved(self, *options):
        file = self.site.home / f"{uuid.uuid4()}.jsonl"  # The job's ID depends on this path.
        run([BIN / "hyps", "infer", STAR, "--save", file, *options], env=self.site.environment,
            capture_output=True, timeout=60)
        return file.read_text() != ""

    def check(self, code, outcome, cluster):
        if code in ("queue_full", "broker_full"):  # The command waits for room.
            saved = self.answer(lambda: self.is_saved("--timeout", "3"), outcome)
        else:  # The failure might be that of an earlier command, so the image gets a second job.
            saved = self.answer(self.is_saved, outcome, jobs=2)
        self.assertEqual(saved.result(), code in OF_IMAGE)
        reply = self.answer(lambda: self.site.call("/v1/models/det/infer", STAR.read_bytes()),
                            outcome)
        self.assertEqual(reply.result()[0], 429 if code in OVERLOAD else 400)
        many = self.answer(lambda: list(cluster.infer_many([STAR], "det", timeout=2)), outcome)
        if code in OF_IMAGE:
            self.assertEqual(many.result()[0][1]["error_code"], code)
        elif code == "not_leader":  # The client waits for a leader.
            self.assertEqual(many.exception().kind, "disconnected")
        else:
            self.assertEqual(many.exception().failure, (code, *documented()[code]))

    def test_infer_many_outlasts_its_timeout_while_results_flow(self):
        cluster = self.enterContext(hyps.Cluster(f"127.0.0.1:{self.site.port}"))
        self.signal_workers(signal.SIGSTOP)
        with ThreadPoolExecutor(1) as thread:
            results = thread.submit(list, cluster.infer_many([STAR] * 12, "det", timeout=8))
            for _ in range(12):
                time.sleep(1)
                self.send_outcome({"state": "done"})
            self.assertEqual(len(results.result(60)), 12)

    def test_all_clients_agree_on_each_failure(self):
        self.assertEqual({"superseded"}.union(*FAILURES.values()), set(documented()))
        cluster = self.enterContext(hyps.Cluster(f"127.0.0.1:{self.site.port}"))
        eventually(lambda: cluster.query("status")["workers_online"] == 2)
        for state, codes in FAILURES.items():
            for code in codes:
                culprit, retryable = documented()[code]
                outcome = {"state": state, "error": "any words", "error_code": code,
                           "culprit": culprit, "retryable": retryable}
                with self.subTest(**outcome):
                    self.check(code, outcome, cluster)
