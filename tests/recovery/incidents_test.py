"""Faults of real processes that must neither stop the cluster nor be blamed on the wrong one."""
import json
import re
import signal
import subprocess
import unittest

import numpy as np
from onnx import helper
from sites import SHAPES, STAR, Installation, SecuredInstallation, eventually, start, status

from installation import save_model


def stories(site):
    return [one.get("story", one["text"]) for one in site.json("get", "incidents")["incidents"]]


def publish(site, topic, payload):
    subprocess.run(["mosquitto_pub", "-p", str(site.port), "-q", "1", "-r", "-t", topic,
                    *(["-m", payload] if payload else ["-n"])], check=True)


def retained(site):
    lines = subprocess.run(["mosquitto_sub", "-p", str(site.port), "-t", "hyps/#", "-v", "-W", "1",
                            "--retained-only"], capture_output=True, text=True).stdout
    return dict(line.split(" ", 1) for line in lines.splitlines())


class Incidents(unittest.TestCase):
    def setUp(self):
        self.site = start(self.enterContext(Installation()), 2)
        self.site.hyps("deploy", SHAPES)

    def test_old_and_deleted_retained_messages_change_nothing(self):
        site = self.site
        old = retained(site)
        site.restart("hub")
        eventually(lambda: status(site)["workers_online"] == 2)
        # A bridge of MQTT 3.1.1 drops the properties.
        for topic, payload in (old | {"hyps/worker/w2/status": "offline"}).items():
            publish(site, topic, payload)
        for topic in old:
            publish(site, topic, "")
        site.hyps("infer", STAR)
        self.assertEqual(retained(site)["hyps/hub/hub/status"], "online")
        self.assertEqual(stories(site), ["The hub restarted."])
        self.assertNotIn("hub.displaced", site.log("hub"))

    def test_a_stop_is_told_from_a_crash_and_a_retired_worker_is_forgotten(self):
        site = self.site
        site.processes["w2"].terminate()
        eventually(lambda: stories(site))
        site.kill("manager")
        eventually(lambda: status(site).get("missing_services") == ["manager"])
        self.assertEqual([one.split(".")[0] for one in stories(site)],
                         ["The manager crashed or was stopped", "w2 was stopped"])
        self.assertIn("is online", site.hyps("drain", "w1", "--forget", code=6))
        self.assertIn("no worker is called", site.hyps("drain", "w9", "--forget", code=3))
        site.hyps("drain", "w2", "--forget")
        self.assertEqual(status(site)["workers_offline"], 0)

    def test_an_overflow_fails_after_a_try_on_the_other_worker(self):
        site, node = self.site, helper.make_node
        nodes = [node("ReduceMean", ["x"], ["mean"], axes=[2, 3], keepdims=0),
                 node("Exp", ["mean"], ["positive"]), node("Mul", ["positive", "big"], ["large"]),
                 node("Mul", ["large", "big"], ["y"])]
        shapes = [("x", 1, [1, 3, 8, 8])], [("y", 1, [1, 3])]
        save_model(site.home / "classes.onnx", nodes, *shapes, {"big": np.full(3, 1e30)})
        site.hyps("deploy", "classes.onnx", "--no-test", "--preprocess", "imagenet")
        text = site.hyps("infer", "--model", "classes", STAR, "-o", "json", code=1)
        outcome = json.JSONDecoder().raw_decode(text)[0][0]
        self.assertEqual((outcome["error_code"], outcome["culprit"]), ("not_finite", "model"))
        timeline = site.json("describe", "job", outcome["job"])["timeline"]
        self.assertEqual({one["worker"] for one in timeline if one["event"] == "started"},
                         {"w1", "w2"})

    def test_a_zeroed_cache_is_fetched_again_without_any_failure(self):
        site = self.site
        site.kill("w2")
        site.hyps("infer", STAR)
        site.kill("w1")
        for file in filter(lambda path: path.is_file(), site.home.glob("w1/**/*")):
            file.write_bytes(bytes(file.stat().st_size))
        site.restart("w1")
        site.hyps("infer", STAR)
        logs = site.log("w1") + site.log("hub")
        self.assertIn("cache.damaged", logs)
        self.assertEqual(re.findall("load.failed|task.failed|worker.avoided", logs), [])


class SlowHub(unittest.TestCase):
    def test_a_secured_command_waits_for_a_slow_hub_and_tells_it_from_a_dead_one(self):
        site = start(self.enterContext(SecuredInstallation()))
        hub = site.processes["hub"]
        hub.send_signal(signal.SIGSTOP)
        self.assertIn("is online, but has not answered", site.hyps("get", "status", code=5))
        site.kill("hub")
        self.assertIn("no hub answers", site.hyps("get", "status", code=5))
