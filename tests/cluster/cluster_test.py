#!/usr/bin/python3 -B
"""Runs deploy/cluster.sh against booted machines. run.sh builds what it needs."""
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import time
import unittest
from datetime import datetime, timedelta, timezone
from pathlib import Path
from types import SimpleNamespace

import paho.mqtt.client as mqtt

from pis import MEMORY_KB, ROOT, Pis, ask, cluster_sh, output_of, run, run_tests, wait_until
from history import Recorder
from machines import OBSERVER
from terminal import run_in_terminal

ASSETS = os.environ.get("HYPS_ASSETS")
VERSION = re.search(r"hyps VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())[1]
ARCHITECTURE = output_of("dpkg", "--print-architecture").strip()
PACKAGE = ROOT / f"build/hyps_{VERSION}+deb13_{ARCHITECTURE}.deb"
INFER = "hyps infer /usr/local/share/hyps/models/images/star.jpg"
KEYS = Path.home() / ".hyps/clusters/pi1"
THREE = ["pi1", "pi2", "pi3"]
FOUR = [*THREE, "pi4"]
FLOATING = "10.77.0.50"


def shell(commands):
    return output_of("bash", "-ec", f"cd {ROOT}; {commands}")


def commands_in(page, heading):
    section = (ROOT / page).read_text().partition(f"\n## {heading}\n")[2].partition("\n## ")[0]
    return re.findall(r"```sh\n(.*?)```", section, re.S)


def in_background(command):
    return subprocess.Popen(["timeout", "120", "bash", "-c", command], text=True,
                            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE)


def interrupted_tasks(events, worker):
    """The tasks that the worker began and another completed, except those stolen from its queue."""
    def tasks(condition):
        return {(event["job"], event["partition"]) for event in events if condition(event)}

    begun = tasks(lambda event: event["event"] == "started" and event["worker"] == worker)
    stolen = tasks(lambda event: event.get("taken_from") == worker)
    by_others = tasks(lambda event: event["event"] == "stored" and event["worker"] != worker)
    return (begun - stolen) & by_others


def dashboard_login(pi, keys, password):
    """The broker's return code for a browser that connects through the gateway."""
    versions = getattr(mqtt, "CallbackAPIVersion", None)
    client = mqtt.Client(*([versions.VERSION2] if versions else []), client_id="hyps-browser",
                         transport="websockets")
    codes = []
    client.on_connect = lambda _client, _data, _flags, code, *_: codes.append(code)
    client.username_pw_set("guest", password)
    client.tls_set(keys / "ca.crt")
    client.ws_set_options("/")
    client.connect(pi.address, 32168)
    wait_until(lambda: client.loop(1) or codes, "the broker's reply")
    client.disconnect()
    return codes[0] if codes else -1


def act(pi, action, login):
    return json.loads(output_of(
        "curl", "--silent", "--cacert", KEYS / "ca.crt", "--data", json.dumps({"name": "pi4"}),
        "--header", f"Hyps-Login: {json.dumps(login)}",
        f"https://{pi.address}:32168/dashboard/{action}"))


class Cluster(unittest.TestCase):
    def setUp(self):
        self.pis = self.enterContext(Pis(Path(os.environ["HYPS_SYSTEM"]), 4))

    def assert_printed_commands_work(self, report):
        subscribe, publish = re.findall(r"^  (mosquitto_.*)", report, re.M)
        # A new session has no results from before.
        with in_background(f"{subscribe} -C 1 -i hyps-{time.monotonic_ns()}") as listener:
            wait_until(lambda: shell(publish + "; sleep 1") or listener.poll() is not None,
                       "a result")
            self.assertEqual(json.loads(listener.stdout.read())["top"][0]["label"], "star")

    def assert_up_changes_nothing(self, hosts):
        def processes():
            return output_of("pgrep", "^(hyps-|mosquitto$|etcd$)")
        before = processes()
        report = cluster_sh("up", *hosts)
        self.assertNotRegex(report, r"changed=[1-9]")
        self.assertEqual(processes(), before)

    def assert_down_keeps_the_data(self, hosts):
        output_of("scp", *ROOT.glob("models/shapes.*"), "pi1:")
        self.pis[0].ssh("hyps deploy shapes.onnx --name kept")
        cluster_sh("down", *hosts)
        self.assertIn("pi2 does not run: ", cluster_sh("status", *hosts, code=1))
        self.assertIn("kept: ready", cluster_sh("up", *hosts))

    def assert_secured(self, report, port):
        self.assertIn("survives the loss", report)
        self.assert_printed_commands_work(report)
        keys = KEYS
        password = (keys / "guest-password").read_text().strip()
        self.assertFalse(list(self.pis[0].root.glob("*/hyps/certs/guest-password")))
        printed = re.search(r"Log in as operator, with the password (\S+)", report)[1]
        session = act(self.pis[1], "log-in", {"name": "operator", "password": printed})
        for pi in self.pis[:3]:
            wait_until(lambda: "output" in act(pi, "undrain", session), "an action")
            anonymous = ["mosquitto_pub", "-h", pi.name, "-p", port, "-t", "hyps/query", "-n"]
            self.assertNotEqual(subprocess.run(anonymous, capture_output=True).returncode, 0)
            self.assertIn("<title>hyps", output_of("curl", "--silent", "--cacert", keys / "ca.crt",
                                                   f"https://{pi.address}:32168/"))
            self.assertEqual(dashboard_login(pi, keys, password), 0)
            self.assertNotEqual(dashboard_login(pi, keys, "wrong"), 0)
        self.assertEqual({key.name for key in self.pis[3].root.glob("*/hyps/certs/**/*.key")},
                         {"pi4.key"})
        self.assertEqual([pi.name for pi in self.pis if list(pi.root.glob("*/hyps/certs/ca.key"))],
                         ["pi1"])
        zones = {worker["id"]: worker["zone"] for worker in ask(self.pis[1], "workers")["workers"]}
        self.assertEqual(zones, {"pi1": "safe", "pi2": "safe", "pi3": "safe", "pi4": "open"})

    def test_unfit_machines_are_named_before_anything_changes(self):
        self.assertIn("pi5 is unreachable", cluster_sh("up", "pi1", "pi5", code=1))
        self.pis[1].write("usr/local/bin/dpkg", "#!/bin/sh\necho armhf\n")
        self.pis[1].ssh("sudo chmod +x /usr/local/bin/dpkg")
        self.pis[2].ssh("sudo mount -t tmpfs -o size=1M none /var/tmp")
        self.pis[3].ssh("sudo hostname pi1")
        report = cluster_sh("up", *FOUR, code=1)
        for text in "pi2 runs a 32-bit", "pi3 has only 1 MB", "pi4 has the same host name as pi1":
            self.assertIn(text, report)
        (self.pis[0].root / "etc/sudoers.d/pi").write_text("pi ALL=(ALL) ALL\n")
        self.assertRegex(cluster_sh("up", "pi1", code=1), "(?s)password on pi1.*--ask-become-pass")
        for pi in self.pis:
            self.assertFalse((pi.root / "opt/hyps").exists())
            self.assertFalse((pi.root / "usr/bin/docker").exists())

    def test_the_manual(self):
        up, split, listen, kill, logs, restart, *rest = commands_in("docs/install.md",
                                                                    "Containers on Pis")
        report = shell(up)
        self.assert_printed_commands_work(report)
        self.assertIn("<title>hyps", output_of("curl", "--silent",
                                               re.search(r"Dashboard: (\S+)", report)[1]))
        for worker in ask(self.pis[0], "workers")["workers"]:
            self.assertEqual((worker["zone"], worker["cores"]), ("safe", os.cpu_count()))
        self.assertNotIn(" warning ", self.pis[0].ssh("cd /opt/hyps && docker compose logs"))
        self.assertIn("horizontal", shell(split))
        subscribe, select = listen.split("|")

        def events_during(fault):
            """Returns once all of the manual's 900 images are answered."""
            with in_background(f"exec {subscribe}") as listener:
                time.sleep(1)
                fault()
                events, answered = [], set()
                while len(answered) < 900:
                    events.append(json.loads(listener.stdout.readline()))
                    if events[-1]["event"] == "answered":
                        answered.add(events[-1]["job"])
                listener.terminate()
            self.assertEqual(ask(self.pis[0], "status")["jobs_failed"], 0)
            return events

        # As the manual says, the kill may fall between two tasks.
        for _ in range(5):
            events = events_during(lambda: shell(kill))
            shell(restart)
            if interrupted_tasks(events, "pi2"):
                break
        self.assertIn("pi2", [event["worker"] for event in events if event["event"] == "recovered"])
        printed = subprocess.check_output(select, shell=True, text=True,
                                          input="\n".join(map(json.dumps, events)))
        timeline = shell(logs.replace("JOB", json.loads(printed)["job"]))
        self.assertRegex(timeline, r"(?s)recovered.*answered")

        # Speculative execution may repeat the tasks before the hub can report them as recovered.
        events = events_during(lambda: (shell(kill.splitlines()[0]), self.pis[2].plug(False)))
        self.assertTrue(interrupted_tasks(events, "pi3"))
        wait_until(lambda: [worker["id"] for worker in ask(self.pis[0], "workers")["workers"]
                            if not worker["online"]] == ["pi3"], "pi3 to be offline")
        self.pis[2].plug(True)
        for commands in rest:
            shell(commands)
        self.assert_up_changes_nothing(THREE)

    def test_no_accepted_job_is_lost_in_faults_and_a_change_of_settings(self):
        cluster_sh("up", "--control-nodes", 3, *THREE)
        recorder = Recorder(SimpleNamespace(machines=self.pis[:3]), window=4)
        for is_leader in False, True:
            recorder.wait_for_results(50)
            pi = next(pi for pi in self.pis if (pi.name == recorder.leader_name) == is_leader)
            since = time.monotonic()
            pi.plug(False)
            time.sleep(10)
            recorder.wait_for_results(50)
            print(f"{pi.name} unplugged ({is_leader=}): gap {recorder.longest_gap(since):.1f} s")
            self.assertIn(f"{pi.name} is unreachable", cluster_sh("status", *THREE, code=1))
            pi.plug(True)
            wait_until(lambda: ask(pi, "status")["control"]["survives_failure"], "redundancy")
        since = time.monotonic()
        cluster_sh("up", "--set", "hub.show_pictures=true", *FOUR)
        recorder.wait_for_results(50)
        print(f"change of settings: gap {recorder.longest_gap(since):.1f} s")
        self.assertEqual(recorder.finish(), [])
        print(f"{len(recorder.times)} results, none lost or wrong")
        self.assertIn("show_pictures: true",
                      self.pis[2].ssh("docker exec hyps-hub hyps-hub --print-config"))
        self.assertIn("ghost", cluster_sh("up", "--set", "hub.ghost=1", *FOUR, code=1))
        self.assert_up_changes_nothing(FOUR)

        # A wiped first machine must join the others instead of founding a new cluster.
        cluster_sh("down", "--delete-data", "pi1")
        self.assertFalse(self.pis[0].ssh("docker ps -aq; docker volume ls -q; docker image ls -q"))
        self.assertIn("survives the loss", cluster_sh("up", *FOUR))
        self.assertGreater(ask(self.pis[0], "status")["jobs_done"], 100)

    def test_a_reboot_enables_the_memory_limits_and_a_registry_supplies_the_image(self):
        first, second = self.pis[:2]
        first.ssh("sudo umount /sys/fs/cgroup/memory")
        for pi in first, second:
            pi.write("etc/docker/daemon.json", '{"insecure-registries": ["pi1:5000"]}')
            pi.write("etc/hosts", f"127.0.0.1 localhost {pi.name}\n{first.address} pi1\n")
        self.assertIn("pi1 needs a reboot", cluster_sh("up", "pi1"))
        self.assert_up_changes_nothing(["pi1"])
        self.assertRegex((first.root / "boot/firmware/cmdline.txt").read_text(),
                         r"\Aconsole.* rootwait cgroup_enable=memory cgroup_memory=1\n\Z")
        first.cut_power()
        first.boot()
        self.assertIn("star", first.ssh(INFER))
        self.assertNotIn("reboot", cluster_sh("up", "pi1"))
        limits = first.ssh("docker inspect -f '{{.HostConfig.Memory}}' $(docker ps -q)").split()
        self.assertTrue(all(map(int, limits)) and sum(map(int, limits)) < MEMORY_KB * 1024)
        first.ssh("docker exec hyps-broker test -w /var/lib/hyps/broker")

        first.ssh("sudo apt-get install -qq docker-registry >/dev/null && "
                  "sudo sed -i '/^auth:/,+3d' /etc/docker/registry/config.yml && "
                  "sudo systemctl restart docker-registry && sleep 2 && . /opt/hyps/.env && "
                  "docker tag $IMAGE pi1:5000/hyps && docker push --quiet pi1:5000/hyps")
        report = cluster_sh("up", "--image", "pi1:5000/hyps", "pi1", "pi2")
        self.assert_printed_commands_work(report)
        self.assert_up_changes_nothing(["pi1", "pi2"])

    @unittest.skipUnless(ASSETS, "HYPS_ASSETS names no folder with a detector and a video")
    def test_a_detector_and_cameras_fit_the_memory_limits(self):
        cameras = 12
        detector = os.environ.get("HYPS_YOLO11N", f"{ASSETS}/detectors/yolox_nano.onnx")
        video = self.pis.folder / "camera.mkv"
        run("ffmpeg", "-v", "error", "-stream_loop", 99, "-i", f"{ASSETS}/video/still-640x360.mp4",
            "-c", "copy", video)
        server = self.enterContext(subprocess.Popen(
            [ROOT / "tests/gateway/rtsp_server.py", OBSERVER, "8554", video]))
        self.addCleanup(server.kill)
        cluster_sh("up", *FOUR)
        output_of("scp", detector, "pi1:detector.onnx")
        self.pis[0].ssh("hyps deploy detector.onnx --keep newest")
        for number in range(cameras):
            self.pis[0].ssh(f"hyps camera add c{number} rtsp://admin:s3cret@{OBSERVER}:8554/cam "
                            "--model detector --fps 5 --motion off")
        for control_nodes in 1, 3:
            report = cluster_sh("up", "--control-nodes", control_nodes, *FOUR)
            leader = re.search(r"mosquitto_sub .*-h (\S+)", report)[1]
            topics = shell(f"mosquitto_sub -h {leader} -t 'hyps/camera/+/result' -F %t -W 90 || :")
            self.assertEqual(len(set(topics.split()[-20 * cameras:])), cameras)
            print(f"{control_nodes=}: {len(topics.split())} results in 90 s")
            print(self.pis[0].ssh("hyps camera list; hyps get partitions"))
            for pi in self.pis:
                print(pi.ssh("docker stats --no-stream --format '{{.Name}} {{.MemUsage}}'"))
                self.assertEqual(set(pi.ssh("docker inspect $(docker ps -aq) "
                                            "-f '{{.RestartCount}} {{.State.OOMKilled}}'").split()),
                                 {"0", "false"})

    def secure_three_control_nodes(self, models, *options):
        """Starts open, collects a model, a camera and its events, and then adds --secure."""
        first = self.pis[0]
        report = cluster_sh("up", "--control-nodes", 3, "--open", "pi4", *options, *FOUR)
        self.assertIn("Anyone on this network", report)
        first.ssh(f"hyps deploy {models}/traffic.onnx --keep newest && "
                  f"hyps camera add street {models}/traffic.mp4 --model traffic --on pi1")
        wait_until(lambda: len(ask(first, "events")["events"]) >= 2, "events")
        before = {event["id"] for event in ask(first, "events")["events"]}
        authority, = first.root.glob("var/lib/hyps/hub/control/tls/ca.crt" if options else
                                     "var/lib/docker/volumes/*/_data/control/tls/ca.crt")
        overheard = authority.read_text()
        report = cluster_sh("up", "--secure", "--home-assistant", "--accelerator", "coral", *FOUR)
        print(report[report.index("PLAY RECAP"):])
        self.assertNotEqual(authority.read_text(), overheard)
        self.assertIn("traffic: ready", first.ssh("sudo hyps get status"))
        stored = {event["id"] for event in ask(first, "events --since 1h")["events"]}
        self.assertLessEqual(before, stored)
        wait_until(lambda: {event["id"] for event in ask(first, "events")["events"]} - stored,
                   "a new event")

        entered = dict(re.findall(r"(?m)^  ([A-Z][\w ]+?)  +(\S+)$", report))
        self.assertIn("/config", shell(
            "mosquitto_sub -h {Broker} -p {Port} -i {Client ID} --cert {Client certificate} "
            "--key {Private key} --cafile {Custom CA} -t 'homeassistant/device/+/config' "
            "-F %t -C 1 -W 60".format_map(entered)))
        with in_background(f"exec {sys.executable} -m http.server --bind {OBSERVER} 8000 "
                           f"--directory {ROOT}/models/images 2>/dev/null") as server:
            # This server computes nothing, but only a host with the certificate finds that out.
            self.assertRegex(first.ssh(
                f"sudo hyps accelerator add coral http://{OBSERVER}:8000 --model shapes "
                f"--known {models}/images/star.jpg 2>&1 || :"), "it has no /v2/models/shapes")
            server.terminate()
        first.ssh("sudo hyps camera remove street")
        wait_until(lambda: "gone" in first.ssh("sudo hyps remove traffic && echo gone || :"),
                   "the end of the camera's last frames")
        return report

    def test_a_secured_dashboard_in_a_browser(self):
        report = cluster_sh("up", "--secure", "--control-nodes", 3,
                            "--set", "hub.show_pictures=true",
                            "--set", "hub.store_event_pictures=true", *FOUR)
        subprocess.run(
            ["node", "--test", "--test-concurrency=1", "--test-reporter=spec", "actions_test.js",
             "sessions_test.js"], cwd=os.environ["HYPS_PAGE"], check=True, env=os.environ | {
                 "HYPS_ROOT": str(ROOT), "CHROMIUM": shutil.which("chromium-headless-shell"),
                 "HYPS_MACHINES": " ".join(FOUR),
                 "HYPS_DASHBOARDS": " ".join(re.findall(r"Dashboard: (\S+)", report))})

    def test_the_readme(self):
        up, kill = commands_in("README.md", "On Raspberry Pis")
        for count, verb in enumerate([" up ", " up --secure "], 1):
            report = shell(up.replace(" up ", verb))
            self.assert_printed_commands_work(report)
            shell(re.search(r"mosquitto_pub .*", report)[0] + " --repeat 900")
            self.assertGreaterEqual(shell(kill).count("pi2 crashed"), count)
            wait_until(lambda: all(worker["online"] for worker in
                                   ask(self.pis[0], "workers")["workers"]), "pi2's worker")
        printed = re.search(r"Log in as operator, with the password (\S+)", report)[1]
        session = act(self.pis[0], "log-in", {"name": "operator", "password": printed})
        self.assertIn("max_model_bytes", act(self.pis[0], "check", session))
        self.assertIn("star", self.pis[0].ssh(INFER))
        self.assertIn("survives the loss", cluster_sh("up", "--control-nodes", 3, *THREE))
        wait_until(lambda: "max_model_bytes" in act(self.pis[2], "check", session), "the session")

    def check_floating_address(self, *options):
        def holders():
            return [pi for pi in self.pis[:3]
                    if FLOATING in output_of("ip", "-n", pi.name, "address")]

        own = "# This file is the user's.\n"
        self.pis[1].install("keepalived")
        self.pis[1].write("etc/keepalived/keepalived.conf", own)
        cluster_sh("up", "--control-nodes", 3, *options, *THREE)
        report = cluster_sh("up", "--floating-address", FLOATING, *THREE)
        self.assertEqual(re.findall(r"mosquitto_.* -h (\S+)", report), [FLOATING] * 2)
        self.assert_printed_commands_work(report)
        self.assert_up_changes_nothing(THREE)

        leader, = holders()
        leader.plug(False)
        wait_until(lambda: {*holders()} - {leader}, "the move")
        self.assert_printed_commands_work(report)
        leader.plug(True)
        wait_until(lambda: ask(leader, "status")["control"]["survives_failure"], "redundancy")
        self.assertIn(FLOATING, cluster_sh("status", *THREE))
        leader.ssh("sudo systemctl stop hyps-floating-address")
        self.assertIn("does not run: floating-address", cluster_sh("status", *THREE, code=1))

        cluster_sh("down", *THREE)
        self.assertEqual(holders(), [])
        self.assertIn(FLOATING, cluster_sh("up", *THREE))
        self.assertEqual(len(holders()), 1)
        self.assertNotIn(FLOATING, cluster_sh("up", "--floating-address", "none", *THREE))
        self.assertEqual(holders(), [])
        for pi in self.pis:
            self.assertFalse(list(pi.root.glob("etc/systemd/system/**/hyps-floating-address*")))
        self.assertEqual((self.pis[1].root / "etc/keepalived/keepalived.conf").read_text(), own)

    def test_a_floating_address_for_secured_containers(self):
        self.check_floating_address("--secure")

    def test_a_floating_address_for_the_package(self):
        self.check_floating_address("--package")

    def test_secured_containers(self):
        report = self.secure_three_control_nodes("/usr/local/share/hyps/models")
        self.assert_secured(report, "1883")
        self.assertIn("star", self.pis[1].ssh(INFER))
        self.assert_up_changes_nothing(FOUR)
        self.assert_down_keeps_the_data(FOUR)
        self.pis[0].ssh("sudo hyps certs issue alice")
        self.pis[3].ssh("sudo hostname alice")
        self.assertIn("certificate alice", cluster_sh("up", *FOUR, code=1))

    def test_the_secured_package(self):
        report = self.secure_three_control_nodes("/usr/share/hyps/models", "--package",
                                                 "--set", "hub.show_pictures=true")
        self.assert_secured(report, "1884")

        def stores_set_aside():
            return [len(list(pi.root.glob("var/lib/hyps/hub.old-*"))) for pi in self.pis]
        self.assertEqual(stores_set_aside(), [0, 1, 1, 0])
        self.assertIn("show_pictures: true", self.pis[2].ssh(
            "sudo hyps-hub --config /etc/hyps/hub.yaml --print-config"))
        self.assert_up_changes_nothing(FOUR)
        for command, is_listed in ("issue", True), ("revoke", False):
            self.pis[0].ssh(f"sudo hyps certs {command} alice")
            for pi in self.pis[1:3]:
                wait_until(lambda: is_listed == ("user alice" in pi.ssh(
                    "sudo cat /etc/hyps/certs/acl")), "the access policy")
        self.assert_down_keeps_the_data(FOUR)
        rebuilt = self.pis.folder / "rebuilt.deb"
        run("dpkg-deb", "--raw-extract", PACKAGE, self.pis.folder / "deb")
        (self.pis.folder / "deb/usr/share/hyps/rebuilt").touch()
        output_of("dpkg-deb", "-Zgzip", "--build", self.pis.folder / "deb", rebuilt)
        self.assertIn("kept: ready", cluster_sh("up", f"--package={rebuilt}", *FOUR))
        for pi in self.pis:
            self.assertTrue((pi.root / "usr/share/hyps/rebuilt").exists())
        self.assertEqual(stores_set_aside(), [0, 1, 1, 0])
        cluster_sh("down", "--delete-data", *FOUR)
        for pi in self.pis:
            self.assertFalse(list(pi.root.glob("*/hyps")) + list(pi.root.glob("var/lib/hyps")))


class Home(unittest.TestCase):
    """pi1 has the defaults of Raspberry Pi OS and DietPi. pi2 is the rest of a home network."""
    PASSWORD = " it's {{ $ecret }} \\ü"

    def setUp(self):
        self.pi, self.home = self.enterContext(Pis(Path(os.environ["HYPS_SYSTEM"]), 2))
        self.pi.install("avahi-daemon libnss-mdns")
        self.pi.ssh("sudo systemctl start avahi-daemon && "
                    "sudo ln -sf /usr/share/zoneinfo/Asia/Tokyo /etc/localtime")
        self.pi.write("etc/docker/daemon.json", '{"log-driver": "journald"}')
        self.pi.write("etc/sudoers.d/pi", "Defaults timestamp_type=global\npi ALL=(ALL) ALL\n")
        subprocess.run(["chroot", self.pi.root, "chpasswd"], input=f"pi:{self.PASSWORD}".encode(),
                       check=True)
        self.pi.write("etc/hyps/mosquitto.d/home.conf", "".join(
            f"connection {name}\naddress {host}\nrestart_timeout 2\ntopic {name} out\n"
            f"notification_topic bridge/{name}\n"
            for name, host in (("mdns", "pi2.local"), ("dns", "home.example"))))

        self.home.write("etc/mosquitto/conf.d/open.conf", "listener 1883\nallow_anonymous true\n")
        run("ffmpeg", "-v", "error", "-ss", 3, "-i", ROOT / "models/traffic.mp4", "-frames:v", 1,
            self.home.root / "srv/street.jpg")
        self.home.install("avahi-daemon dnsmasq-base mosquitto")
        self.home.ssh(
            "sudo systemctl start avahi-daemon mosquitto && "
            "sudo systemd-run --quiet python3 -m http.server --directory /srv 80 && "
            f"sudo dnsmasq --no-resolv --host-record=home.example,{self.home.address}")

    def sudo(self, command):
        return self.pi.ssh(f"printf '%s\\n' {shlex.quote(self.PASSWORD)} | sudo -Sp '' {command}")

    def cluster_sh(self, *words, password=PASSWORD, code=0):
        done = run_in_terminal([ROOT / "deploy/cluster.sh", *words], password)
        self.assertEqual(done.returncode, code, done.stdout)
        self.assertEqual(len(re.findall(r"(?im)^[^:\n]*password[^:\n]*: \r$", done.stdout)), 1)
        self.assertNotIn("ecret", done.stdout)
        return done.stdout

    def wait_for_bridge(self, name):
        state = f"mosquitto_sub -h pi2 -t bridge/{name} -C 1 -W 2 2>/dev/null || :"
        wait_until(lambda: shell(f"sleep 1; {state}") == "1\n", f"the bridge {name}")

    def use_dns_server(self, address):
        """Replaces the file, as NetworkManager does."""
        self.pi.write("etc/resolv.new", f"nameserver {address}\n")
        (self.pi.root / "etc/resolv.new").replace(self.pi.root / "etc/resolv.conf")

    def assert_is_tokyo_time(self, text):
        shown = datetime.fromisoformat(re.search(r"[\d-]{10}.[\d:]{8}", text)[0] + "+09:00")
        self.assertLess(abs(datetime.now(timezone.utc) - shown), timedelta(minutes=20))

    def test_password_logs_names_time_zone_and_usb_camera(self):
        pi = self.pi
        self.sudo("true")  # The cached password must not hide a wrong one.
        self.assertIn("refused the password on pi1",
                      self.cluster_sh("up", "pi1", password="wrong", code=1))
        self.assertFalse((pi.root / "opt/hyps").exists())
        self.use_dns_server(pi.address)  # No server runs there.
        self.cluster_sh("up", "pi1")
        pi.cut_power()
        pi.boot()
        self.assertEqual(pi.ssh("docker info --format {{.LoggingDriver}}"), "journald\n")
        self.wait_for_bridge("mdns")
        self.assertIn("pi1 runs: ", self.cluster_sh("status", "pi1", "--", "--ask-become-pass"))

        self.sudo("systemctl restart avahi-daemon")
        pi.ssh("hyps --broker pi1.local deploy /usr/local/share/hyps/models/traffic.onnx "
               "--keep newest")
        pi.ssh("hyps camera add street http://pi2.local/street.jpg --model traffic --fps 2")
        wait_until(lambda: "enter" in pi.ssh("hyps get events"), "an event")
        self.assert_is_tokyo_time(pi.ssh("hyps get events"))
        self.assert_is_tokyo_time(pi.ssh("docker logs --tail 1 hyps-hub 2>&1"))

        self.use_dns_server(self.home.address)
        self.wait_for_bridge("dns")
        pi.ssh("hyps camera add street http://home.example/street.jpg --model traffic --fps 2")

        # This is the device /dev/zero, so a gateway that may open it finds no video.
        recipe, = re.findall(r"```yaml\n(.*?)```", (ROOT / "docs/camera.md").read_text(), re.S)
        pi.write("opt/hyps/compose.override.yaml", recipe)
        device = re.search(r"/dev/v4l/[^:]*", recipe)[0]
        self.sudo(f"sh -ec 'mkdir -p /dev/v4l/by-id; mknod -m 660 /dev/video7 c 1 5; "
                  f"chgrp video /dev/video7; ln -s /dev/video7 {device}'")
        self.cluster_sh("up", "pi1", "--", "-K")
        self.assertIn("no usable video", pi.ssh(
            "hyps camera add usb /dev/video0 --model traffic --size 640 --on pi1 2>&1 || :"))

        self.cluster_sh("down", "--delete-data", "pi1")
        self.assertFalse(pi.ssh("docker ps -aq; systemctl list-unit-files -q 'hyps-*' || :"))


if __name__ == "__main__":
    run_tests(PACKAGE)
