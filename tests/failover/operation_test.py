#!/usr/bin/python3
"""What operators and clients can do with three control nodes, on real processes."""
import functools
import http.server
import json
import os
import re
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import threading
import unittest
from pathlib import Path

from history import violations
from machines import BIN, OBSERVER, ROOT, Site, isolate, run, wait_until

sys.path.insert(0, str(ROOT / "deploy/clients/python"))
sys.path.insert(0, str(ROOT / "tests/material"))
sys.path.append(str(ROOT / "tests/gateway"))
import hyps  # noqa: E402
from children import start_child  # noqa: E402
from releases import NO_RELEASES, releases  # noqa: E402

STAR = ROOT / "models/images/star.jpg"
FLOATING = "10.77.0.50"


def listed(site, what, **how):
    done = site.hyps("get", what, "-o", "json", check=False, **how)
    return json.loads(done.stdout)[what] if done.returncode == 0 else []


def listed_leader(site):
    return json.loads(site.hyps("get", "status", "-o", "json").stdout)["control"]["leader"]


def is_online(site, worker):
    return any(one["id"] == worker and one["online"] for one in listed(site, "workers"))


def start_keepalived(site, machines=None):
    # keepalived refuses a script in a folder that others can write.
    script = Path("/run/floating-address")
    shutil.copy(ROOT / "deploy/package/floating-address", script)
    script.parent.chmod(0o755)
    for machine in machines or site.machines:
        settings = machine.disk / "keepalived.conf"
        for ending in ".pid", ".vrrp":  # A real machine has them in memory.
            Path(f"{settings}{ending}").unlink(missing_ok=True)
        settings.write_bytes(subprocess.check_output(
            [*machine.inside, script, FLOATING, machine.disk / "hub"]))
        machine.spawn("keepalived", "keepalived", "--dont-fork", "--vrrp", "-l", "-f", settings,
                      "-p", f"{settings}.pid", "-r", f"{settings}.vrrp")


def floating_address_holders(site):
    return [machine for machine in site.machines
            if FLOATING in subprocess.check_output([*machine.inside, "ip", "address"], text=True)]


class Checker(unittest.TestCase):
    def test_it_finds_each_kind_of_violation(self):
        result = {"state": "done", "top": [{"label": "star"}], "sequence": 1}
        good = [("sent", "j", "star"), ("accepted", "j", 5), ("result", "j", result)]
        self.assertEqual(violations(good + [("result", "j", {**result, "latency_ms": 5})]), [])
        self.assertEqual(violations(good + [("unknown", "j", 4)]), [])
        for history in (good[:2], good + [("unknown", "j", 5)], good + [("refused", "j", {})],
                        good + [("result", "j", {**result, "sequence": 2})],
                        [("sent", "j", "ring")] + good[1:]):
            self.assertEqual(len(violations(history)), 1, history)


class Operation(unittest.TestCase):
    def start_elsewhere(self, site, program, *settings):
        """Starts a service on a fourth machine."""
        with open(site.folder / "elsewhere.log", "a") as log:
            process = start_child([program, *(word for setting in settings
                                              for word in ("--set", setting))], stderr=log)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def add_camera(self, site):
        handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=STAR.parent)
        handler.func.log_message = lambda *_: None
        server = http.server.ThreadingHTTPServer((OBSERVER, 0), handler)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        site.hyps("camera", "add", "door", f"http://{OBSERVER}:{server.server_port}/star.jpg",
                  "--model", "shapes")

    def camera_host(self, site):
        done = site.hyps("camera", "list", "-o", "json", check=False)
        cameras = json.loads(done.stdout) if done.returncode == 0 else []
        return next((one["runs_on"] for one in cameras if one.get("state") == "online"), None)

    def test_clients_follow_and_a_minority_refuses(self):
        with Site(("hub", "manager", "worker", "gateway")) as site:
            site.hub_environment = {"HYPS_STORE_EVENT_PICTURES": "true"}
            first, second, third = site.machines
            one_address = f"{first.address}:1883"
            first.start()
            second.start()
            site.deploy()
            wait_until(lambda: "c2 learner" in site.hyps("get", "status").stdout, "two nodes")
            self.assertIn("three control nodes are needed", site.hyps("get", "status").stdout)
            self.assertIs(site.heal()[0], first)
            site.hyps("get", "status", broker=one_address)
            worker = (BIN / "hyps-worker", "id=outside", f"broker_host={first.address}")
            outside = self.start_elsewhere(site, *worker)
            wait_until(lambda: is_online(site, "outside"), "the worker")
            self.add_camera(site)
            wait_until(lambda: self.camera_host(site), "the camera")
            entered = wait_until(lambda: listed(site, "events"), "the camera's event")

            with hyps.Cluster(one_address) as cluster:
                self.assertEqual(cluster.infer(STAR, "shapes")["top"][0]["label"], "star")
                first.unplug()
                self.assertEqual(cluster.infer(STAR, "shapes", timeout=20)["state"], "done")
            wait_until(lambda: is_online(site, "outside"), "the worker to follow")
            # Programs that start now remember the other addresses.
            outside.terminate()
            wait_until(lambda: not is_online(site, "outside"), "the worker to leave")
            self.start_elsewhere(site, *worker)
            wait_until(lambda: is_online(site, "outside"), "the restarted worker")
            self.assertIn(" star ", site.hyps("infer", STAR, broker=one_address).stdout)
            with hyps.Cluster(one_address) as cluster:
                wait_until(lambda: "c1 is offline" in cluster.query("status")["control"]["problem"],
                           "the status")

            follower = site.heal()[1]
            follower.signal(signal.SIGSTOP)
            follower.signal(signal.SIGCONT, "broker", *site.services)  # Its etcd stays paused.
            wait_until(lambda: f"{follower.name} has no connection to etcd's leader" in
                       site.hyps("get", "status").stdout, "the warning")

            site.heal()
            host = wait_until(lambda: self.camera_host(site), "the camera")
            victim, *others = sorted(site.machines, key=lambda machine: machine.name != host)
            victim.kill()
            wait_until(lambda: self.camera_host(site) not in (None, host), "the camera to move")
            with hyps.Cluster(site.broker) as cluster:
                self.assertEqual(cluster.events(timeout=30), entered)
                self.assertTrue(cluster.event_picture(entered[0]["id"]).startswith(b"\xff\xd8"))

            follower = next(one for one in others if one.name != listed_leader(site))
            run("mosquitto_pub", "-h", follower.address, "-t", "hyps/camera/door/switch",
                "-q", "1", "-m", "OFF")
            wait_until(lambda: "enabled: off" in site.hyps("export").stdout, "the forwarded switch")

            others[0].kill()
            wait_until(lambda: "cannot reach a majority" in
                       site.hyps("get", "status", check=False).stderr, "the refusal")
            with hyps.Cluster(site.broker) as cluster:
                with self.assertRaisesRegex(hyps.HypsError, "cannot reach a majority"):
                    cluster.infer(STAR, "shapes", timeout=1)
            refusal = subprocess.check_output(
                ["mosquitto_rr", "-h", others[1].address, "-t", "hyps/shapes/input", "-e", "reply",
                 "-m", "image", "-W", "10"], text=True)
            self.assertRegex(refusal, 'cannot reach a majority.*"state":"refused"')

            (others[1].disk / "hub/control/dissolve").write_text("force")
            wait_until(lambda: not (others[1].disk / "hub/control").exists(), "a single hub")
            self.assertIn(" star ", site.hyps("infer", STAR,
                                              broker=f"{others[1].address}:1883").stdout)

    def test_every_node_gives_the_events_and_home_assistants_topics(self):
        with Site(("hub", "manager", "worker", "gateway")) as site:
            site.hub_environment = {"HYPS_HOME_ASSISTANT": "true"}
            site.heal()
            site.deploy()
            topics = "hyps/camera/door/events", "hyps/shapes/events", "homeassistant/device/+/state"
            listeners = [subprocess.Popen(["mosquitto_sub", "-h", machine.address, "-t", topic,
                                           "-C", "1", "-W", "60"], stdout=subprocess.DEVNULL)
                         for machine in site.machines for topic in topics]
            self.add_camera(site)
            site.hyps("infer", "--model", "shapes", STAR)
            self.assertEqual([one.wait() for one in listeners], [0] * 9)
            for machine in site.machines:
                for topic, text in (("homeassistant/device/+/config", "hyps/hub/hub/status"),
                                    ("hyps/hub/hub/status", "online")):
                    self.assertIn(text, subprocess.check_output(
                        ["mosquitto_sub", "-h", machine.address, "-t", topic, "-C", "1", "-W", "9"],
                        text=True))

    def test_a_password_reaches_every_control_node_and_follows_the_leader(self):
        with Site(("hub", "manager", "worker")) as site:
            site.close_to_strangers()
            site.machines[0].start()
            leader = site.heal()[0]
            site.deploy()
            added = site.hyps("access", "add", "door", "--folder", site.certs, "-o", "json")
            login = "door", json.loads(added.stdout)["password"]

            def admitted():
                return [subprocess.run(["mosquitto_pub", "-h", machine.address, "-t", "hello", "-n",
                                        "-u", login[0], "-P", login[1]],
                                       capture_output=True).returncode == 0
                        for machine in site.machines]
            wait_until(lambda: all(admitted()), "the password")
            with hyps.Cluster(f"{leader.address}:1883", *login) as cluster:
                cluster.infer(STAR, "shapes")
                leader.kill()
                self.assertEqual(cluster.infer(STAR, "shapes")["top"][0]["label"], "star")
            site.heal()
            site.hyps("access", "revoke", "door", "--folder", site.certs)
            wait_until(lambda: not any(admitted()), "the revocation")

    def expect_closed(self, machine, certs):
        for name in "c1", "operator", "hub":
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.check_hostname = False
            context.verify_mode = ssl.CERT_NONE
            context.load_cert_chain(certs / name / f"{name}.crt", certs / name / f"{name}.key")
            for port in 2390, 2391, 2392:
                with self.assertRaises((ssl.SSLError, ConnectionError), msg=f"{name} {port}"):
                    with context.wrap_socket(socket.create_connection((machine.address, port),
                                                                      5)) as link:
                        link.sendall(b"GET /version HTTP/1.0\r\n\r\n")
                        if not link.recv(1):
                            raise ConnectionError

    def test_certificates_encryption_backups_and_the_way_back(self):
        with Site(("hub", "manager", "worker")) as site:
            site.close_to_strangers("tls")
            site.broker = site.broker.partition(",")[0]
            key = site.folder / "store.key"
            key.write_bytes(os.urandom(32))
            key.chmod(0o600)
            first, second, third = site.machines
            for machine in first, second:
                machine.settings["hub"]["store_key_file"] = key
            first.start()
            site.deploy("--name", "confidential")
            third.start()
            problem = third.disk / "hub/control/problem"
            wait_until(problem.exists, "the refusal of a node without the key")
            self.assertIn("same store_key_file", problem.read_text())
            third.kill()
            third.settings["hub"]["store_key_file"] = key
            site.heal()
            self.expect_closed(first, site.certs)
            first.kill()
            done = json.loads(site.hyps("infer", STAR, "-o", "json").stdout)
            site.hyps("backup", site.folder / "one")
            site.heal()
            for folder in site.folder / "one", *(one.disk / "hub" for one in site.machines):
                found = subprocess.run(["grep", "-rl", "confidential", folder],
                                       capture_output=True, text=True)
                self.assertEqual(found.stdout, "")
            wait_until(lambda: sum(one["online"] for one in listed(site, "workers")) == 3,
                       "all three workers")

            (first.disk / "hub/control/dissolve").touch()
            wait_until(lambda: not (first.disk / "hub/control").exists(), "a single hub")
            self.assertNotIn("control", site.status())
            self.assertIn(" star ", site.hyps("infer", STAR).stdout)
            retired = f"mqtts://{second.address}:8883"
            self.assertNotIn("control", site.hyps("get", "status", broker=retired).stdout)

            first.kill("hub")
            first.start_service("hub", data_folder=site.folder / "one")
            self.assertIn(done[0]["job"], site.hyps("get", "jobs").stdout)
            self.assertIn(" star ", site.hyps("infer", STAR).stdout)

    def test_a_command_waits_for_a_slow_election(self):
        with Site(("hub", "manager", "worker")) as site:
            for machine in site.machines:
                machine.settings["hub"]["control_election_timeout_ms"] = 5000
            site.machines[0].start()
            leader = site.heal()[0]
            leader.kill()
            status = json.loads(site.hyps("get", "status", "-o", "json").stdout)
            self.assertNotIn(status["control"]["leader"], ("", leader.name))

    def test_the_wear_figure_includes_etcd(self):
        def number_after(key, text):
            return float(re.search(rf"\n{key} (\S+)", text)[1])
        with Site(("hub", "manager", "worker")) as site:
            site.machines[0].start()
            leader = site.heal()[0]
            site.deploy()
            written = [number_after("write_bytes:", Path(f"/proc/{pid}/io").read_text())
                       for pid in leader.pids("hub")]
            self.assertEqual([count > 0 for count in written], [True, True])
            metrics = [*leader.inside, "curl", "--silent", "127.0.0.1:9184/metrics"]
            wait_until(lambda: sum(written) <= number_after(
                "hyps_store_written_bytes_total", subprocess.check_output(metrics, text=True)),
                "the metric", 10)

    def test_only_a_serving_leader_holds_the_floating_address(self):
        with Site(("hub", "manager")) as site:
            def wait_for_leader_to_hold_it():
                return wait_until(lambda: [
                    holder for holder in floating_address_holders(site)
                    if floating_address_holders(site) == [holder]
                    and holder.name == site.status().get("control", {}).get("leader")],
                    "the address")[0]
            first = site.machines[0]
            first.start()
            start_keepalived(site)
            site.heal()
            self.assertIs(wait_for_leader_to_hold_it(), first)

            first.signal(signal.SIGSTOP, "hub")
            wait_until(lambda: floating_address_holders(site) not in ([], [first]), "the move")
            # As `hyps leave` and `hyps join` do, with keepalived still running.
            first.kill("hub")
            (first.disk / "hub").rename(first.disk / "hub.old")
            first.join = site.broker
            self.assertIsNot(wait_for_leader_to_hold_it(), first)
            site.heal()
            (first.disk / "hub/control/dissolve").touch()
            wait_until(lambda: not (first.disk / "hub/control").exists(), "a single hub")
            wait_until(lambda: not floating_address_holders(site), "no holder")

    def test_released_stores_convert_and_a_worker_follows_the_floating_address(self):
        if not releases():
            self.skipTest(NO_RELEASES)
        for release in releases() if os.environ.get("HYPS_LONG") else releases()[:1]:
            with self.subTest(str(release)), Site(("hub", "manager", "voter")) as site:
                first = site.machines[0]
                run("tar", "-C", first.disk, "-xf", release.folder / "hub.tar.zst")
                first.start()
                before = {what: listed(site, what) for what in ("jobs", "models")}
                site.heal()
                start_keepalived(site)
                worker = self.start_elsewhere(site, BIN / "hyps-worker", "id=far", "zone=safe",
                                              f"broker_host={FLOATING}")
                wait_until(lambda: is_online(site, "far"), "the worker")
                first.unplug()
                first.wipe()
                wait_until(lambda: is_online(site, "far") and
                           site.status()["control"]["leader"] != "c1", "the worker to follow")
                self.assertEqual([model["name"] for model in listed(site, "models")],
                                 [model["name"] for model in before["models"]])
                self.assertGreater(len(before["jobs"]), 4)
                self.assertLessEqual({job["job"] for job in before["jobs"]},
                                     {job["job"] for job in listed(site, "jobs")})
                for machine in site.machines[1:]:
                    machine.start_service("worker")
                waiting = {job["job"] for job in before["jobs"] if job["job"].startswith("waits")}
                wait_until(lambda: waiting <= {job["job"] for job in listed(site, "jobs")
                                               if job["state"] == "done"}, "the accepted jobs")
                self.assertIn(" star ", site.hyps("infer", "--model", "shapes", STAR,
                                                  broker=f"{FLOATING}:1883").stdout)
                worker.kill()


if __name__ == "__main__":
    isolate()
    unittest.main()
