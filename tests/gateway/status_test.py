"""Whatever stops a camera's or a client's results is reported."""
import json
import re
import subprocess
import unittest
import urllib.request

import numpy as np
from onnx import helper

from installation import BIN, Installation, children_of, eventually, free_port, jpeg, save_model
from sources import start_webcam


def start_with_metrics(site, hub=None, **gateway):
    """Returns a function that reads the hub's metrics."""
    site.start(hub=hub, **gateway)
    port = free_port()
    site.kill("hub")
    site.spawn("hub", *site.processes["hub"].args, "--set", f"metrics_port={port}")
    eventually(lambda: site.call("/v1/models/det/infer", jpeg())[0] == 200)
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    return lambda: opener.open(f"http://127.0.0.1:{port}/metrics").read().decode()


def problem_of(site):
    return site.json("get", "status")["problem"]


class Status(unittest.TestCase):
    def setUp(self):
        self.site = self.enterContext(Installation())

    def warnings_of(self, *words):
        return subprocess.run([BIN / "hyps", *words], env=self.site.environment, cwd=self.site.home,
                              capture_output=True, text=True, timeout=180, check=True).stderr

    def test_failed_cameras_and_a_stopped_gateway(self):
        site = self.site
        metrics = start_with_metrics(site)
        webcam = start_webcam(site)
        site.hyps("camera", "add", "door", webcam.url + "/stream", "--fps", "2")
        eventually(lambda: 'hyps_camera_online{camera="door"} 1' in metrics())
        self.assertRegex(site.hyps("get", "status"), "gateways 1 online.*\ncameras  1 online\n")
        self.assertEqual(problem_of(site), "")

        webcam.image = None
        eventually(lambda: problem_of(site).startswith("camera door: "))
        self.assertIn("cameras  0 online, 1 failed", site.hyps("get", "status"))
        self.assertIn('hyps_camera_online{camera="door"} 0', metrics())
        self.assertEqual([one["state"] for one in site.json("get", "cameras")], ["failed"])
        webcam.image = jpeg()
        eventually(lambda: problem_of(site) == "")

        self.assertIn("no results: door.", self.warnings_of("remove", "det", "--force"))
        eventually(lambda: re.match("camera door: .*'det'", problem_of(site)))

        site.kill("gateway")
        eventually(lambda: "camera door: no gateway" in problem_of(site))
        self.assertIn("gateways 0 online, 1 offline: gateway", site.hyps("get", "status"))
        self.assertIn('hyps_gateway_online{gateway="gateway"} 0', metrics())

    def test_cameras_that_do_not_fit_are_named_until_a_gateway_has_room(self):
        site = self.site.start(camera_memory="50M")
        webcam = start_webcam(site)
        webcam.image = jpeg(size=(1280, 1280))  # Three would fit if they were not measured.
        for name in "abc":
            site.hyps("camera", "add", name, webcam.url + "/stream", "--fps", "1", "--no-wait")

        def online():
            return [one["name"] for one in site.json("get", "cameras") if one["state"] == "online"]

        eventually(lambda: re.match(r"cameras? (b, )?c: .* no memory left", problem_of(site)))
        eventually(lambda: 0 < len(online()) == len(children_of(site.processes["gateway"].pid)) < 3)
        site.service("gateway", "second", http_port=0)
        eventually(lambda: len(online()) == 3)

    def test_the_default_detector_outlasts_deployments_and_restarts(self):
        site = self.site.start()

        def detect():
            return site.curl("/v1/vision/detection", "-F", "image=@in.jpg")

        for name in "another", "third":
            self.assertIn("det remains the default",
                          self.warnings_of("deploy", "det.onnx", "--name", name))
        site.restart("hub")
        site.restart("gateway")
        eventually(lambda: site.call("/v2/health/ready")[0] == 200)
        self.assertEqual(detect()["moduleId"], "det")
        site.hyps("remove", "det")
        eventually(lambda: "several detectors" in detect().get("error", ""))
        eventually(lambda: "several detectors" in problem_of(site))

    def test_missing_labels_are_reported_until_they_are_added(self):
        site = self.site.start(hub={"home_assistant": "homeassistant",
                                    "home_assistant_labels": "dog"})
        node = helper.make_node
        save_model(site.home / "bare.onnx",
                   [node("ReduceMean", ["images"], ["mean"], axes=[1, 2, 3], keepdims=0),
                    node("Mul", ["boxes", "mean"], ["output0"])],
                   [("images", 1, [1, 3, 64, 64])], [("output0", 1, [1, 84, 84])],
                   {"boxes": np.zeros((1, 84, 84))})
        (site.home / "bare.yaml").write_text("detector: yolov8\n")
        warning = self.warnings_of("deploy", "bare.onnx")
        self.assertIn("The detector has no labels", warning)
        status = site.subscribe("hyps/status")
        status.client.publish("hyps/bare/input/door", jpeg())
        eventually(lambda: b"no label 'dog'" in status.latest.get("hyps/status", b""))

        coco = re.search(r"COCO.* --labels (\S+)", warning)[1]
        self.assertNotIn("no label", self.warnings_of("deploy", "bare.onnx", "--labels", coco))
        eventually(lambda: b"no label" not in status.latest["hyps/status"])

    def test_both_birth_topics_restore_the_devices_under_a_custom_prefix(self):
        site = self.site.start(hub={"home_assistant": "house/ha"})
        home = site.subscribe("house/ha/device/+/config")
        home.client.publish("hyps/det/input/bell", jpeg())
        site.hyps("camera", "add", "door", start_webcam(site).url + "/stream", "--fps", "2")

        def names():
            return {json.loads(text)["device"]["name"] for text in list(home.latest.values())}

        for topic in None, "homeassistant/status", "house/ha/status":
            if topic:
                home.latest.clear()
                home.client.publish(topic, "online")
            eventually(lambda: names() == {"det bell", "door", "hyps"})
