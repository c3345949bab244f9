"""No single worker changes a voted result, whichever kind of step it computes wrongly."""
import collections
import itertools
import json
import os
import unittest

from sites import BIN, ROOT, SHAPES, STAR, Installation, eventually, save_street, status

TRAFFIC, STREET = ROOT / "models/traffic.onnx", "street.jpg"
WORKERS = "w1", "w2", "w3", "w4"
STEPS = ["ingest", "network", "report"]
CORRUPT_NETWORK = 52  # The signal in services/worker/corruption.hpp.
MODELS = {
    "classifier": ([SHAPES, "--cut-after", "/pool1/MaxPool"], STAR, STEPS),
    "crops": ([TRAFFIC, "--windows", "2x1", "--then", "classifier:vehicle"], STREET,
              STEPS + ["join"]),
}
IS_LONG = bool(os.environ.get("HYPS_LONG"))
if IS_LONG:
    MODELS |= {"detector": ([TRAFFIC], STREET, STEPS),
               "slices": ([SHAPES, "--memory", "4M"], STAR, STEPS),
               "tiles": ([SHAPES, "--tiles", "/conv1_1/Conv../pool1/MaxPool=2"], STAR, STEPS)}


class Corruption(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        site = cls.site = cls.enterClassContext(Installation())
        # A background check could quarantine the worker whose damage a test wants to see.
        site.environment["HYPS_BACKGROUND_CHECK_MS"] = "0"
        up = site.spawn("up", BIN / "hyps", "up", "--workers", "4", "--dir", "cluster",
                        "--port", str(site.port))
        site.callback(up.wait)
        site.callback(up.terminate)
        eventually(lambda: "The cluster is up" in site.log("up"))
        save_street(site.home / STREET)

    def heal(self, model, image):
        self.site.hyps("chaos", "heal")
        if IS_LONG:  # Each quarantine of a worker lasts twice as long as the one before.
            for worker in status(self.site)["workers_quarantined"]:
                self.site.hyps("drain", worker, "--release")
        eventually(lambda: self.site.hyps("infer", "--model", model, *[image] * 4)
                   and not status(self.site)["workers_quarantined"], 120)

    def corrupt(self, worker, step, model, image, code=0):
        return json.loads(self.site.hyps(
            "chaos", "corrupt", worker, "--step", step, "--model", model, "--image", image,
            "--jobs", "1", "--watch", "1", "-o", "json", code=code))

    def test_each_kind_of_step_is_outvoted(self):
        replicas = itertools.cycle("32")
        faults = collections.Counter()  # Each doubles the agreements that end a quarantine.
        for model, (options, image, steps) in MODELS.items():
            for count in "32" if IS_LONG else next(replicas):
                self.site.hyps("deploy", *options, "--name", model, "--replicas", count)
                self.assertNotIn("no vote", self.site.hyps("get", "status"))
                for step in steps:
                    holder = min(self.holders(model, step), key=faults.__getitem__)
                    faults[holder] += 1
                    for worker in WORKERS if IS_LONG else [holder]:
                        self.check_outvoted(worker, step, model, image)

    def holders(self, model, step):
        rows = self.site.json("get", "partitions")["partitions"]
        return sorted({row["worker"] for row in rows if row["model"] == model and step == (
            row["kind"] if row["kind"] in ("ingest", "join", "report") else "network")})

    def check_outvoted(self, worker, step, model, image):
        site = self.site
        [right] = site.json("infer", "--model", model, image)
        self.assertTrue(right.get("top") or right["detections"])

        def caught():
            for result in site.json("infer", "--model", model, *[image] * 4):
                for key in "top", "detections", "corrupted":
                    self.assertEqual(result.get(key), right.get(key))
            return status(site)["workers_quarantined"]
        is_holder = worker in self.holders(model, step)
        report = self.corrupt(worker, step, model, image)
        self.assertEqual(eventually(caught) if is_holder else caught() or [worker], [worker])
        print(model, step, worker, {key: report[key] for key in (
            "answered", "failed", "wrong", "outvoted", "quarantined", "published_once")})
        self.heal(model, image)

    def test_a_worker_finds_a_flipped_bit_without_replicas(self):
        site = self.site
        site.hyps("deploy", SHAPES, "--name", "alone", "--objective", "devices")
        [right] = site.json("infer", "--model", "alone", STAR)
        worker = self.holders("alone", "network")[0]
        self.assertIn(f"{worker} has found the changed weight", site.hyps(
            "chaos", "corrupt", worker, "--step", "weight", "--no-jobs", "--watch", "0"))
        self.assertRegex(site.hyps("get", "incidents"), r"results\s+since\s+20\d\d-")
        self.assertEqual(site.json("infer", "--model", "alone", STAR)[0]["top"], right["top"])

    def test_a_bad_image_fails_its_job_and_accuses_nobody(self):
        self.site.hyps("deploy", SHAPES, "--name", "voted", "--replicas", "3")
        error = self.site.hyps("infer", "--model", "voted", ROOT / "README.md", code=1)
        self.assertIn("the input of", error)
        self.assertEqual(status(self.site)["workers_quarantined"], [])

    def test_without_replicas_the_damage_shows(self):
        self.site.hyps("deploy", SHAPES, "--name", "alone", "--objective", "devices")
        rows = self.site.json("get", "partitions")["partitions"]
        worker = next(row["worker"] for row in rows if row["model"] == "alone")
        for step in STEPS:
            self.assertGreater(self.corrupt(worker, step, "alone", STAR, code=1)["wrong"], 0)
            eventually(lambda: f"{worker} computes wrongly" in status(self.site)["problem"])
            self.heal("alone", STAR)


class Nested(unittest.TestCase):
    def test_a_corrupt_worker_in_a_lower_cluster_is_outvoted(self):
        upper, lower = (self.enterContext(Installation()).start() for _ in range(2))
        upper.service("voter")
        lower.kill("manager")
        lower.service("manager", parent_host="127.0.0.1", parent_port=upper.port,
                      parent_id="east", parent_zone="safe")
        eventually(lambda: status(upper)["workers_online"] == 3)
        upper.hyps("deploy", SHAPES, "--replicas", "3", "--replica-mode", "all")
        [right] = upper.json("infer", "--model", "shapes", STAR)
        self.assertEqual(status(upper)["workers_quarantined"], [])
        for worker in "w1", "w2":
            lower.processes[worker].send_signal(CORRUPT_NETWORK)

        def caught():
            self.assertEqual(upper.json("infer", "--model", "shapes", STAR)[0]["top"], right["top"])
            return status(upper)["workers_quarantined"]
        self.assertEqual(eventually(caught), ["east"])
