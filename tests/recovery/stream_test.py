"""A stream through a model that no worker can hold, deployed with default options."""
import collections
import sys
import unittest

import numpy as np
from sites import STAR, Installation, eventually, start, status

IN_FLIGHT = 20
# With a smaller network, a busy hub can limit the stream. Copies then gain nothing, so the manager
# rightly keeps the first plan.
COMPUTE_BOUND = "inception_v3"


class Base(unittest.TestCase):
    def deploy(self, workers, memory, *options, network="resnet18"):
        site = self.site = start(self.enterContext(Installation()), workers, memory,
                                 data_folder="store")
        site.service("voter")
        site.hyps("make-model", network, "-o", "net.onnx")
        self.right = site.json("run", "net.onnx", "--input", STAR)["top"]
        site.hyps("deploy", "net.onnx", *options)
        self.results = site.subscribe("hyps/net/output")

    def error_of(self, result):
        scores = [[one["score"] for one in top] for top in (result["top"], self.right)]
        return np.abs(np.subtract(*scores)).max() / np.abs(scores[1]).max()

    def publish(self, count):
        for _ in range(count):
            self.results.client.publish("hyps/net/input", STAR.read_bytes(), 1)

    def receive(self, count):
        for _ in range(count):
            self.assertLess(self.error_of(self.results.next()), 1e-5)

    def stream_until(self, condition):
        def step():
            done = self.results.messages.qsize()
            self.receive(done)
            self.publish(done)
            return condition()
        try:
            eventually(step, 180)
        except AssertionError:
            print(self.site.log("manager"), file=sys.stderr)
            raise

    def holders(self):
        """The workers that have loaded each partition of the plan for throughput."""
        model = self.site.json("describe", "model", "net")
        workers = collections.defaultdict(set)
        for row in self.site.json("get", "partitions")["partitions"]:
            if (model["objective"] == "throughput" and row["plan"] == model["plan"]
                    and row["state"] == "loaded"):
                workers[row["partition"]].add(row["worker"])
        return workers


class Stream(Base):
    def test_it_is_replanned_and_survives_a_worker_and_the_hub(self):
        self.deploy(4, "64M", network=COMPUTE_BOUND)
        site = self.site
        self.publish(IN_FLIGHT)
        self.stream_until(lambda: len(self.holders()["v01"]) > 1)
        self.assertRegex(site.hyps("describe", "model", "net"), r"bottleneck is .* GB per day")
        ingest = site.json("describe", "model", "net")["plan_json"]["partitions"][0]
        self.assertEqual([output["name"] for output in ingest["outputs"]], ["@picture"])
        site.kill("w2")
        done = status(site)["jobs_done"]
        self.stream_until(lambda: status(site)["jobs_done"] > done + IN_FLIGHT)
        site.restart("w2")
        self.stream_until(lambda: any("w2" in workers for name, workers
                                      in self.holders().items() if name[0] == "v"))
        done = site.json("describe", "worker", "w2")["done"]
        self.stream_until(lambda: site.json("describe", "worker", "w2")["done"] > done)
        site.restart("hub")
        self.receive(IN_FLIGHT)
        self.assertNotIn("damaged", site.log("hub"))

    def test_a_voted_model_gets_copies_and_each_image_a_quorum(self):
        self.deploy(5, "256M", "--replicas", "3", network=COMPUTE_BOUND)
        self.publish(IN_FLIGHT)
        self.stream_until(lambda: len(self.holders()["v01"]) == 5)

        def voters():
            verdicts = self.site.json("get", "votes")["verdicts"]
            for one in verdicts:
                self.assertIn((len(one["agree"]), one["differ"]), [(2, []), (3, [])])
            return {name for one in verdicts if one["partition"] == "v01" for name in one["agree"]}
        self.stream_until(lambda: len(voters()) == 5)
        self.receive(IN_FLIGHT)


class Fast(Base):
    def test_fast_quantises_a_split_model(self):
        self.deploy(3, "30M", "--fast", network="resnet50")
        self.publish(1)
        self.assertTrue(0 < self.error_of(self.results.next()) < 0.03)
        rows = self.site.json("get", "partitions")["partitions"]
        self.assertGreater(len({row["partition"] for row in rows}), 3)
        for row in rows:
            self.assertEqual("arithmetic" in row, row["kind"] == "vertical", row)

    def test_a_model_that_fits_in_int8_is_copied_instead_of_split(self):
        self.deploy(2, "40M")
        self.assertGreater(self.site.json("describe", "model", "net")["partitions"], 3)
        self.site.hyps("deploy", "net.onnx", "--fast")
        self.assertEqual(self.site.json("describe", "model", "net")["partitions"], 3)
        eventually(lambda: self.holders()["v01"] == {"w1", "w2"})

    def test_only_like_workers_vote_on_a_fast_model(self):
        self.deploy(3, "100M", "--fast", "--replicas", "3")
        site = self.site
        site.service("worker", "odd", ("env", "HYPS_ENGINE=xnnpack", "ONEDNN_MAX_CPU_ISA=SSE41"),
                     zone="safe", memory="200M", threads=1, cache_dir="odd")
        eventually(lambda: status(site)["workers_online"] == 4)
        site.kill("w1")
        self.publish(IN_FLIGHT)
        errors = {self.error_of(self.results.next()) for _ in range(IN_FLIGHT)}
        self.assertEqual(len(errors), 1)
        for verdict in site.json("get", "votes")["verdicts"]:
            self.assertEqual(("odd" in verdict["agree"], verdict["differ"]), (False, []))
        eventually(lambda: "equal processors" in site.json("describe", "model", "net")["problem"])
