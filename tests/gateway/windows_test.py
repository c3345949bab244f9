"""Cameras and clients of models with windows and second models."""
import json
import sys
import unittest

import numpy as np

from crossings import CLIP
from installation import ROOT, Installation, eventually, jpeg
from secured import ClosedInstallation
from sources import start_webcam

sys.path.insert(0, str(ROOT / "deploy/clients/python"))
import hyps  # noqa: E402


def overlap(a, b):
    return all(a[i] < b[i + 2] and b[i] < a[i + 2] for i in (0, 1))


class Windows(unittest.TestCase):
    def setUp(self):
        self.site = self.enterContext(Installation())

    def test_a_camera_skips_windows_and_crops(self):
        site = self.site.start()
        site.hyps("deploy", ROOT / "models/shapes.onnx")
        site.hyps("deploy", ROOT / "models/traffic.onnx", "--keep", "newest", "--windows", "3x2",
                  "--then", "shapes:car")
        results = site.subscribe("hyps/camera/street/result")
        outputs = site.subscribe("hyps/traffic/output")
        site.hyps("camera", "add", "street", CLIP, "--model", "traffic", "--on", "gateway")
        frames = [results.next()]
        while frames[-1]["time_s"] < 11:
            frames.append(results.next())
        site.hyps("camera", "remove", "street")

        parked = frames[0]["detections"][0]
        sightings = [[one for one in frame["detections"] if one.get("track") == parked["track"]]
                     for frame in frames]
        self.assertEqual({len(found) for found in sightings}, {1})
        self.assertTrue(all("top" in found["then"]["shapes"] for found, in sightings))
        self.assertTrue(any(found.get("reused") for found, in sightings))
        self.assertTrue(any(frame["windows"]["skipped"] for frame in frames))
        events = site.json("get", "events")["events"]
        entered, = [event for event in events if event["track"] == parked["track"]]
        self.assertRegex(site.hyps("get", "events"),
                         "enter +car .* shapes=" + entered["then"]["shapes"]["top"][0]["label"])

        computed = [json.loads(text) for text in list(outputs.messages.queue)]
        cars = [one for frame in computed for one in frame.get("detections", [])
                if one["label"] == "car"]
        cropped = [one for one in cars if "then" in one]
        of_parked = sum(overlap(one["box"], parked["box"]) for one in cropped)
        self.assertIn(of_parked, range(3, 7), "frames in flight can add to the three")
        self.assertLess(len(cropped), len(cars) / 2)

        table = site.hyps("infer", "--model", "traffic", CLIP, "--fps", "0.3", "--events")
        self.assertRegex(table, "enter +car .* shapes=[a-z]+")

    def test_a_camera_follows_its_model_to_full_resolution(self):
        site = self.site.start()
        webcam = start_webcam(site)
        webcam.image = jpeg(size=(1920, 1080))
        results = site.subscribe("hyps/camera/door/result")
        fixed = site.subscribe("hyps/camera/fixed/result")
        for name, *options in ["door"], ["fixed", "--size", "1280"]:
            site.hyps("camera", "add", name, webcam.url + "/stream", "--fps", "2", *options)
        results.until(picture="1280")
        site.hyps("deploy", "det.onnx", "--windows", "2x1")
        self.assertEqual(results.until(picture="1920")["windows"]["grid"], "2x1")
        self.assertEqual(fixed.until(state="done")["picture"]["width"], 1280)

    def test_clients_get_the_second_model_only_through_the_first(self):
        site = self.enterContext(ClosedInstallation()).start()
        site.hyps("deploy", ROOT / "models/shapes.onnx")
        site.hyps("deploy", "det.onnx", "--then", "shapes:sofa")

        key = site.password("bob", "--model", "det")
        header = {"X-API-Key": key}
        eventually(lambda: site.call("/v2/models/det/ready", None, header)[0] == 200)
        _, result = site.call("/v1/models/det/infer", jpeg(), header)
        person, sofa = result["detections"]
        self.assertNotIn("then", person)
        self.assertIn("top", sofa["then"]["shapes"])
        reply = site.curl("/v1/vision/detection", "-F", "image=@in.jpg", "-F", "api_key=" + key)
        self.assertEqual(reply["predictions"][1]["then"], sofa["then"])
        self.assertEqual(reply["crops"]["shapes"]["count"], 1)
        for path, body in ("/v2/models/det", None), ("/v2/models/det/infer", b"{}"):
            status, reply = site.call(path, body, header)
            self.assertEqual(status, 400)
            self.assertIn("no raw tensors", reply["error"])
        for path in "/v1/models/shapes/infer", "/v2/models/shapes/infer":
            self.assertEqual(site.call(path, jpeg(), header)[0], 403)

        with hyps.Cluster(f"127.0.0.1:{site.password_port}", "bob", key) as cluster:
            self.assertEqual(cluster.infer(jpeg(), "det")["detections"], result["detections"])
            with self.assertRaisesRegex(hyps.HypsError, "may not use the model 'shapes'"):
                cluster.infer(jpeg(), "shapes")
            with self.assertRaisesRegex(hyps.HypsError, "image"):
                cluster.infer(np.zeros((1, 3, 64, 64), np.float32), "det")
