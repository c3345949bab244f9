"""Camera events: live, in the history and from files."""
import json
import subprocess
import sys
import unittest

import paho.mqtt.client as mqtt
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties
from PIL import Image

from crossings import CLIP, KNOWN, watch_street
from installation import ROOT, Installation, eventually, jpeg
from sources import start_webcam

sys.path.insert(0, str(ROOT / "deploy/clients/python"))
import hyps  # noqa: E402


class Events(unittest.TestCase):
    def setUp(self):
        self.site = self.enterContext(Installation())

    def history(self, *words):
        return self.site.json("get", "events", *words)["events"]

    def test_a_video_file(self):
        site = self.site.start()
        site.hyps("deploy", ROOT / "models/traffic.onnx")
        infer = "infer", "--model", "traffic", CLIP, "--fps", "2", "--events"
        lines = site.hyps(*infer, "--line", "gate=0.5,0,0.5,1", "--draw", "out", "-o", "json")
        tracks = {}
        for event in map(json.loads, lines.splitlines()):
            self.assertNotIn(event["event"], tracks.setdefault(event["track"], {}))
            tracks[event["track"]][event["event"]] = event
        self.assertEqual(len(tracks), len(KNOWN["objects"]))
        for known, track in zip(KNOWN["objects"], tracks.values()):
            self.assertEqual({event["label"] for event in track.values()}, {known["label"]})
            self.assertAlmostEqual(track["enter"]["time_s"], known["enter_s"] + 1.5, delta=1)
            if not known["cross"]:
                self.assertEqual(list(track), ["enter"])
                continue
            self.assertAlmostEqual(track["leave"]["time_s"], known["leave_s"] - 0.5, delta=1)
            self.assertAlmostEqual(track["cross"]["time_s"], known["cross"]["time_s"], delta=1)
            self.assertEqual(track["cross"]["direction"], known["cross"]["direction"])
        self.assertEqual([path.name for path in (site.home / "out").iterdir()], ["traffic.mp4"])
        seconds = subprocess.check_output(["ffprobe", "-v", "error", "-show_entries",
                                           "format=duration", "-of", "csv=p=0",
                                           site.home / "out/traffic.mp4"])
        self.assertAlmostEqual(float(seconds), KNOWN["seconds"], delta=1)

        (site.home / "in.jpg").write_bytes(jpeg())
        self.assertIn("in.jpg is not one", site.hyps("infer", "in.jpg", "--events", code=4))
        self.assertIn("'gate'", site.hyps(*infer, "--line", "gate=0.5,0,0.5,0", code=4))
        self.assertIn("'yard'", site.hyps(*infer, "--zone", "yard=0,0,1,1", code=4))

    def test_crossings_are_counted_once_despite_failures(self):
        _, wrong, events = watch_street(self.site.start(), 1)
        self.assertEqual(wrong, [])
        parked = events[0]
        self.assertEqual([event for event in events if event["track"] == parked["track"]], [parked])
        ids = {event["id"] for event in self.history()}
        missing = [event for event in events if event["id"] not in ids]
        self.assertLessEqual(len({event["captured_unix_ms"] for event in missing}), 1,
                             "only a batch that the killed gateway was sending can be lost")

    def test_the_history_and_the_scene_survive_restarts(self):
        site = self.site.start(hub={"store_event_pictures": "true"})
        webcam = start_webcam(site)
        webcam.image = jpeg(size=(960, 960))
        results = site.subscribe("hyps/camera/door/result")
        site.hyps("camera", "add", "door", webcam.url + "/stream", "--threshold", "sofa=0.9")
        entered, = eventually(self.history)
        self.assertEqual((entered["event"], entered["label"]), ("enter", "Person"))
        for name in "hub", "gateway":
            site.kill(name)
        for name in "hub", "gateway":
            site.restart(name)
        results.until(detections="track_label")
        self.assertIn("1 zone and 0 lines", site.hyps("camera", "edit", "door", "--zone",
                                                      "left=0,0,0.5,0,0.5,1,0,1"))
        eventually(lambda: len(self.history()) == 3)
        self.assertEqual([(one["event"], one["track"], one.get("zone")) for one in self.history()],
                         [("enter", 1, None), ("leave", 1, None), ("enter", 1, "left")])

        table = site.hyps("get", "events", "--camera", "door", "--label", "person", "--since", "1h",
                          "--draw", "--dir", "out")
        self.assertRegex(table, r"\d\d:\d\d:\d\d +door +enter +Person +1 +0.75 +left")
        with Image.open(site.home / f"out/{entered['id']}.jpg") as picture:
            self.assertEqual(picture.size, (480, 480))
        self.assertEqual(self.history("--label", "sofa"), [])
        self.assertIn("'persno'", site.hyps("get", "events", "--label", "persno", code=3))
        self.assertIn("'dor'", site.hyps("get", "events", "--camera", "dor", code=3))
        self.assertIn("1h", site.hyps("get", "events", "--since", "soon", code=4))
        with hyps.Cluster(f"127.0.0.1:{site.port}") as cluster:
            self.assertEqual(cluster.events("door", "person", since_s=3600), self.history())
            self.assertEqual(cluster.events(label="sofa"), [])
            with self.assertRaisesRegex(hyps.HypsError, "label 'persno'"):
                cluster.events(label="persno")
            self.assertTrue(cluster.event_picture(entered["id"]).startswith(b"\xff\xd8"))

    def test_clients_keep_the_order_across_pages_although_the_clock_stepped_back(self):
        stored = [{"sequence": 1, "event": "enter", "captured_unix_ms": 9000},
                  {"sequence": 2, "event": "leave", "captured_unix_ms": 5000}]

        def answer(hub, _data, message):
            left = stored[:json.loads(message.payload).get("before", 3) - 1]
            properties = Properties(PacketTypes.PUBLISH)
            properties.CorrelationData = message.properties.CorrelationData
            hub.publish(message.properties.ResponseTopic, properties=properties,
                        payload=json.dumps({"events": left[-1:], "more": len(left) > 1}))

        self.site.broker("broker", self.site.port)
        hub = mqtt.Client(protocol=mqtt.MQTTv5)
        hub.on_message = answer
        hub.connect("127.0.0.1", self.site.port)
        hub.subscribe("hyps/query")
        hub.loop_start()
        self.addCleanup(hub.loop_stop)
        self.assertEqual(self.history(), stored)
        with hyps.Cluster(f"127.0.0.1:{self.site.port}") as cluster:
            self.assertEqual(cluster.events(timeout=60), stored)
