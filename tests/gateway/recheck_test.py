"""A second detector judges each new object."""
import json
import unittest

import numpy as np
import onnx
from onnx import helper, numpy_helper

from crossings import CLIP, KNOWN
from installation import BIN, NAMES, ROOT, Installation, eventually, jpeg, save_detector
from sources import start_webcam


def save_slow_detector(path, names, products):
    """Finds the boxes of save_detector() after so many products of large matrices."""
    save_detector(path)
    model = onnx.load(path)
    graph, node = model.graph, helper.make_node
    graph.initializer.append(numpy_helper.from_array(np.eye(1024, dtype=np.float32), "unit"))
    nodes = [graph.node[0], node("Mul", ["unit", "mean"], ["m0"]),
             *(node("MatMul", [f"m{i}", "unit"], [f"m{i + 1}"]) for i in range(products)),
             node("ReduceMax", [f"m{products}"], ["late"], keepdims=0),
             node("Round", ["late"], ["gate"]), graph.node[2]]
    model.graph.CopyFrom(helper.make_graph(nodes, "m", graph.input, graph.output,
                                           graph.initializer))
    helper.set_model_props(model, {"task": "detect", "names": str(names)})
    onnx.save(model, path)


class Recheck(unittest.TestCase):
    def setUp(self):
        self.site = self.enterContext(Installation()).start(hub={"store_event_pictures": "true"})

    def deploy(self, name="large", names=NAMES, products=0, settings=None):
        save_slow_detector(self.site.home / f"{name}.onnx", names, products)
        if settings:
            (self.site.home / f"{name}.yaml").write_text(settings)
        self.site.hyps("deploy", f"{name}.onnx")

    def add_camera(self, *options):
        """Returns the webcam, which shows nothing yet."""
        webcam = start_webcam(self.site)
        webcam.image = jpeg("black")
        self.site.hyps("camera", "add", "door", webcam.url + "/stream", "--model", "det",
                       "--threshold", "sofa=0.4", "--recheck", "large", *options)
        return webcam

    def history(self, *words):
        return self.site.json("get", "events", *words)["events"]

    def test_a_video_file(self):
        site = self.site
        (site.home / "wrong.txt").write_text("Pedestrian\ncell phone\n")
        site.hyps("deploy", ROOT / "models/traffic.onnx")
        site.hyps("deploy", ROOT / "models/traffic.onnx", "--name", "small", "--labels",
                  "wrong.txt")
        lines = site.hyps("infer", "--model", "small", CLIP, "--fps", "2", "--events", "--only",
                          "person,vehicle", "--line", "gate=0.5,0,0.5,1", "--recheck", "traffic",
                          "-o", "json")
        crossings = [(event["label"], event["recheck"]["verdict"])
                     for event in map(json.loads, lines.splitlines()) if event["event"] == "cross"]
        expected = {"person": ("Pedestrian", "confirmed"), "car": ("car", "corrected")}
        self.assertCountEqual(crossings, [expected[known["label"]]
                                          for known in KNOWN["objects"] if known["cross"]])

    def test_unsuitable_models_are_refused(self):
        site = self.site
        self.deploy(names={0: "plate", 1: "face", 2: "hat"})
        site.hyps("deploy", ROOT / "models/shapes.onnx")
        add = "camera", "add", "door", "rtsp://127.0.0.1:1/", "--model", "det", "--recheck"
        self.assertIn("share no label", site.hyps(*add, "large", code=4))
        self.assertIn("shapes is not a detector", site.hyps(*add, "shapes", code=4))
        self.assertIn("itself", site.hyps(*add, "det", code=4))
        self.assertIn("'lagre'", site.hyps(*add, "lagre", code=3))
        self.assertIn("0.1 to 600", site.hyps(*add, "large", "--recheck-timeout", "0", code=4))

    def test_a_camera_confirms_and_rejects(self):
        site = self.site
        self.deploy(names={0: "person", 1: "couch", 2: "x"}, settings="score: 0.6")
        events = site.subscribe("hyps/camera/door/events")
        results = site.subscribe("hyps/camera/door/result")
        self.add_camera().image = jpeg()
        entered = events.next()
        self.assertEqual((entered["label"], entered["recheck"]),
                         ("Person", {"model": "large", "verdict": "confirmed", "score": 0.75}))
        rejected, = eventually(lambda: self.history("--rejected"))
        self.assertEqual((rejected["event"], rejected["label"], rejected["has_picture"]),
                         ("reject", "sofa", True))
        self.assertEqual([event["id"] for event in self.history()], [entered["id"]])
        self.assertIn("rejected by large", site.hyps("get", "events", "--rejected", "--draw"))
        self.assertTrue((site.home / f"{rejected['id']}.jpg").exists())
        self.assertEqual([one["label"] for one in results.until()["detections"]], ["Person"])
        eventually(lambda: "1 confirmed, 1 rejected, 0 late" in site.hyps("get", "status"))
        jobs = site.json("get", "jobs", "--model", "large")["jobs"]
        self.assertEqual(len(jobs), 1, "both objects share a job")

    def test_events_do_not_wait_for_a_slow_or_missing_model(self):
        site = self.site
        self.deploy(products=60)
        events = site.subscribe("hyps/camera/door/events")
        webcam = self.add_camera("--only", "person", "--recheck-timeout", "0.1")
        webcam.image = jpeg()
        self.assertEqual(events.next()["recheck"],
                         {"model": "large", "verdict": "unchecked", "reason": "no result in time"})
        webcam.image = jpeg("black")
        self.assertEqual(events.next()["event"], "leave")
        site.hyps("remove", "large")
        eventually(lambda: "not rechecked: no model" in site.json("get", "status")["problem"])
        webcam.image = jpeg()
        self.assertIn("no model", events.next()["recheck"]["reason"])

    def test_a_backlog_of_rechecks_leaves_workers_to_the_camera(self):
        site = self.site
        self.deploy(products=20)
        self.add_camera("--motion", "off")
        results = site.subscribe("hyps/camera/door/result")
        (site.home / "in.jpg").write_bytes(jpeg())
        flood = site.spawn("flood", BIN / "hyps", "infer", "--model", "large", "--source", "door",
                           "--durability", "none", *["in.jpg"] * 8)
        running = set()
        while flood.poll() is None:
            results.until()
            running.add(site.json("describe", "model", "large")["jobs_running"])
        self.assertEqual((flood.returncode, max(running)), (0, 1))

    def test_an_object_enters_once_whatever_is_killed(self):
        site = self.site
        self.deploy(products=30)
        timeout = 120  # Inference has a low priority, so other tests slow it more than tenfold.
        webcam = self.add_camera("--only", "person", "--recheck-timeout", str(timeout))
        job_events, jobs = site.subscribe("hyps/large/events"), set()

        def worker_of_next_recheck():
            while True:
                for event in map(json.loads, job_events.messages.get(timeout=60).splitlines()):
                    if event["event"] == "started" and event["job"] not in jobs:
                        jobs.add(event["job"])
                        return event["worker"]

        def is_idle():
            return site.json("describe", "model", "large")["jobs_running"] == 0

        for number, victim in enumerate(("worker", "hub", "gateway")):
            webcam.image = jpeg()
            worker = worker_of_next_recheck()
            site.restart(worker if victim == "worker" else victim)
            eventually(lambda: len(self.history()) > 2 * number, timeout)
            webcam.image = jpeg("black")
            eventually(lambda: len(self.history()) > 2 * number + 1 and is_idle(), timeout)
        history = self.history()
        self.assertEqual([event["event"] for event in history], ["enter", "leave"] * 3)
        self.assertEqual([event["recheck"]["verdict"] for event in history[:4]], ["confirmed"] * 4)
