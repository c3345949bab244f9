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
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta, timezone
from pathlib import Path
from types import SimpleNamespace

from pis import MEMORY_KB, ROOT, Pis, ask, cluster_sh, output_of, run, run_tests, wait_until
from closed import (assert_client_is_confined, assert_passwords_spread,
                    assert_strangers_get_nothing, connection_in, open_link, password_in, refusal)
from history import Recorder
from machines import OBSERVER
from terminal import run_in_terminal

ASSETS = os.environ.get("HYPS_ASSETS")
VERSION = re.search(r"hyps VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())[1]
ARCHITECTURE = output_of("dpkg", "--print-architecture").strip()
PACKAGE = ROOT / f"build/hyps_{VERSION}+deb13_{ARCHITECTURE}.deb"
MODELS = "/usr/local/share/hyps/models"
INFER = f"hyps infer {MODELS}/images/star.jpg"
PORTS = [8883, 9184, 32168]
CONTROL_PORTS = [2390, 2391, 2392]
KEYS = Path.home() / ".hyps/clusters/pi1"
THREE = ["pi1", "pi2", "pi3"]
FOUR = [*THREE, "pi4"]
FLOATING = "10.77.0.50"
STORE = "/var/lib/docker/volumes/hyps_hub/_data"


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


def act(pi, action, login):
    return json.loads(output_of(
        "curl", "--silent", "--cacert", KEYS / "ca.crt", "--data", json.dumps({"name": "pi3"}),
        "--header", f"Hyps-Login: {json.dumps(login)}",
        f"https://{pi.address}:32168/dashboard/{action}"))


def processes():
    return set(output_of("pgrep", "^(hyps-|mosquitto$|etcd$)").split())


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
        curl, = re.findall(r"^  (curl .*)", report, re.M)
        self.assertIn('"star"', shell(f"{curl} --silent"))

    def assert_closed(self, report, ports, models=MODELS):
        """The cluster has three machines, and pi4 is a stranger."""
        self.assert_printed_commands_work(report)
        open_link(report)
        assert_strangers_get_nothing(self, self.pis[3], self.pis[:3], ports)
        assert_client_is_confined(self, self.pis[0], report, models)
        password = password_in(report)
        self.assertNotIn(password, report.partition("PLAY RECAP")[0])
        for pi in self.pis[:3]:
            self.assertIn("star", pi.ssh(f"hyps infer {models}/images/star.jpg"))
            self.assertNotIn(password, pi.ssh("sudo journalctl"))
            self.assertEqual(pi.ssh(
                f"sudo -u nobody grep -rlsF -e {password} -e 'PRIVATE KEY' /etc/hyps /opt/hyps "
                "/home --exclude=hyps.deb || :"), "")

    def assert_additions_restart_nothing(self):
        """The cluster has three control nodes. It gets a password, and pi4 in the open zone."""
        before = processes()
        assert_passwords_spread(self, self.pis[:3])
        cluster_sh("up", "--open", "pi4", *FOUR)
        self.assertLess(before, processes())
        self.assertEqual({key.name for key in self.pis[3].root.glob("*/hyps/certs/**/*.key")},
                         {"pi4.key"})
        self.assertEqual([pi.name for pi in self.pis if list(pi.root.glob("*/hyps/certs/ca.key"))],
                         ["pi1"])
        zones = {worker["id"]: worker["zone"] for worker in ask(self.pis[1], "workers")["workers"]}
        self.assertEqual(zones, {"pi1": "safe", "pi2": "safe", "pi3": "safe", "pi4": "open"})

    def assert_up_changes_nothing(self, hosts):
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

    def assert_saved_files_reach_the_disk(self):
        pi = self.pis[1]
        odd = '/var/lib/it\'s a "folder", with: $signs'
        pi.ssh(f"sudo mkdir /data {shlex.quote(odd)} && sudo ln -s /var/lib /data/link")

        def saves(folder, path):
            command = f"cd {shlex.quote(folder)} && {INFER} --save {shlex.quote(path)}"
            said = pi.ssh(f"sudo sh -c {shlex.quote(command)} 2>&1; echo exit $?")
            is_saved = said.endswith("exit 0\n")
            found = pi.ssh(f"sudo cat {shlex.quote(str(Path(folder, path)))} 2>/dev/null || :")
            self.assertEqual("star" in found, is_saved, said)
            return is_saved
        for folder, path in (("/data", "a.csv"), ("/", "/data/b.csv"), (odd, "c.csv"),
                             ("/root", "d.csv"), ("/", "/dev/shm/e.csv"), ("/var/log", "f.csv")):
            self.assertTrue(saves(folder, path), (folder, path))
        for folder, path in (("/", "g.csv"), ("/etc", "h.csv"), ("/usr/local", "i.csv"),
                             ("/root", "/var/lib/j.csv"), ("/data", "link/k.csv")):
            self.assertFalse(saves(folder, path), (folder, path))

    def assert_backup_from_another_machine_restores(self):
        first, second = self.pis[:2]
        first.ssh(f"hyps deploy {MODELS}/shapes.onnx --name saved")
        backup, restore, *_ = commands_in("docs/upgrade.md", "Backup")
        second.ssh(backup)
        self.assertEqual(second.ssh("stat -c %a monday"), "700\n")
        first.ssh("hyps remove saved")
        shell("ssh pi2 tar -c monday | ssh pi1 tar -x")
        first.ssh("set -e\n" + restore.replace("sudo systemctl", "docker").replace(
            "/var/lib/hyps/hub", STORE))
        wait_until(lambda: '"star"' in first.ssh(f"{INFER} --model saved -o json || :"),
                   "the restored model")
        first.ssh("hyps remove saved")

    def assert_deleting_keeps_the_users_files(self, hosts):
        pi = self.pis[0]
        pi.ssh(f"sudo mkdir {STORE}/backups && sudo cp -a monday {STORE}/backups")  # As 0.7.0 did.
        pi.write("opt/hyps/compose.override.yaml", "services: {}\n")
        pi.ssh("docker volume create --label com.docker.compose.project=hyps hyps_mine")
        said = cluster_sh("down", "--delete-data", *hosts)
        pi.ssh("sudo diff -r monday " + re.search(r"/var/backups/\S+", said)[0] + "/monday")
        self.assertEqual(pi.ssh("ls -A /opt/hyps; docker volume ls -q").split(),
                         ["compose.override.yaml", "hyps_mine"])
        for other in self.pis[1:]:
            self.assertFalse((other.root / "opt/hyps").exists())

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
        self.assertNotIn(" warning ", self.pis[0].ssh("cd /opt/hyps && docker compose logs"))
        self.assert_closed(report, [1883, 8080, *PORTS])
        listen, kill = (text.replace("PASSWORD", password_in(report)) for text in (listen, kill))
        for worker in ask(self.pis[0], "workers")["workers"]:
            self.assertEqual((worker["zone"], worker["cores"]), ("safe", os.cpu_count()))
        self.assert_saved_files_reach_the_disk()
        self.assert_backup_from_another_machine_restores()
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
        assert_strangers_get_nothing(self, self.pis[3], self.pis[:3],
                                     [1883, 8080, *PORTS, *CONTROL_PORTS])
        self.assert_additions_restart_nothing()
        self.assert_deleting_keeps_the_users_files(FOUR)

    def test_no_accepted_job_is_lost_in_faults_and_a_change_of_settings(self):
        cluster_sh("up", "--control-nodes", 3, "--anonymous", *THREE)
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
        cluster_sh("up", "--no-anonymous", *FOUR)
        for pi in self.pis[:3]:
            self.assertIn("authori", refusal(["-h", pi.address]))

        # A wiped first machine must join the others instead of founding a new cluster.
        cluster_sh("down", "--delete-data", "pi1")
        self.assertFalse(self.pis[0].ssh("docker ps -aq; docker volume ls -q; docker image ls -q"))
        shell(re.search(r"scp .*authority.tar'", " ".join(
            cluster_sh("up", *FOUR, code=1).split()))[0])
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
        with ThreadPoolExecutor() as pool:
            rebooted = pool.submit(first.follow_reboot)
            done = run_in_terminal([ROOT / "deploy/cluster.sh", "up", "pi1"], "")
            self.assertEqual(done.returncode, 0, done.stdout)
            rebooted.result()
        self.assertNotIn("needs a reboot", done.stdout)
        self.assertIn("star", first.ssh(INFER))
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
            topics = shell(f"mosquitto_sub {shlex.join(connection_in(report))} "
                           "-t 'hyps/camera/+/result' -F %t -W 90 || :")
            self.assertEqual(len(set(topics.split()[-20 * cameras:])), cameras)
            print(f"{control_nodes=}: {len(topics.split())} results in 90 s")
            print(self.pis[0].ssh("hyps camera list; hyps get partitions"))
            for pi in self.pis:
                print(pi.ssh("docker stats --no-stream --format '{{.Name}} {{.MemUsage}}'"))
                self.assertEqual(set(pi.ssh("docker inspect $(docker ps -aq) "
                                            "-f '{{.RestartCount}} {{.State.OOMKilled}}'").split()),
                                 {"0", "false"})

    def secure_three_control_nodes(self, models, *options):
        """Collects a model, a camera and its events, and then adds --secure."""
        first = self.pis[0]
        password = password_in(cluster_sh("up", "--control-nodes", 3, *options, *THREE))
        first.ssh(f"hyps deploy {models}/traffic.onnx --keep newest && "
                  f"hyps camera add street {models}/traffic.mp4 --model traffic --on pi1")
        wait_until(lambda: len(ask(first, "events")["events"]) >= 2, "events")
        before = {event["id"] for event in ask(first, "events")["events"]}
        report = cluster_sh("up", "--secure", "--home-assistant", *THREE)
        print(report[report.index("PLAY RECAP"):])
        self.assertEqual(password_in(report), password)
        self.assertIn("survives the loss", report)
        stored = {event["id"] for event in ask(first, "events --since 1h")["events"]}
        self.assertLessEqual(before, stored)
        wait_until(lambda: {event["id"] for event in ask(first, "events")["events"]} - stored,
                   "a new event")

        entered = dict(re.findall(r"(?m)^  ([A-Z][\w ]+?)  +([^\s,]+)", report))
        self.assertIn("/config", shell(
            "mosquitto_sub -h {Broker} -p {Port} -u {Username} -P {Password} --cafile {Custom CA} "
            "-t 'homeassistant/device/+/config' -F %t -C 1 -W 60".format_map(entered)))
        with in_background(f"exec {sys.executable} -m http.server --bind {OBSERVER} 8000 "
                           f"--directory {ROOT}/models/images 2>/dev/null") as server:
            # This server computes nothing, but only a host that reaches the broker finds that out.
            self.assertRegex(first.ssh(
                f"hyps accelerator add coral http://{OBSERVER}:8000 --model shapes "
                f"--known {models}/images/star.jpg 2>&1 || :"), "it has no /v2/models/shapes")
            server.terminate()
        first.ssh("hyps camera remove street")
        wait_until(lambda: "gone" in first.ssh("hyps remove traffic && echo gone || :"),
                   "the end of the camera's last frames")

        link = re.search(r"#login=(\S+)", first.ssh("sudo hyps access"))[1]
        session = act(self.pis[1], "log-in", {"link": link})
        for pi in self.pis[:3]:
            wait_until(lambda: "output" in act(pi, "undrain", session), "an action")
        return report

    def test_a_secured_dashboard_in_a_browser(self):
        cluster_sh("up", "--secure", "--control-nodes", 3, "--set", "hub.show_pictures=true",
                   "--set", "hub.store_event_pictures=true", *FOUR)
        subprocess.run(
            ["node", "--test", "--test-concurrency=1", "--test-reporter=spec", "actions_test.js",
             "sessions_test.js"], cwd=os.environ["HYPS_PAGE"], check=True, env=os.environ | {
                 "HYPS_ROOT": str(ROOT), "CHROMIUM": shutil.which("chromium-headless-shell"),
                 "HYPS_MACHINES": " ".join(FOUR),
                 "HYPS_DASHBOARDS": " ".join(f"https://{pi.address}:32168" for pi in self.pis[:3])})

    def test_the_readme(self):
        up, kill = commands_in("README.md", "On Raspberry Pis")
        report = shell(up)
        self.assert_printed_commands_work(report)
        open_link(report)
        shell(re.search(r"mosquitto_pub .*", report)[0] + " --repeat 900")
        self.assertIn("pi2 crashed", shell(kill))
        certificate = re.search(r"HYPS_BROKER_CERTIFICATE=(\S+).crt", report)[1]
        shell(f"mosquitto_sub -h pi1 -p 8883 --cafile {KEYS}/ca.crt --cert {certificate}.crt "
              f"--key {certificate}.key -t hyps/status -C 1 -W 60")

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
        self.assertIn(f"-h {FLOATING} ", self.pis[0].ssh("sudo hyps access"))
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
        report = self.secure_three_control_nodes(MODELS)
        self.assert_closed(report, [1883, 8884, *PORTS, *CONTROL_PORTS])
        self.assert_additions_restart_nothing()
        self.assert_up_changes_nothing(FOUR)
        self.assert_down_keeps_the_data(FOUR)
        self.pis[0].ssh("sudo hyps certs issue alice")
        self.pis[3].ssh("sudo hostname alice")
        self.assertIn("certificate alice", cluster_sh("up", *FOUR, code=1))

    def test_the_package(self):
        report = cluster_sh("up", "--package", *THREE)
        self.assert_closed(report, [1884, 8080, *PORTS], "/usr/share/hyps/models")
        self.assertIn("survives the loss", cluster_sh("up", "--control-nodes", 3, *THREE))
        assert_strangers_get_nothing(self, self.pis[3], self.pis[:3],
                                     [1884, 8080, *PORTS, *CONTROL_PORTS])
        self.assert_additions_restart_nothing()
        self.assert_up_changes_nothing(FOUR)

    def test_the_secured_package(self):
        models = "/usr/share/hyps/models"
        report = self.secure_three_control_nodes(models, "--package",
                                                 "--set", "hub.show_pictures=true")
        self.assert_closed(report, [1884, 8884, *PORTS, *CONTROL_PORTS], models)
        self.assertIn("show_pictures: true", self.pis[2].ssh(
            "sudo hyps-hub --config /etc/hyps/hub.yaml --print-config"))
        self.assert_additions_restart_nothing()
        self.assert_up_changes_nothing(FOUR)
        self.assert_down_keeps_the_data(FOUR)
        rebuilt = self.pis.folder / "rebuilt.deb"
        run("dpkg-deb", "--raw-extract", PACKAGE, self.pis.folder / "deb")
        (self.pis.folder / "deb/usr/share/hyps/rebuilt").touch()
        output_of("dpkg-deb", "-Zgzip", "--build", self.pis.folder / "deb", rebuilt)
        self.assertIn("kept: ready", cluster_sh("up", f"--package={rebuilt}", *FOUR))
        for pi in self.pis:
            self.assertTrue((pi.root / "usr/share/hyps/rebuilt").exists())
            self.assertFalse(list(pi.root.glob("var/lib/hyps/hub.old-*")))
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
