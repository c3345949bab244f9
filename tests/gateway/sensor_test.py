"""What Home Assistant sees on its own broker, behind the bridge that the manual describes."""
import json
import re
import subprocess
import unittest

import jinja2

from installation import ROOT, Installation, eventually, free_port, jpeg
from sources import start_webcam


class Sensors(unittest.TestCase):
    def setUp(self):
        self.site, port = self.enterContext(Installation()), free_port()
        self.site.broker("home", port)
        manual = (ROOT / "docs/home-assistant.md").read_text()
        bridge = "".join(re.findall("```conf\n(.*?)```", manual, re.S)).replace("/live/", "/det/")
        self.site.start(re.sub("address .*", f"address 127.0.0.1:{port}", bridge),
                        {"home_assistant": "homeassistant", "home_assistant_off_s": 3,
                         "home_assistant_labels": " pERSON , unicorn"})
        self.home = self.site.subscribe("#", port)

    def devices(self):
        return [json.loads(text) for topic, text in list(self.home.latest.items())
                if topic.endswith("/config") and text and b'"model":"cluster"' not in text]

    def person(self):
        latest = self.home.latest
        for device in self.devices():
            if any(latest.get(one["topic"]) != one.get("payload_available", "online").encode()
                   for one in device["availability"]):
                return "unavailable"
            sensor, = (one for one in device["components"].values() if one["name"] == "pERSON")
            if state := latest.get(device["state_topic"]):
                template = jinja2.Template(sensor["value_template"])
                return template.render(value_json=json.loads(state))

    def counters(self):
        device, = self.devices()
        state = json.loads(self.home.latest[device["state_topic"]])
        return {one["name"]: jinja2.Template(one["value_template"]).render(value_json=state)
                for one in device["components"].values() if "pERSON " in one["name"]}

    def becomes(self, state):
        eventually(lambda: self.person() == state)

    def test_a_standby_hub_and_its_gateway_leave_the_devices_alone(self):
        site = self.site
        site.hyps("camera", "add", "door", start_webcam(site).url + "/stream")
        self.becomes("ON")
        site.kill("hub")
        site.service("hub", metrics_port=0, data_folder="standby", home_assistant="homeassistant")
        site.hyps("deploy", "det.onnx")
        site.hyps("camera", "add", "yard", start_webcam(site).url + "/stream")
        eventually(lambda: {one["device"]["name"] for one in self.devices()} == {"door", "yard"})

    def test_a_large_image_is_shrunk_for_the_bridge(self):
        site = self.site
        site.kill("hub")
        site.service("hub", metrics_port=0, home_assistant="homeassistant", show_pictures="true")
        subprocess.run(["ffmpeg", "-v", "error", "-f", "lavfi", "-i", "color=gray:3000x2000", "-vf",
                        "noise=alls=100", "-frames:v", "1", "-q:v", "2", "noise.jpg"],
                       cwd=site.home, check=True)
        webcam = start_webcam(site)
        webcam.image = (site.home / "noise.jpg").read_bytes()
        site.hyps("camera", "add", "door", webcam.url + "/stream", "--size", "3000", "--fps", "1",
                  "--no-wait")
        image, = eventually(lambda: [data for topic, data in list(self.home.latest.items())
                                     if topic.endswith("/picture") and data])
        self.assertLess(len(image), 1_000_000)

    def test_retained_snapshots(self):
        site = self.site
        self.home.client.publish("frigate/door/person/snapshot", jpeg(), retain=True)
        self.becomes("ON")
        self.becomes("OFF")
        warning, = (line for line in site.json("get", "status")["advice"] if "no label" in line)
        self.assertIn("unicorn", warning)

        # Taking the bridge's client ID makes it reconnect.
        site.restart("hub")
        site.hyps("get", "status")
        inputs = site.subscribe("hyps/det/input/door")
        inputs.messages.get(timeout=60)
        name = re.search(r" as (\S+\.home) ", site.log("home"))[1]
        site.spawn("twin", "mosquitto_pub", "-p", str(self.home.port), "-i", name, "-t", "x", "-n")
        inputs.messages.get(timeout=60)
        self.home.client.publish("frigate/door/person/snapshot", jpeg("ivory"), retain=True)
        self.becomes("ON")
        self.becomes("OFF")
        self.assertEqual(len(site.json("get", "jobs")["jobs"]), 2)

        for names in ["broker"], ["hub"], ["w1", "w2"]:
            for name in names:
                site.kill(name)
            self.becomes("unavailable")
            site.restart(names[0])
            self.becomes("OFF")

    def test_camera_of_a_gateway(self):
        webcam = start_webcam(self.site)
        self.site.hyps("camera", "add", "door", webcam.url + "/stream", "--display-name", "Haustür",
                       "--zone", "left=0,0,0.5,0,0.5,1,0,1", "--zone", "it's=0.5,0,1,0,1,1,0.5,1")
        self.becomes("ON")
        self.assertEqual(self.counters(), {
            "pERSON count": "1", "pERSON occupancy": "ON", "left pERSON count": "1",
            "left pERSON occupancy": "ON", "it's pERSON count": "0",
            "it's pERSON occupancy": "OFF"})
        self.assertEqual([one["device"]["name"] for one in self.devices()], ["Haustür"])
        for webcam.image, state in (jpeg("black"), "OFF"), (None, "unavailable"), (jpeg(), "ON"):
            self.becomes(state)
        self.site.kill("w1")
        self.site.kill("w2")
        self.becomes("unavailable")

        configs = self.site.subscribe("homeassistant/device/+/config", self.home.port)
        eventually(lambda: "unicorn" in str(configs.next()))
        self.site.kill("hub")
        self.site.spawn("hub", *self.site.processes["hub"].args,
                        "--set", "home_assistant_labels=pERSON")
        deleted = eventually(lambda: [one for one in configs.next()["components"].values()
                                      if list(one) == ["platform"]])
        self.assertEqual(len(deleted), 7, "a label has one sensor, and two for each place")

        self.site.kill("gateway")
        self.site.hyps("camera", "remove", "door")
        eventually(lambda: not self.devices())
