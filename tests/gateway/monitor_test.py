"""What an uptime monitor sees, and the plan for more workers."""
import subprocess
import unittest

from installation import Installation, eventually
from secured import ClosedInstallation


class Monitor(unittest.TestCase):
    def check(self, site):
        done = subprocess.run([site.programs / "hyps", "status", "--check"], env=site.environment,
                              cwd=site.home, capture_output=True, text=True, timeout=180)
        return done.returncode, done.stdout

    def expect(self, site, code, text):
        eventually(lambda: (said := self.check(site))[0] == code and text in said[1])
        eventually(lambda: site.call("/v1/health")[0] == (503 if code else 200))

    def test_a_failure_shows_although_results_still_come(self):
        site = self.enterContext(Installation()).start()
        self.expect(site, 0, "healthy")
        site.kill("w2")
        self.expect(site, 1, "1 worker is offline")
        eventually(lambda: "1 worker is offline" in site.call("/v1/health")[1]["error"])
        eventually(lambda: site.call("/v2/health/ready")[0] == 200)
        site.restart("w2")
        self.expect(site, 0, "healthy")
        site.kill("manager")
        self.expect(site, 1, "no manager is running")
        site.restart("manager")
        site.kill("w2")
        self.expect(site, 1, "1 worker is offline")
        forget = [site.programs / "hyps", "drain", "w2", "--forget"]
        eventually(lambda: subprocess.call(forget, env=site.environment) == 0)
        self.expect(site, 0, "healthy")
        site.kill("hub")
        self.expect(site, 5, "")

    def test_a_stranger_does_not_learn_what_has_failed(self):
        site = self.enterContext(ClosedInstallation()).start()
        self.expect(site, 0, "healthy")
        site.kill("w2")
        self.expect(site, 1, "1 worker is offline")
        eventually(lambda: site.call("/v1/health")[1]["error"] == "the cluster is degraded")

    def test_a_plan_uses_the_added_workers(self):
        site = self.enterContext(Installation()).start()
        site.hyps("make-model", "squeezenet1_1", "-o", "net.onnx")
        plan = "plan", "net.onnx", "--cluster", "--explain", "--objective", "throughput"
        self.assertNotIn("new1", site.hyps(*plan))
        more = site.hyps(*plan, "--workers", "4")
        self.assertIn("new2", more)
        self.assertNotIn("new3", more)
        self.assertIn("already has 2 workers", site.hyps(*plan, "--workers", "1", code=4))
