"""Other people's servers compute a model, and the workers take over when they fail."""
import json
import subprocess
import unittest

import numpy as np
import onnx
from onnx import helper, numpy_helper

from installation import BIN, Installation, eventually, free_port, jpeg, save_detector
from recheck_test import save_slow_detector
from servers import FrigateServer, start_kserve
from sources import start_webcam


def save_with_layers(path):
    """The detector of save_detector(), behind two convolutions that change nothing."""
    save_detector(path)
    model = onnx.load(path)
    graph = model.graph
    graph.initializer.append(numpy_helper.from_array(np.float32(np.eye(3)[..., None, None]), "w"))
    graph.node[0].input[0] = "b"
    graph.node.insert(0, helper.make_node("Conv", ["a", "w"], ["b"]))
    graph.node.insert(0, helper.make_node("Conv", ["images", "w"], ["a"]))
    onnx.save(model, path)


class Accelerators(unittest.TestCase):
    def setUp(self):
        self.site = self.enterContext(Installation()).start()
        (self.site.home / "in.jpg").write_bytes(jpeg())
        (self.site.home / "dark.jpg").write_bytes(jpeg("black"))

    def add(self, url, model="det", known="in.jpg", name="coral", code=0):
        return self.site.hyps("accelerator", "add", name, url, "--model", model,
                              *(["--known", known] if known else []), code=code)

    def infer(self, model="det"):
        return self.site.json("infer", "--model", model, "in.jpg")[0]

    def state(self):
        return self.site.json("accelerator", "list")[0]

    def wait_until(self, state):
        return eventually(lambda: (found := self.state())["state"] == state and found)

    def wait_until_used(self, model="det"):
        return eventually(lambda: "accelerators" in (result := self.infer(model)) and result)

    def boxes(self, result):
        return sorted((found["label"], found["box"]) for found in result["detections"])

    def test_both_protocols_give_the_boxes_of_a_cpu(self):
        site, expected = self.site, self.infer()
        text_server = start_kserve(site, "text").url
        for url, tensor in ((FrigateServer(site).url, "uint8 NHWC RGB"),
                            (start_kserve(site).url, "float32 NCHW RGB 0-1"),
                            (start_kserve(site, "half").url, "float32 NCHW RGB 0-1"),
                            (text_server, "float32 NCHW RGB 0-1")):
            self.assertIn(tensor, self.add(url))
            result = self.wait_until_used()
            self.assertEqual((result["accelerators"], self.boxes(result)),
                             (["coral"], self.boxes(expected)))
            self.assertIn("--keep-outputs", site.hyps("get", "output", result["job"], code=4))
            status = site.hyps("get", "status")
            self.assertIn("accelerator coral for det: serving", status)
            self.assertEqual("replies in JSON" in status, url == text_server)
            self.assertEqual(len(site.json("get", "workers")["workers"]), 2)
            site.hyps("accelerator", "remove", "coral")
            self.assertNotIn("accelerators", self.infer())

    def test_wrong_servers_are_refused(self):
        site = self.site
        for url, reason in ((FrigateServer(site, "shifted").url, "class 0 (Person) as class 1"),
                            (FrigateServer(site, "other").url, "another model"),
                            (FrigateServer(site, "zeros").url, "empty results"),
                            (start_kserve(site, "other").url, "another model"),
                            (start_kserve(site).url + "/v2/models/x", "it has no /v2/models/x"),
                            ("http://me:secret@host:1", "write the address as")):
            self.assertIn(reason, self.add(url, code=4))
        good = FrigateServer(site).url
        self.assertIn("no clear object", self.add(good, known="dark.jpg", code=4))
        self.assertIn("a worker is called", self.add(good, name="w1", code=4))
        self.assertIn("can connect", self.add(f"zmq://127.0.0.1:{free_port()}", code=5))
        self.assertEqual(site.json("accelerator", "list"), [])

    def test_each_fault_is_the_accelerators_and_never_the_jobs(self):
        server, expected = FrigateServer(self.site), self.boxes(self.infer())
        self.add(server.url)
        for mode, reason in (("short", "120 bytes"), ("nan", "not finite"), ("huge", "oversized"),
                             ("hang", "not replied")):
            server.mode = mode
            result = self.infer()
            self.assertEqual((self.boxes(result), result.get("accelerators")), (expected, None))
            self.assertIn(reason, self.wait_until("set_aside")["problem"])
            server.mode = None
            self.wait_until("serving")
        server.mode = "zeros"
        self.wait_until("set_aside")
        self.assertIn("coral is set aside: it returns empty", self.site.hyps("get", "status"))
        server.stop()
        self.wait_until("unreachable")
        server.mode = "full"
        server.start()
        self.assertTrue(self.wait_until_used()["possibly_cut"])
        (self.site.home / "bad.jpg").write_bytes(jpeg()[:200])
        self.site.hyps("infer", "bad.jpg", code=1)
        self.assertEqual(self.state()["state"], "serving")

    def test_it_survives_its_host_and_the_hub(self):
        self.add(FrigateServer(self.site).url)
        host = self.state()["host"]
        self.site.kill(host)
        eventually(lambda: self.state()["host"] not in ("", host))
        self.wait_until("serving")
        self.site.restart(self.state()["host"])
        self.site.restart("hub")
        self.wait_until("serving")
        self.wait_until_used()

    def test_no_durable_job_is_lost_with_the_server(self):
        site, server = self.site, FrigateServer(self.site)
        self.add(server.url)
        self.wait_until_used()
        outputs = site.subscribe("hyps/det/output")
        with subprocess.Popen([BIN / "hyps", "infer", *["in.jpg"] * 300, "-o", "json"], text=True,
                              cwd=site.home, env=site.environment, stdout=subprocess.PIPE) as infer:
            eventually(lambda: outputs.next().get("accelerators") == ["coral"])
            server.stop()
            results = json.load(infer.stdout)
        self.assertEqual([len(result["detections"]) for result in results], [2] * 300)

    def test_the_workers_help_a_saturated_accelerator(self):
        server = FrigateServer(self.site)
        self.add(server.url)
        self.wait_until_used()
        server.mode = "slow"
        results = self.site.json("infer", *["in.jpg"] * 40)
        self.assertEqual({"accelerators" in result for result in results}, {False, True})
        self.assertEqual([len(result["detections"]) for result in results], [2] * 40)

    def test_faster_workers_get_the_images_until_it_recovers(self):
        site, server = self.site, start_kserve(self.site)
        save_with_layers(site.home / "cut.onnx")
        site.hyps("deploy", "cut.onnx", "--cut-after", "Conv_0")
        for model in "det", "cut":
            self.add(server.url + "/v2/models/det", model, name=model)
        server.delay = 0.6
        eventually(lambda: all(one["compute_ms"] > 500 for one in site.json("accelerator", "list")))
        for model in "det", "cut":
            self.assertNotIn("accelerators", self.infer(model))
        server.delay = 0
        for model in "det", "cut":
            self.wait_until_used(model)

    def test_a_recheck_that_cannot_see_an_object_does_not_reject_it(self):
        site, webcam = self.site, start_webcam(self.site)
        webcam.image = jpeg("silver")
        (site.home / "sofas.yaml").write_text("classes: [sofa]")
        site.hyps("deploy", "det.onnx", "--name", "sofas", "--preprocess", "sofas.yaml")
        site.hyps("deploy", "det.onnx", "--name", "large")
        self.add(FrigateServer(site, "only white").url, "large")
        for name, verdict in ("sofas", "unchecked"), ("large", "confirmed"):
            events = site.subscribe(f"hyps/camera/{name}/events")
            site.hyps("camera", "add", name, webcam.url + "/stream", "--model", "det", "--only",
                      "person", "--recheck", name)
            self.assertEqual(events.next()["recheck"]["verdict"], verdict)
        self.assertNotIn("task.recovered", site.log("hub"), "a second opinion is no recovery")

    def test_a_camera_ends_the_trial_and_rechecks_use_it_too(self):
        site, webcam = self.site, start_webcam(self.site)
        save_slow_detector(site.home / "large.onnx", {0: "person", 1: "couch", 2: "x"}, 0)
        site.hyps("deploy", "large.onnx")
        self.add(FrigateServer(site).url, "large", name="pc")
        webcam.image = jpeg("black")
        self.assertIn("on trial", self.add(FrigateServer(site).url, known=None))
        results = site.subscribe("hyps/camera/door/result")
        site.hyps("camera", "add", "door", webcam.url + "/stream", "--model", "det", "--recheck",
                  "large", "--motion", "off")
        results.next()
        self.assertEqual(self.state()["state"], "trial")
        webcam.image = jpeg()
        eventually(lambda: results.next().get("accelerators") == ["coral"])
        eventually(lambda: site.json("accelerator", "list")[1]["done"] > 0)

    def test_cut_networks_windows_and_second_models(self):
        site, server = self.site, FrigateServer(self.site)
        save_with_layers(site.home / "layers.onnx")
        for name, options in (("cut", ["--cut-after", "Conv_0"]), ("windows", ["--windows", "2x2"]),
                              ("first", ["--then", "det"])):
            site.hyps("deploy", "layers.onnx", "--name", name, *options)
            expected = self.infer(name)
            self.add(server.url, "det" if name == "first" else name, name=name + "-server")
            result = self.wait_until_used(name)
            self.assertEqual((result["accelerators"], self.boxes(result)),
                             ([name + "-server"], self.boxes(expected)))
        server.stop()
        for name in "cut", "windows", "first":
            self.assertNotIn("accelerators", self.infer(name))

    def test_chaos_and_the_setup_file(self):
        site = self.site
        self.add(FrigateServer(site).url)
        self.assertIn("0 failed, 0 wrong",
                      site.hyps("chaos", "kill", "coral", "--image", "in.jpg", "--watch", "1"))
        self.assertIn("hyps chaos heal", self.wait_until("unreachable")["problem"])
        site.hyps("chaos", "heal")
        self.wait_until("serving")
        (site.home / "home.yaml").write_text(site.hyps("export"))
        self.assertIn("Nothing is changed", site.hyps("apply", "home.yaml"))
        site.hyps("accelerator", "remove", "coral")
        self.assertIn("add the accelerator coral", site.hyps("apply", "home.yaml"))
        self.wait_until_used()
