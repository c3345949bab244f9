#!/usr/bin/python3 -B
"""Tests the decisions of deploy/cluster.sh without machines."""
import subprocess
import sys
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "deploy/ansible/filter_plugins"))
from plan import make_plan  # noqa: E402


def fresh(number):
    return {"hostname": f"pi{number}", "address": f"192.0.2.{number}", "architecture": "arm64",
            "system": "debian", "release": "13", "memory_mb": 904, "free_mb": 20_000,
            "has_docker": False, "has_authority": False, "runs_package": False, "compose": "",
            "installed": [], "ports": [22], "record": {}}


class Plan(unittest.TestCase):
    def setUp(self):
        self.probes = {f"pi{number}": fresh(number) for number in range(1, 7)}

    def plan(self, hosts="", **options):
        return make_plan(options, [(host, self.probes[host])
                                   for host in hosts.split() or self.probes], "hyps_1")

    def up(self, hosts="", **options):
        plan = self.plan(hosts, **options)
        self.assertEqual(plan["problems"], [])
        for host, machine in plan["machines"].items():
            self.probes[host]["record"] = machine["record"]
            self.probes[host]["has_authority"] |= machine["secure"] and machine["first"]
        return plan["machines"]

    def assert_refused(self, text, hosts="", **options):
        plan = self.plan(hosts, **options)
        self.assertIn(text, "\n".join(plan["problems"]))
        self.assertNotIn("machines", plan)

    def test_every_pi_has_a_safe_worker_and_limits_that_fit(self):
        for control_nodes in 1, 3:
            for machine in self.up(control_nodes=control_nodes).values():
                self.assertEqual(machine["zone"], "safe")
                self.assertIn("worker", machine["services"])
                self.assertLessEqual(sum(machine["limits_mb"].values()), 904 - 160)

    def test_one_image_serves_both_releases_but_each_has_its_package(self):
        self.probes["pi2"]["release"] = "12"
        self.assertEqual(self.plan()["builds"], ["arm64 13 hyps_1+deb13_arm64.image.tar.gz"])
        self.assertEqual(self.plan(package=True)["builds"], ["arm64 12 hyps_1+deb12_arm64.deb",
                                                             "arm64 13 hyps_1+deb13_arm64.deb"])
        self.assertEqual(self.plan(source="registry/hyps")["builds"], [])

    def test_options_are_remembered(self):
        first = self.up(control_nodes="3", secure=True, open=["pi6"], source="registry/hyps",
                        settings={"hub.show_pictures": True})
        for host, machine in self.up().items():
            self.assertEqual(machine["record"], first[host]["record"])
        self.assertEqual(first["pi6"]["certificates"], ["pi6"])
        self.assertEqual(first["pi6"]["settings"], {"hub.show_pictures": "true"})
        self.probes["pi6"] = fresh(6)
        self.assertEqual(self.up()["pi6"]["zone"], "open")
        self.assertEqual(self.up(safe=["pi6"])["pi6"]["services"], ["gateway", "worker"])

    def test_all_unfit_machines_are_named_at_once(self):
        self.probes["pi1"]["ports"].append(1883)
        self.probes["pi2"] |= {"architecture": "armhf", "system": "raspbian"}
        self.probes["pi3"]["free_mb"] = 10
        self.probes["pi4"]["hostname"] = "pi1"
        self.probes["pi5"]["system"] = "ubuntu"
        self.probes["pi6"]["runs_package"] = True
        for text in ("pi1 has another program on port 1883", "pi2 runs a 32-bit system",
                     "pi3 has only 10 MB", "pi4 has the same host name as pi1", "pi5 runs ubuntu",
                     "pi6 runs the hyps package"):
            self.assert_refused(text)
        self.probes["pi6"] = {"error": "is unreachable"}
        self.assert_refused("pi6 is unreachable")

    def test_wrong_options_are_refused(self):
        self.assert_refused("must be 1 or 3", control_nodes="2")
        self.assert_refused("need three machines", "pi1 pi2", control_nodes=3)
        self.assert_refused("pi7 has a zone", open=["pi7"])
        self.assert_refused("pi3 cannot be open", open=["pi3"], control_nodes=3)
        self.assert_refused("not SERVICE.KEY", settings={"show_pictures": "true"})

    def test_a_wrong_order_cannot_start_a_second_cluster(self):
        self.up(open=["pi3"])
        self.assert_refused("pi2 is a worker of 192.0.2.1", "pi2 pi3")
        self.assert_refused("pi1 is the first machine of a cluster", "pi2 pi1")
        self.probes["pi4"] = fresh(4)
        self.assert_refused("pi2 belongs to the cluster of pi1", "pi4 pi2")
        self.assert_refused("pi3 is open", control_nodes=3)
        self.assert_refused("cannot switch", package=True)

    def test_control_nodes_keep_their_roles(self):
        self.up(control_nodes=3)
        self.assert_refused("pi3 is one of three control nodes", "pi1 pi2 pi4 pi3")
        self.assert_refused("keep --control-nodes 3", control_nodes=1)
        self.assert_refused("cannot be secured afterwards", secure=True)
        self.probes["pi2"]["address"] = "192.0.2.99"
        self.assert_refused("whose address was 192.0.2.2")

    def test_only_the_founder_does_not_join(self):
        def joining(machines):
            return [host for host, machine in machines.items() if machine["joins"]]
        self.up()
        self.assertEqual(joining(self.up(control_nodes=3)), ["pi2", "pi3"])
        self.assertEqual(joining(self.up("pi2 pi1 pi3")), ["pi2", "pi3"])
        self.probes["pi1"] = fresh(1)
        self.assertEqual(joining(self.up()), ["pi1", "pi2", "pi3"])

    def test_an_upgrade_waits_for_redundancy_after_each_control_node(self):
        def waiting(machines):
            return [host for host, machine in machines.items() if machine["waits_for_redundancy"]]
        self.assertEqual(waiting(self.up(control_nodes=3)), ["pi3"])
        self.assertEqual(waiting(self.up()), ["pi1", "pi2", "pi3"])
        self.probes["pi2"] = fresh(2)
        self.assertEqual(waiting(self.up()), ["pi2", "pi3"])

    def test_an_installed_machine_needs_less_space(self):
        self.up()
        self.probes["pi1"]["free_mb"] = 1000
        self.up()

    def test_a_host_name_cannot_select_files_or_run_commands(self):
        for name in "ca.key", "a;reboot", "-x", "pi1-gateway", "pi6\n":
            self.probes["pi6"]["hostname"] = name
            self.assert_refused("pi6 has the host name")

    def test_a_secured_cluster_never_gets_a_second_authority(self):
        self.up(secure=True)
        self.assert_refused("cannot be opened again", secure=False)
        self.probes["pi1"] = fresh(1)
        self.assert_refused("pi1 does not have the cluster's certificate authority")

    def test_a_worker_never_has_the_name_of_a_services_certificate(self):
        self.probes["pi1"]["hostname"] = "hub"
        self.assertEqual(self.up()["pi1"]["name"], "pi-hub")


class Usage(unittest.TestCase):
    def test_wrong_usage_is_explained(self):
        for words, text in (("", "cluster.sh up"), ("up", "name the machines"),
                            ("up --open", "needs a value"), ("down --secure pi1", "no option"),
                            ("up pi1 me@pi1", "pi1 is listed twice"), ("up a;b", "is not a host"),
                            ("up --set x pi1", "SERVICE.KEY=VALUE"),
                            ("up --package --image=x pi1", "either --image or --package")):
            done = subprocess.run([ROOT / "deploy/cluster.sh", *words.split()],
                                  capture_output=True, text=True)
            self.assertEqual(done.returncode, 2, words)
            self.assertIn(text, done.stderr)


if __name__ == "__main__":
    unittest.main()
