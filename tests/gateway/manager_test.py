"""A model that waits for a manager says why."""
import unittest

from installation import Installation, eventually


class Manager(unittest.TestCase):
    def setUp(self):
        self.site = self.enterContext(Installation()).start()

    def problem_of(self, model):
        return self.site.json("describe", "model", model)["problem"]

    def test_a_missing_manager_and_then_its_phase_are_reported(self):
        site = self.site
        site.kill("manager")
        self.assertIn("waits for a manager to plan it; no manager is connected",
                      site.hyps("deploy", "det.onnx", "--name", "b", "--timeout", "2", code=6))
        site.service("manager", settle_ms=60_000)
        eventually(lambda: "manager is waiting for the workers to register" in self.problem_of("b"))
        site.kill("manager")
        site.service("manager", settle_ms=0)
        eventually(lambda: self.problem_of("b") == "")
        self.assertNotIn("manager.twins", site.log("hub"))

    def test_two_managers_with_one_id_are_reported(self):
        site = self.site
        site.spawn("twin", *site.processes["manager"].args, "--set", "cache_dir=twin")
        twins = "two managers have the ID 'manager'"
        eventually(lambda: twins in site.json("get", "status")["problem"])
        self.assertIn(twins,
                      site.hyps("deploy", "det.onnx", "--name", "b", "--timeout", "2", code=6))
        self.assertEqual(site.log("hub").count("manager.twins"), 1)
        site.kill("twin")
        eventually(lambda: self.problem_of("b") == "")
