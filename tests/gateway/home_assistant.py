"""The real Home Assistant, directly and behind a bridge, and ntfy. See home_assistant.sh."""
import json
import os
import re
import shutil
import subprocess
import sys
import time
import unittest
import urllib.error
import urllib.request
from pathlib import Path

from crossings import CLIP
from installation import ROOT, Installation, eventually, free_port
from secured import SecuredInstallation
from sources import start_webcam

sys.path.append(str(ROOT / "tests/bench"))
from pi_cluster import PiCluster  # noqa: E402

PROGRAMS = Path(os.environ["HOME_PREFIX"], "bin")


def fetch(url):
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url) as reply:
            return reply.read()
    except urllib.error.URLError:
        return b""


class HomeAssistant(unittest.TestCase):
    installation, certs = Installation, []

    def connect(self):
        """Chooses Home Assistant's broker, and returns further settings of the cluster's."""
        self.broker_port = free_port()
        self.site.broker("home", self.broker_port)
        bridge = re.search("```conf\n(.*?)```", (ROOT / "docs/home-assistant.md").read_text(), re.S)
        return re.sub("address .*", f"address 127.0.0.1:{self.broker_port}", bridge[1])

    def setUp(self):
        self.site, self.http_port = self.enterContext(self.installation()), free_port()
        self.site.start(self.connect(),
                        {"home_assistant": "homeassistant", "home_assistant_labels": "person,car",
                         "show_pictures": "true"})
        blueprints = self.site.home / "config/blueprints/automation"
        shutil.copytree(ROOT / "deploy/home-assistant", blueprints / "hyps")
        (self.site.home / "config/configuration.yaml").touch()
        self.start_home()

    def start_home(self):
        with (self.site.home / "assistant.log").open("a") as log:
            self.home = subprocess.Popen(
                [PROGRAMS / "python", "-B", ROOT / "tests/gateway/home_assistant_host.py",
                 self.site.home / "config", str(self.broker_port), str(self.http_port),
                 *self.certs],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True)
        self.enterContext(self.home)
        self.addCleanup(self.home.kill)

    def ask(self, **request):
        print(json.dumps(request), file=self.home.stdin, flush=True)
        line = self.home.stdout.readline()
        self.assertTrue(line, self.site.log("assistant"))
        return json.loads(line)

    def state(self, entity):
        return self.ask()["states"].get(entity, {}).get("state")

    def becomes(self, entity, pattern):
        eventually(lambda: re.fullmatch(pattern, str(self.state(entity))))

    def test_a_camera_from_discovery_to_removal(self):
        site = self.site
        site.hyps("deploy", ROOT / "models/traffic.onnx")
        site.hyps("camera", "add", "street", CLIP, "--model", "traffic", "--line",
                  "gate=0.5,0,0.5,1", "--zone", "road=0,0,1,0,1,1,0,1")
        self.becomes("switch.street_enabled", "on")
        inputs = {"all": {}, "cars": {"labels": ["Vehicle"], "places": ["gate"]},
                  "never": {"after": time.strftime("%H:00:00", time.gmtime(time.time() + 7200)),
                            "before": time.strftime("%H:30:00", time.gmtime(time.time() + 7200))}}
        self.ask(automation=[
            {"id": phone, "alias": phone, "use_blueprint": {"path": "hyps/notify.yaml", "input": {
                "cameras": ["event.street_events"], "notifier": f"notify.{phone}", **more}}}
            for phone, more in inputs.items()])

        def received(phone):
            return [one for one in self.ask()["notifications"] if one["phone"] == phone]

        eventually(lambda: received("cars"))
        eventually(lambda: any(one["message"] == "person entered road" for one in received("all")))
        self.assertEqual(received("never"), [])
        for one in received("cars"):
            self.assertEqual((one["data"]["priority"], one["data"]["ttl"]), ("high", 0))
            self.assertRegex(one["message"], "^car crossed gate, going (left|right)$")
            self.assertEqual(one["title"], "street")
        image = fetch(f"http://127.0.0.1:{self.http_port}" + received("cars")[0]["data"]["image"])
        self.assertEqual(image[:2], b"\xff\xd8")
        for entity, pattern in (("sensor.street_gate_crossings", r"[1-9]\d*"),
                                ("sensor.street_answer", "car|person"),
                                ("binary_sensor.street_car", "on"),
                                ("sensor.street_road_car_count", "[1-9]"),
                                ("binary_sensor.street_car_occupancy", "on")):
            self.becomes(entity, pattern)
        states = self.ask()["states"]
        self.assertEqual([name for name, one in states.items()
                          if one["state"] in ("unknown", "unavailable")], [])

        count = int(states["sensor.street_gate_crossings"]["state"])
        self.ask(call=["switch", "turn_off", {"entity_id": "switch.street_enabled"}])
        self.becomes("switch.street_enabled", "off")
        self.becomes("binary_sensor.street_car", "unavailable")
        self.assertEqual(site.json("camera", "list")[0]["state"], "off")
        self.home.stdin.close()
        self.home.wait(60)
        self.start_home()
        self.becomes("switch.street_enabled", "off")
        self.ask(call=["switch", "turn_on", {"entity_id": "switch.street_enabled"}])
        self.becomes("sensor.street_gate_crossings", r"\d+")
        self.assertGreaterEqual(int(self.state("sensor.street_gate_crossings")), count)

        site.hyps("camera", "set", "street", "--webhook", f"http://127.0.0.1:{site.http_port}/")
        self.becomes("switch.street_notifications", "on")
        self.ask(call=["switch", "turn_off", {"entity_id": "switch.street_notifications"}])
        self.becomes("switch.street_notifications", "off")
        self.assertTrue(site.json("camera", "list")[0]["mute"])

        site.hyps("camera", "set", "street", "--line", "gate=")
        self.becomes("sensor.street_gate_crossings", "None")
        self.becomes("binary_sensor.street_car", "on")
        site.hyps("camera", "remove", "street")
        eventually(lambda: not [name for name in self.ask()["registered"] if "street" in name])
        self.assertEqual(site.log("assistant"), "")

    def test_the_cluster_and_each_worker(self):
        for entity in "cluster", "worker_w1", "worker_w2":
            self.becomes(f"binary_sensor.hyps_{entity}", "off")
        self.site.kill("w2")
        for entity, state in ("cluster", "on"), ("worker_w2", "on"), ("worker_w1", "off"):
            self.becomes(f"binary_sensor.hyps_{entity}", state)
        self.site.hyps("drain", "w2", "--forget")
        self.becomes("binary_sensor.hyps_cluster", "off")
        self.becomes("binary_sensor.hyps_worker_w2", "None")
        self.assertEqual(self.site.log("assistant"), "")


class BridgedFromASecuredCluster(HomeAssistant):
    installation = SecuredInstallation


class WithItsCertificate(BridgedFromASecuredCluster):
    def connect(self):
        self.site.issue("home-assistant", "home-assistant")
        self.broker_port, self.certs = self.site.users_port, [self.site.certs / "home-assistant"]
        return ""


class Ntfy(unittest.TestCase):
    def test_a_notification_has_the_image(self):
        site, address = self.enterContext(Installation()).start(), f"127.0.0.1:{free_port()}"
        site.spawn("ntfy", PROGRAMS / "ntfy", "serve", "--listen-http", address, "--base-url",
                   f"http://{address}", "--attachment-cache-dir", "attachments")
        site.hyps("camera", "add", "door", start_webcam(site).url + "/stream", "--only", "person",
                  "--display-name", "Haustür", "--webhook", f"http://{address}/door",
                  "--webhook-picture", "full")
        message = json.loads(eventually(lambda: fetch(f"http://{address}/door/json?poll=1")))
        self.assertEqual((message["title"], message["message"]), ("Haustür", "Person entered"))
        self.assertEqual(fetch(message["attachment"]["url"])[:2], b"\xff\xd8")

    def test_its_default_settings_get_the_sentence(self):
        site, address = self.enterContext(Installation()).start(), f"127.0.0.1:{free_port()}"
        site.spawn("ntfy", PROGRAMS / "ntfy", "serve", "--listen-http", address)
        site.hyps("camera", "add", "door", start_webcam(site).url + "/stream", "--only", "person",
                  "--webhook", f"http://{address}/door",
                  "--webhook-picture", "full")
        message = json.loads(eventually(lambda: fetch(f"http://{address}/door/json?poll=1")))
        self.assertEqual(message["message"], "Person entered")
        eventually(lambda: "attachments not allowed" in site.hyps("get", "status"))

    @unittest.skipUnless(os.geteuid() == 0, "emulated devices need root")
    def test_a_pulled_cable_gives_one_message_and_its_return_another(self):
        cluster, address = self.enterContext(PiCluster()), "10.77.0.1:8000"
        cluster.start(3, "64M", "pi5:80", 0.25, limits_services=False)
        cluster.spawn("hub", PROGRAMS / "ntfy", "serve", "--listen-http", address)
        cluster.deploy(ROOT / "models/shapes.onnx")
        eventually(lambda: fetch(f"http://{address}/v1/health"))
        cluster.hyps("alerts", "--webhook", f"http://{address}/pis", "--test")

        def messages():
            lines = fetch(f"http://{address}/pis/json?poll=1").splitlines()
            time.sleep(0.5)  # ntfy limits the rate of requests.
            return [json.loads(line)["message"] for line in lines][1:]

        def cable(state):
            subprocess.run(["ip", "-n", f"hyps-{cluster.name}-switch", "link", "set", "port-3",
                            state], check=True)

        cable("down")
        pulled = time.monotonic()
        [message] = eventually(messages)
        print(f"After {time.monotonic() - pulled:.1f} s, ntfy has: {message}")
        self.assertRegex(message, "^w3 ")
        cable("up")
        time.sleep(60)
        self.assertRegex(eventually(lambda: messages()[1:])[0], "^Resolved after .*: w3 is offline")
        self.assertEqual(len(messages()), 2)
