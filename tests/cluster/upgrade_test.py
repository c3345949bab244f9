#!/usr/bin/python3 -B
"""Upgrades a cluster with deploy/cluster.sh while a plain MQTT client publishes images.

HYPS_OLD and HYPS_NEW name two image archives or two packages, and HYPS_OLD_CLONE the sources of the
old one. upgrade.sh sets them.
"""
import contextlib
import itertools
import json
import os
import re
import subprocess
import threading
import time
import unittest
from pathlib import Path

import paho.mqtt.client as mqtt

from pis import ROOT, Pis, ask, cluster_sh, output_of, run_tests, wait_until
from closed import assert_strangers_get_nothing, connection_in, password_in, refusal, try_ports
from history import IMAGES

OLD, NEW = os.environ["HYPS_OLD"], os.environ["HYPS_NEW"]
IS_PACKAGE = NEW.endswith(".deb")
OPTION, PORT = ("--package", 1884) if IS_PACKAGE else ("--image", 1883)
VERSION = re.search(r"hyps VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())[1]
HOSTS = "pi1", "pi2", "pi3", "pi4"
IMAGES_PER_SECOND = 5
WAITING_JOBS = 20


class Client(contextlib.ExitStack):
    """Publishes with MQTT 3.1.1 and QoS 1 at the first machine, and has a persistent session.

    Each image is recognised by the source in its topic. Only the leader publishes the event
    `accepted`, so further connections listen for it at every control node.
    """

    def __init__(self, control_nodes):
        super().__init__()
        self.labels = {}  # The right label of each source.
        self.accepted = set()  # Job IDs
        self.results = {}  # By job ID
        self.result_times = []  # When each job's first result arrived.
        self._sources = {}  # By message ID
        self._acknowledged_ids = set()
        self._lock = threading.Lock()
        self._connections = []
        for pi in control_nodes:
            self._connect(pi, "hyps/+/events", self._on_events)
        self._client = self._connect(control_nodes[0], "hyps/+/output", self._on_result,
                                     client_id="hyps-plain", clean_session=False)
        self._client.on_publish = lambda _client, _data, mid: self._acknowledged_ids.add(mid)

    def _connect(self, pi, topic, on_message, **options):
        client, subscribed = mqtt.Client(**options), threading.Event()
        client.on_connect = lambda *_: client.subscribe(topic, 1)
        client.on_subscribe = lambda *_: subscribed.set()
        client.on_message = lambda _client, _data, message: on_message(message.payload)
        client.reconnect_delay_set(0.2, 0.2)
        client.connect(pi.address, PORT)
        client.loop_start()
        self._connections.append(client)
        self.callback(client.loop_stop)
        self.callback(client.disconnect)
        assert subscribed.wait(60)
        return client

    def log_in(self, password):
        for client in self._connections:
            client.username_pw_set("app", password)

    def _on_events(self, payload):
        with self._lock:
            self.accepted |= {event["job"] for event in map(json.loads, payload.splitlines())
                              if event["event"] == "accepted"}

    def _on_result(self, payload):
        result = json.loads(payload)
        with self._lock:
            if result["job"] not in self.results:
                self.result_times.append(time.monotonic())
            self.results[result["job"]] = result

    def publish(self, model):
        source = f"s{len(self.labels)}"
        self.labels[source], image = IMAGES[len(self.labels) % len(IMAGES)]
        self._sources[self._client.publish(f"hyps/{model}/input/{source}", image, 1).mid] = source

    @contextlib.contextmanager
    def streaming(self, model):
        def stream():
            while not done.wait(1 / IMAGES_PER_SECOND):
                self.publish(model)
        done, thread = threading.Event(), threading.Thread(target=stream)
        thread.start()
        try:
            yield
        finally:
            done.set()
            thread.join()

    def wait_for_results(self, count):
        target = len(self.results) + count
        wait_until(lambda: len(self.results) >= target, f"{count} more results", 180)

    def acknowledged(self):
        return {source for mid, source in self._sources.items() if mid in self._acknowledged_ids}

    def unanswered_jobs(self):
        with self._lock:
            return self.accepted - set(self.results)

    def unanswered_sources(self):
        with self._lock:
            return set(self.labels) - {result["source"] for result in self.results.values()}


class Upgrade(unittest.TestCase):
    def setUp(self):
        self.pis = self.enterContext(Pis(Path(os.environ["HYPS_SYSTEM"]), len(HOSTS) + 1))
        *self.pis, self.stranger = self.pis

    def install_old_release(self, control_nodes):
        """The model `split` needs several workers. The jobs of `voted` wait for a stopped one."""
        clone = Path(os.environ["HYPS_OLD_CLONE"])
        cluster_sh("up", "--control-nodes", control_nodes, f"{OPTION}={OLD}", *HOSTS, clone=clone)
        output_of("scp", *clone.glob("models/shapes.*"), "pi1:")
        self.pis[2].ssh("sudo systemctl stop hyps-worker" if IS_PACKAGE else
                        "docker stop hyps-worker")
        self.pis[0].ssh("hyps deploy shapes.onnx --name split --memory 4M && "
                        "hyps deploy shapes.onnx --name voted --replicas 4 --quorum 4 --no-wait")

    def absent_subscriber(self, *options):
        """Returns the jobs whose results it gets within five seconds."""
        done = subprocess.run(
            ["mosquitto_sub", "-h", "pi1", "-p", str(PORT), "-t", "hyps/split/output", "-q", "1",
             "-c", "-i", "absent", "-W", "5", *options], capture_output=True, text=True)
        return {json.loads(line)["job"] for line in done.stdout.splitlines()}

    def interrupt_upgrade(self):
        """Lets one run fail before it replaces a container, and another one after."""
        for obstacle, text in ((self.pis[0].root / "etc/hyps/certs", "Issue the certificates"),
                               (self.pis[3].root / "opt/hyps/compose.override.yaml", "Run comp")):
            obstacle.write_text("[")
            said = cluster_sh("up", f"{OPTION}={NEW}", *HOSTS, code=1)
            self.assertIn(text, said.rpartition("TASK [")[2])
            obstacle.unlink()

    def check_upgrade(self, control_nodes, *options, is_interrupted=False):
        self.install_old_release(control_nodes)
        # The stranger's HTTP request makes a job without durability, which a restart forgets.
        jobs_before = ask(self.pis[0], "status")["jobs_done"]
        self.assertIn("MQTT with no password",
                      try_ports(self.stranger, self.pis[:1])[self.pis[0].address][str(PORT)])
        self.pis[0].ssh("hyps key add early")
        self.assertEqual(self.absent_subscriber(), set())
        client = self.enterContext(Client(self.pis[:control_nodes]))
        for _ in range(WAITING_JOBS):
            client.publish("voted")
        wait_until(lambda: len(client.accepted) == WAITING_JOBS, "the waiting jobs")
        waiting = set(client.accepted)

        with client.streaming("split"):
            client.wait_for_results(20)
            self.assertLessEqual(waiting, client.unanswered_jobs())
            since = time.monotonic()
            if is_interrupted:
                self.interrupt_upgrade()
            report = cluster_sh("up", f"{OPTION}={NEW}", *options, *HOSTS)
            duration = time.monotonic() - since
            print(report[report.index("PLAY RECAP"):])
            if "--anonymous" not in options:
                client.log_in(password_in(report))
            client.wait_for_results(20)
        # An image that only the old broker had is not accepted, and may never get a result.
        with contextlib.suppress(AssertionError):
            wait_until(lambda: not client.unanswered_sources(), "the last results", 30)

        times = client.result_times
        pause = max(later - earlier for earlier, later in zip(times, times[1:]) if later > since)
        print(f"\n{control_nodes=}: {len(client.labels)} images published, "
              f"{len(client.acknowledged())} acknowledged, {len(client.results)} results; "
              f"lost: {len(client.unanswered_jobs())} accepted jobs, "
              f"{len(client.unanswered_sources())} images; "
              f"longest pause {pause:.1f} s; cluster.sh took {duration:.0f} s", flush=True)
        self.assertEqual(client.unanswered_jobs(), set())
        for result in client.results.values():
            self.assertEqual(result["state"], "done", result)
            self.assertEqual(result["top"][0]["label"], client.labels[result["source"]])

        status = ask(self.pis[0], "status")
        self.assertEqual((status["release"], status["workers_online"]), (VERSION, len(HOSTS)))
        self.assertEqual((status["jobs_waiting"], status["jobs_failed"]), (0, 0))
        # This would notice a job whose event was missed.
        self.assertEqual(status["jobs_done"], len(client.results) + jobs_before)
        self.assertIn("the key early", report)
        missed = set(client.results) - waiting
        wait_until(lambda: missed.difference_update(self.absent_subscriber(
            "-u", "app", "-P", password_in(report))) or not missed, "the waiting results")
        if control_nodes == 3:
            self.assertTrue(status["control"]["survives_failure"])
        for pi in self.pis:
            self.assertEqual(pi.ssh("hyps --version").strip(), VERSION)
            if not IS_PACKAGE:
                self.assertEqual(len(pi.ssh("docker image ls --quiet").split()), 1)

    def test_one_control_node(self):
        self.check_upgrade(1, "--anonymous")
        self.assertNotIn("was open", cluster_sh("up", "--no-anonymous", *HOSTS))
        assert_strangers_get_nothing(self, self.stranger, self.pis,
                                     [PORT, 8080, 8883, 9184, 32168])

    def test_three_control_nodes(self):
        self.check_upgrade(3, is_interrupted=not IS_PACKAGE)
        assert_strangers_get_nothing(self, self.stranger, self.pis,
                                     [PORT, 2390, 2391, 2392, 8080, 8883, 9184, 32168])

    def test_a_secured_cluster_keeps_its_certificates(self):
        cluster_sh("up", "--secure", "--control-nodes", 3, "--open", "pi4", f"{OPTION}={OLD}",
                   *HOSTS, clone=Path(os.environ["HYPS_OLD_CLONE"]))
        self.pis[0].ssh("sudo hyps certs issue alice && sudo hyps certs issue bob && "
                        "sudo hyps certs revoke bob")
        report = cluster_sh("up", f"{OPTION}={NEW}", *HOSTS)
        self.assertIn("survives the loss", report)
        self.assertEqual(refusal(connection_in(report)), "")
        self.assertEqual(ask(self.pis[0], "status")["workers_online"], len(HOSTS))
        for pi, name in itertools.product(self.pis[:3], ["alice", "bob"]):
            own = self.pis[0].root / "etc/hyps/certs" / name
            said = refusal(["-h", pi.address, "-p", "8883", "-i", f"hyps-{name}", "--cafile",
                            own / "ca.crt", "--cert", own / f"{name}.crt", "--key",
                            own / f"{name}.key"])
            self.assertEqual(bool(said), name == "bob", said)


if __name__ == "__main__":
    run_tests()
