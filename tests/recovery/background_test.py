"""Background checks find a faulty worker without replicas, and accuse no correct one."""
import itertools
import os
import time
import unittest
from pathlib import Path

from sites import ROOT, SHAPES, STAR, Installation, eventually, save_street, start, status
from streams import Stream

TRAFFIC = ROOT / "models/traffic.onnx"
WORKERS = "w1", "w2", "w3"
SIGNALS = {"ingest": 51, "network": 52, "join": 53, "report": 54}  # services/worker/corruption.hpp
IS_LONG = bool(os.environ.get("HYPS_LONG"))
ASSETS = os.environ.get("HYPS_ASSETS")


def start_with_voter(site, workers, memory="64M", **hub):
    start(site, workers, memory, **hub).service("voter")
    save_street(site.home / "street.jpg")
    return site


def workers_of(site):
    return site.json("get", "workers")["workers"]


def checks_of(site):
    return {one["id"]: one["reputation"]["checks"] for one in workers_of(site)}


class Faults(unittest.TestCase):
    def start(self, memory="64M"):
        """The long test keeps the default period."""
        hub = {} if IS_LONG else {"background_check_ms": 1500}
        return start_with_voter(self.enterContext(Installation()), 3, memory, **hub)

    def find(self, site, worker, step, stream):
        """The fault begins just after a check, which is the worst time."""
        passed = checks_of(site)[worker]
        eventually(lambda: checks_of(site)[worker] > passed, 120)
        site.processes[worker].send_signal(SIGNALS[step])
        begin = time.monotonic()
        self.assertEqual(eventually(lambda: time.sleep(0.3) or status(site)["workers_quarantined"],
                                    120), [worker])
        print(f"{step} on {worker} was found after {time.monotonic() - begin:.1f} s", flush=True)
        count = len(stream.results)
        eventually(lambda: len(stream.results) > count + 10)
        self.assertEqual(status(site)["quarantines"], {worker: 1})

    def check_step(self, worker, step):
        site = self.start()
        others = [one for one in WORKERS if one != worker]
        for one in others:  # The worker then gets every partition.
            site.hyps("drain", one)
        site.hyps("deploy", SHAPES, "--name", "classifier")
        site.hyps("deploy", TRAFFIC, "--windows", "2x1", "--then", "classifier:vehicle")
        for one in others:
            site.hyps("drain", one, "--undo")
        with Stream(site, "traffic", [(site.home / "street.jpg").read_bytes()], 1, 0.2) as stream:
            self.find(site, worker, step, stream)

    def test_each_kind_of_step(self):
        for worker, step in (itertools.product(WORKERS, SIGNALS) if IS_LONG
                             else zip(itertools.cycle(WORKERS), SIGNALS)):
            with self.subTest(worker=worker, step=step):
                self.check_step(worker, step)
                self.doCleanups()

    def test_frames_without_durability_through_a_split_model(self):
        site = self.start("4M")
        site.hyps("deploy", SHAPES, "--durability", "none")
        rows = site.json("get", "partitions")["partitions"]
        worker = [row["worker"] for row in rows if row["kind"] not in SIGNALS][-1]
        self.assertGreater(len({row["worker"] for row in rows}), 1)
        with Stream(site, "shapes", [STAR.read_bytes()], 1, 0.2) as stream:
            self.find(site, worker, "network", stream)

    def test_the_wrong_results_are_listed_and_computed_again(self):
        site = start_with_voter(self.enterContext(Installation()), 3, background_check_ms=3000)
        site.hyps("deploy", SHAPES)
        [right] = site.json("infer", "--model", "shapes", STAR)
        worker = site.json("get", "partitions")["partitions"][0]["worker"]
        with Stream(site, "shapes", [STAR.read_bytes()], 1, 0.5) as stream:
            self.find(site, worker, "network", stream)
        wrong = {one["job"] for one in stream.results if one["top"] != right["top"]}
        doubted = {one["job"] for one in site.json("get", "jobs", "--in-doubt")["jobs"]}
        self.assertTrue(wrong and wrong <= doubted and right["job"] not in doubted)
        self.assertRegex(site.hyps("get", "incidents"), r"Its\s+results\s+since\s+20\d\d-")
        results = site.subscribe("hyps/shapes/output")
        self.assertEqual(len(site.json("replay", "--in-doubt")["replays"]), len(doubted))
        for _ in doubted:
            self.assertEqual(results.next()["top"], right["top"])


class MixedProcessors(unittest.TestCase):
    def test_nobody_is_accused(self):
        """The hub checks as often as its budget allows."""
        site = start_with_voter(self.enterContext(Installation()), 0, background_check_ms=3)
        for name, choice in zip(WORKERS, ("ONEDNN_MAX_CPU_ISA=AVX2", "ONEDNN_MAX_CPU_ISA=SSE41",
                                          "HYPS_ENGINE=xnnpack")):
            site.service("worker", name, ("env", choice), zone="safe", memory="200M", threads=1,
                         cache_dir=name)
        eventually(lambda: status(site)["workers_online"] == 3)
        self.assertEqual(len({one["arithmetic"] for one in workers_of(site)}), 3)
        drawings = [path.read_bytes() for path in sorted(STAR.parent.glob("*.jpg"))]
        street = [(site.home / "street.jpg").read_bytes()]
        cases = [("sliced", [SHAPES, "--memory", "4M"], drawings, 90_000),
                 ("crops", [TRAFFIC, "--windows", "2x1", "--then", "sliced:vehicle"], street,
                  10_000)]
        if IS_LONG and ASSETS:
            photos = [path.read_bytes() for path in sorted(Path(ASSETS).glob("coco/*.jpg"))]
            cases += [("yolox", [Path(ASSETS, "detectors/yolox_nano.onnx")], photos, 500),
                      ("squeezenet", [Path(ASSETS, "models/squeezenet1.1.onnx"), "--memory", "12M",
                                      "--preprocess", "imagenet"], photos, 1000)]
        for name, options, images, tasks in cases:
            site.hyps("deploy", *options, "--name", name)
            site.hyps("infer", "--model", name, "street.jpg")
            done, checks = self.tasks(site), sum(checks_of(site).values())
            goal = done + (tasks if IS_LONG else 300)
            with Stream(site, name, images) as stream:
                eventually(lambda: time.sleep(1) or self.tasks(site) > goal
                           and sum(checks_of(site).values()) > checks, 900)
            print(f"{name}: {self.tasks(site) - done} tasks,",
                  f"{sum(checks_of(site).values()) - checks} checks", flush=True)
            self.assertEqual({one["state"] for one in stream.results}, {"done"})
            self.assertEqual((status(site).get("quarantines"), status(site)["problem"]), (None, ""))
        print(site.log("hub").count("check.undecided"), "checks were undecided")

    def tasks(self, site):
        return sum(one["done"] for one in workers_of(site))
