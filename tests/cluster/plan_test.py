#!/usr/bin/python3 -B
"""Tests the decisions of deploy/cluster.sh without machines."""
import gzip
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import jinja2
import yaml

from terminal import run_in_terminal

ROOT = Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "deploy/ansible/filter_plugins"))
from plan import host_path, loading_mb, make_plan, yaml_string  # noqa: E402


def fresh(number):
    return {"hostname": f"pi{number}", "address": f"192.0.2.{number}", "architecture": "arm64",
            "system": "debian", "release": "13", "memory_mb": 904, "free_mb": 20_000,
            "has_docker": False, "authority": "", "runs_package": False, "compose": "",
            "installed": [], "ports": [22], "record": {}, "subnets": ["192.0.2.0/24"],
            "keepalived_addresses": [], "has_memory_cgroup": True, "has_kernel_options": True}


def render(template, **variables):
    environment = jinja2.Environment(trim_blocks=True)
    environment.filters.update(to_json=json.dumps, from_json=json.loads, dirname=os.path.dirname,
                               quote=str, hyps_yaml_string=yaml_string)
    text = (ROOT / "deploy/ansible/templates" / template).read_text()
    return environment.from_string(text).render(variables)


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
            if machine["first"]:
                self.probes[host]["authority"] = "secure" if machine["secure"] else "closed"
        return plan["machines"]

    def up_with_release_0_7(self, **options):
        self.up(**options)
        for probe in self.probes.values():
            del probe["record"]["closed"]
            probe["record"]["accelerators"] = []
            probe["authority"] = probe["authority"].replace("closed", "")

    def replace_first_machine(self):
        """The new machine has a copy of the authority."""
        self.probes["pi1"] = fresh(1) | {"authority": "closed"}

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

    def test_a_small_pis_broker_gets_96_mb_but_not_from_the_hub(self):
        for control_nodes, hub_share in (1, 26), (3, 36):
            for memory_mb, broker_mb in (800, 96), (904, 96), (1359, 96), (1860, 136):
                self.probes["pi1"]["memory_mb"] = memory_mb
                limits = self.plan(control_nodes=control_nodes)["machines"]["pi1"]["limits_mb"]
                self.assertEqual(limits["broker"], broker_mb)
                self.assertEqual(limits["hub"], (memory_mb - 160) * hub_share // 100)
                self.assertIn(memory_mb - 160 - sum(limits.values()), range(6))

    def test_the_broker_has_a_volume_and_a_queue_of_a_third_of_its_memory(self):
        def compose(host):
            return yaml.safe_load(render("compose.yaml.j2", machine=machines[host],
                                         probe=self.probes[host]))
        machines = self.up()
        broker = compose("pi1")["services"]["broker"]
        self.assertIn(f"max_queued_bytes {32 << 20}/", broker["command"][-1])
        self.assertIn("broker:/var/lib/hyps/broker", broker["volumes"])
        self.assertEqual({*compose("pi1")["volumes"]},
                         {"broker", "hub", "manager", "gateway", "worker"})
        self.assertEqual({*compose("pi2")["volumes"]}, {"gateway", "worker"})

    def test_temporary_files_go_to_a_volume(self):
        files = [render("compose.yaml.j2", machine=self.up()["pi1"], probe=self.probes["pi1"])]
        files += [(ROOT / f"deploy/compose{kind}.yaml").read_text()
                  for kind in ("", ".worker", ".failover")]
        for text in files:
            services = {name: service for name, service in yaml.safe_load(text)["services"].items()
                        if re.search("worker|hub|manager|gateway", name)}
            self.assertGreaterEqual(len(services), 3)
            for name, service in services.items():
                folders = [volume.split(":")[-1] for volume in service["volumes"]]
                self.assertIn(service["environment"]["TMPDIR"], folders, name)

    def printed_hosts(self):
        """The hosts that `status` prints."""
        replies = [{"rc": 0, "stdout": text} for text in ("{}", '{"models": []}', "", "")]
        report = render("report.j2", groups={"hyps": ["pi1"]}, reporter="pi1",
                        hostvars={"pi1": {"probe": self.probes["pi1"]}}, asked={"results": replies})
        return re.search(r"connect to (\S+), and browsers to http://(\S+):", report).groups()

    def test_a_floating_address_is_remembered_printed_and_removed(self):
        self.up(control_nodes=3)
        for probe in self.probes.values():
            del probe["record"]["floating_address"]  # Release 0.6.0 wrote such records.
        self.assertEqual(self.printed_hosts(), ("192.0.2.1",) * 2)
        self.assertEqual(self.up()["pi1"]["floating_address"], "")
        self.up(floating_address="192.0.2.50")
        self.replace_first_machine()
        self.up()
        self.assertEqual(self.printed_hosts(), ("192.0.2.50",) * 2)
        self.up(floating_address="")
        self.up()
        self.assertEqual(self.printed_hosts(), ("192.0.2.1",) * 2)

    def test_only_control_nodes_get_keepalived(self):
        for package in False, True:
            plan = self.plan(control_nodes=3, floating_address="192.0.2.50", package=package)
            self.assertEqual([host for host, machine in plan["machines"].items()
                              if "keepalived" in machine["missing_packages"]],
                             ["pi1", "pi2", "pi3"])

    def test_an_unfit_floating_address_is_refused(self):
        self.assert_refused("needs --control-nodes 3", floating_address="192.0.2.50")
        self.probes["pi2"]["keepalived_addresses"] = ["192.0.2.60"]
        for address, text in (("pi9", "not an IPv4 address"), ("192.0.2.50/24", "not an IPv4"),
                              ("192.0.2.6", "pi6 has the address"), ("192.0.2.255", "cannot hold"),
                              ("198.51.100.1", "pi3 cannot hold"),
                              ("192.0.2.60", "pi2 already has 192.0.2.60")):
            self.assert_refused(text, control_nodes=3, floating_address=address)
        self.up(control_nodes=3, floating_address="192.0.2.50")

    def test_keepalived_finds_the_hubs_folder_on_the_host(self):
        mounts = [{"Destination": "/var/lib/hyps/hub", "Source": "/volumes/hub"},
                  {"Destination": "/var/lib/hyps/hub/ssd", "Source": "/mnt/ssd"}]
        self.assertEqual(host_path("/var/lib/hyps/hub", mounts), "/volumes/hub")
        self.assertEqual(host_path("hub/ssd/store", mounts), "/mnt/ssd/store")
        self.assertEqual(host_path("/srv/hub", []), "/srv/hub")

    def test_one_image_serves_both_releases_but_each_has_its_package(self):
        self.probes["pi2"]["release"] = "12"
        self.assertEqual(self.plan()["builds"], ["arm64 13 hyps_1+deb13_arm64.image.tar.gz"])
        self.assertEqual(self.plan(package=True)["builds"], ["arm64 12 hyps_1+deb12_arm64.deb",
                                                             "arm64 13 hyps_1+deb13_arm64.deb"])
        self.assertEqual(self.plan(source="registry/hyps")["builds"], [])

    def test_only_a_reboot_that_enables_memory_limits_is_planned(self):
        self.probes["pi2"]["has_memory_cgroup"] = False
        self.probes["pi3"] |= {"has_memory_cgroup": False, "has_kernel_options": False}
        self.assertEqual(self.plan()["reboots"], ["pi2"])
        self.assertEqual(self.plan(package=True)["reboots"], [])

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
        self.probes["pi2"]["address"] = "192.0.2.99"
        self.assert_refused("whose address was 192.0.2.2")

    def test_three_open_control_nodes_are_closed_by_joining_again(self):
        def having(key, machines):
            return [host for host, machine in machines.items() if machine[key]]
        control = ["pi1", "pi2", "pi3"]
        self.up_with_release_0_7(control_nodes=3)
        self.assert_refused("pi4 is not a control node yet", "pi1 pi2 pi4")
        machines = self.plan()["machines"]
        self.assertEqual(having("was_open", machines), list(self.probes))
        self.assertEqual(having("has_open_secrets", machines), control)
        self.assertEqual(having("dissolves", machines), control)
        self.assertEqual(having("joins", machines), ["pi2", "pi3"])
        self.assertEqual(having("waits_for_redundancy", machines), ["pi3"])

        # Runs fail while the first machine takes the data, after that, and after it is closed.
        self.probes["pi1"]["record"]["closing"] = "begun"
        self.assert_refused("pi1 is being closed", "pi2 pi1 pi3")
        self.assertEqual(self.plan()["machines"], machines)
        self.probes["pi1"]["record"]["closing"] = "dissolved"
        self.assertEqual(having("dissolves", self.plan()["machines"]), [])
        self.probes["pi1"] |= {"record": machines["pi1"]["record"], "authority": "closed"}
        self.assertEqual(having("has_open_secrets", self.up()), ["pi2", "pi3"])
        self.assertEqual(having("has_open_secrets", self.up(secure=True)), [])

    def test_an_earlier_releases_interrupted_securing_continues(self):
        self.up_with_release_0_7(control_nodes=3)
        self.probes["pi1"]["record"]["securing"] = True
        self.assert_refused("pi1 is being closed", "pi2 pi1 pi3")
        first = self.up()["pi1"]
        self.assertTrue(first["secure"] and first["dissolves"])

    def test_an_upgrade_first_checks_frigates_address_and_the_new_port(self):
        self.up_with_release_0_7()
        self.probes["pi1"]["record"]["settings"] = {"gateway.zmq_port": "5555"}
        self.assert_refused("gateway.zmq_allow")
        self.probes["pi1"]["ports"] += [1883, 8883]
        allowed = {"gateway.zmq_allow": "192.0.2.20"}
        self.assert_refused("another program on port 8883", settings=allowed)
        self.probes["pi1"]["ports"].remove(8883)
        self.up(settings=allowed)

    def test_each_container_has_only_its_own_certificate(self):
        for secure in False, True:
            machines = self.up(control_nodes=3, open=["pi6"], secure=secure)
            self.assertEqual(machines["pi5"]["certificates"], ["pi5", "pi5-gateway"])
            services = yaml.safe_load(render("compose.yaml.j2", machine=machines["pi2"],
                                             probe=self.probes["pi2"]))["services"]
            mounted = {name: re.findall(r":/etc/hyps/certs/([^:]+):ro", str(service["volumes"]))
                       for name, service in services.items()}
            self.assertEqual(mounted, {
                "broker": ["hyps-access", "broker", "mosquitto.conf"],
                "hub": ["hyps-access", "hub"], "manager": ["manager"], "voter": ["voter"],
                "gateway": ["pi2-gateway"] + ["broker"] * secure, "worker": ["pi2"]})

    def test_only_the_founder_does_not_join(self):
        def joining(machines):
            return [host for host, machine in machines.items() if machine["joins"]]
        self.up()
        self.assertEqual(joining(self.up(control_nodes=3)), ["pi2", "pi3"])
        self.assertEqual(joining(self.up("pi1 pi3 pi2")), ["pi3", "pi2"])
        self.replace_first_machine()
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

    def test_loading_an_image_needs_room_for_its_unpacked_layers(self):
        archive = Path(self.enterContext(tempfile.TemporaryDirectory()), "image")
        for pack, copies in (bytes, 3), (gzip.compress, 2):
            archive.write_bytes(pack(bytes(10 << 20)))
            self.assertEqual(loading_mb(archive), 256 + copies * 10)

    def test_a_host_name_cannot_select_files_or_run_commands(self):
        for name in "ca.key", "a;reboot", "-x", "pi1-gateway", "pi6\n":
            self.probes["pi6"]["hostname"] = name
            self.assert_refused("pi6 has the host name")

    def test_a_cluster_never_gets_a_second_authority(self):
        self.up()
        self.probes["pi1"] = fresh(1)
        self.assert_refused("pi1 does not have the cluster's certificate authority")
        self.assert_refused("~/.hyps/clusters/pi1/authority.tar pi1:")

    def test_a_secure_cluster_stays_so(self):
        self.up_with_release_0_7(secure=True, control_nodes=3)
        self.assert_refused("cannot do without TLS", secure=False)
        for machine in self.plan()["machines"].values():
            self.assertTrue(machine["secure"])
            self.assertFalse(machine["was_open"] or machine["has_open_secrets"])
        for probe in self.probes.values():
            probe["record"] = {}  # Only the authority is left.
        self.assertTrue(self.up()["pi1"]["secure"])

    def test_a_worker_never_has_the_name_of_a_services_certificate(self):
        self.probes["pi1"]["hostname"] = "hub"
        self.assertEqual(self.up()["pi1"]["name"], "pi-hub")


class Usage(unittest.TestCase):
    def test_wrong_usage_is_explained(self):
        for words, text in (("", "cluster.sh up"), ("up", "name the machines"),
                            ("up --floating-address", "needs a value"),
                            ("up --open", "needs a value"), ("down --secure pi1", "no option"),
                            ("up pi1 me@pi1", "pi1 is listed twice"), ("up a;b", "is not a host"),
                            ("up --set x pi1", "SERVICE.KEY=VALUE"),
                            ("up --package --image=x pi1", "either --image or --package")):
            done = subprocess.run([ROOT / "deploy/cluster.sh", *words.split()],
                                  capture_output=True, text=True)
            self.assertEqual(done.returncode, 2, words)
            self.assertIn(text, done.stderr)


class Compose(unittest.TestCase):
    def test_log_options_name_their_driver(self):
        for file in *ROOT.glob("deploy/compose*.yaml"), *ROOT.glob("deploy/ansible/templates/*"):
            text = file.read_text()
            self.assertEqual(text.count("max-size"), text.count("driver: json-file"), file)

    def test_each_broker_has_its_own_volume(self):
        for name, count in ("compose.yaml", 1), ("compose.failover.yaml", 3):
            text = (ROOT / "deploy" / name).read_text()
            volumes = {*re.findall(r"([\w-]+):/var/lib/hyps/broker", text)}
            self.assertEqual(len(volumes & {*yaml.safe_load(text)["volumes"]}), count)


PASSWORD = " it's \\n $secret "
# It logs each call. The machines need the password $NEEDED, the builds $BUILDS and the $REBOOTS.
ANSIBLE = f"""#!{sys.executable} -IS
import json, os, sys
words, variables = sys.argv[1:], os.environ
if words == ["--version"]:
    sys.exit(print("ansible-playbook " + variables["VERSION"]))
options = json.load(open(words[3][1:]), object_hook=lambda one: one.get("__ansible_unsafe", one))
playbook = os.path.basename(words[-1])[:-5]
given = sys.stdin.read()[:-1] if "-" in words else ""
print(json.dumps(dict(name=playbook, words=words, options=options, password=given,
                      inventory=open(words[1]).read(), environment=dict(variables))),
      file=open(variables["LOG"], "a"))
name, text = dict(sudo=("locked", "" if variables["NEEDED"] in ("", given) else "pi1"),
                  check=("builds", variables["BUILDS"])).get(playbook, ("report", "mosquitto_pub"))
print(text, end="", file=open(options["hyps_output"] + "/" + name, "w"))
print(variables.get("REBOOTS", ""), end="", file=open(options["hyps_output"] + "/reboots", "w"))
"""
BUILDER = """#!/bin/sh
[ "$1" != --check ] || exit "${UNFIT:-0}"
echo "{\\"name\\": \\"build $* $IMAGE\\"}" >>"$LOG"
"""


class Script(unittest.TestCase):
    """Runs the script in a pretended clone, on a PC that has only a few POSIX tools."""
    SHELL = ["dash"]

    def setUp(self):
        self.clone = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="a clone ")))
        self.write("deploy/cluster.sh", (ROOT / "deploy/cluster.sh").read_text())
        self.write("deploy/package.sh", BUILDER)
        self.write("bin/ansible-playbook", ANSIBLE)
        self.write("bin/uname", '#!/bin/sh\necho "$SYSTEM"\n')
        for tool in "cat dirname find grep mktemp rm sed stty tr true".split():
            (self.clone / "bin" / tool).symlink_to(shutil.which(tool))
        self.write("bin/ssh", "")
        self.write("bin/python3", "")
        (self.clone / "tmp").mkdir()
        self.environment = {
            "PATH": f"{self.clone}/bin", "LOG": f"{self.clone}/log", "TMPDIR": f"{self.clone}/tmp",
            "SYSTEM": "Linux", "VERSION": "[core 2.14.18]", "NEEDED": "", "password": "exported",
            "BUILDS": f"arm64 13 {self.clone}/hyps.image.tar.gz"}

    def write(self, path, text):
        (self.clone / path).parent.mkdir(parents=True, exist_ok=True)
        (self.clone / path).write_text(text)
        (self.clone / path).chmod(0o755)

    def run_script(self, *words, code=0, typed=None, piped="", **variables):
        """Returns what the script prints, and sets `calls` and their `names`."""
        self.write("log", "")
        command = [shutil.which(self.SHELL[0]), *self.SHELL[1:], "deploy/cluster.sh", *words]
        options = {"cwd": self.clone, "env": self.environment | variables}
        if typed is None:
            done = subprocess.run(command, input=piped, text=True, stdout=subprocess.PIPE,
                                  stderr=subprocess.STDOUT, **options)
        else:
            done = run_in_terminal(command, typed, **options)
        self.assertEqual(done.returncode, code, done.stdout)
        self.assertEqual(list((self.clone / "tmp").iterdir()), [])
        self.calls = [json.loads(line) for line in (self.clone / "log").read_text().splitlines()]
        self.names = [call["name"] for call in self.calls]
        return done.stdout

    def test_options_reach_ansible(self):
        self.run_script("up", "--open=me@pi2:22", "--safe", "pi1", "--control-nodes=3", "--secure",
                        "--set", 'hub.a=\\n "b" * c=d', "--set=hub.b=", "--package=./a b.deb",
                        "pi1", "me@pi2:22", "--", "-e", "a b")
        self.assertEqual(self.names, ["sudo", "up"])
        call = self.calls[-1]
        self.assertEqual(call["options"] | {"hyps_output": ""}, {
            "hyps_open": ["pi2"], "hyps_safe": ["pi1"], "hyps_control_nodes": "3",
            "hyps_secure": True, "hyps_settings": {"hub.a": '\\n "b" * c=d', "hub.b": ""},
            "hyps_package": True, "hyps_source": f"{self.clone}/a b.deb", "hyps_output": ""})
        self.assertEqual(call["inventory"], "[hyps]\npi1\npi2:22 ansible_user=me\n")
        self.assertEqual(call["words"][4:-1], ["-e", "a b"])
        self.assertIn("is not a host", self.run_script("up", "pi1\npi2", code=2))

    def test_a_floating_address_reaches_ansible(self):
        for words, address in (("--floating-address=192.0.2.50", "192.0.2.50"),
                               ("--floating-address none", "")):
            self.run_script("up", *words.split(), "pi1")
            self.assertEqual(self.calls[-1]["options"]["hyps_floating_address"], address)

    def test_anonymous_clients_are_admitted_and_refused(self):
        for words, value in ([], None), (["--anonymous"], True), (["--no-anonymous"], False):
            self.run_script("up", *words, "pi1")
            self.assertIs(self.calls[-1]["options"].get("hyps_anonymous"), value)

    def test_only_missing_and_outdated_files_are_built(self):
        builds = f"arm64 12 {self.clone}/12.deb\narm64 13 {self.clone}/13.deb"
        self.write("13.deb", "")
        self.run_script("up", "pi1", BUILDS=builds)
        self.assertEqual(self.names, ["sudo", "check", "build arm64 12 no", "up"])
        self.write("deploy/cross/debian.py", "")
        os.utime(self.clone / "deploy/cross/debian.py", (2**32, 2**32))
        self.run_script("up", "pi1", BUILDS=builds)
        self.assertIn("build arm64 13 no", self.names)
        self.run_script("up", "--build", "pi1", code=2, UNFIT="1")
        self.assertEqual(self.names, [])

    def test_the_password_is_asked_for_once_and_before_the_build(self):
        for words in ("up pi1", "up pi1 -- -K", "up pi1 -- --ask-become-pass -v", "status pi1",
                      "down pi1"):
            said = self.run_script(*words.split(), typed=PASSWORD, NEEDED=PASSWORD)
            self.assertEqual(said.count("Password"), 1)
            self.assertNotIn("secret", said)
            self.assertEqual(self.calls[-1]["password"], PASSWORD)
            self.assertNotRegex(str(self.calls[-1]["words"]), "secret|-K|--ask")
            self.assertEqual(str(self.calls[-1]["environment"]).count("secret"), 1)  # NEEDED
        self.assertNotIn("Password", self.run_script("up", "pi1", typed=PASSWORD))

    def test_machines_reboot_only_if_the_user_allows_it(self):
        for words in ["up", "pi1"], ["up", "--image", "hyps", "pi1"]:
            for typed, reboots in ("", True), ("yes", True), ("n", False), (None, False):
                said = self.run_script(*words, typed=typed, REBOOTS="pi1, pi2")
                self.assertEqual("one reboot of pi1, pi2" in said, typed is not None)
                self.assertEqual("hyps_reboot=true" in self.calls[-1]["words"], reboots)
        self.assertNotIn("reboot", self.run_script("up", "pi1", typed="y"))

    def test_a_wrong_or_missing_password_stops_the_script(self):
        self.environment["NEEDED"] = PASSWORD
        for typed in "wrong", "":
            self.assertIn("refused the password on pi1",
                          self.run_script("up", "pi1", typed=typed, code=1))
            self.assertEqual(self.names, ["sudo", "sudo"])
        self.assertIn("no terminal", self.run_script("up", "pi1", code=1))
        self.run_script("up", "pi1", "--", "-K", piped=PASSWORD)
        self.run_script("status", "pi1", "--", "--become-password-file", "file")
        self.assertEqual(self.names, ["status"])

    def test_a_mac_installs_an_image_but_does_not_build(self):
        self.environment["SYSTEM"] = "Darwin"
        self.write("image.tar", "")
        said = self.run_script("up", "--image", "image.tar", "pi1")
        self.assertEqual(self.calls[-1]["options"]["hyps_source"], f"{self.clone}/image.tar")
        self.assertIn("brew install mosquitto", said)
        self.assertNotIn("needs Linux", said)
        self.run_script("up", "pi1", BUILDS="")  # The cluster remembers its image.
        self.assertIn("pass --image", self.run_script("up", "pi1", code=2))
        self.assertEqual(self.names, ["sudo", "check"])
        self.assertIn("needs Linux", self.run_script("up", "--build", "pi1", code=2))
        self.assertEqual(self.names, [])
        (self.clone / "bin/ansible-playbook").unlink()
        self.assertIn("brew install ansible", self.run_script("status", "pi1", code=2))

    def test_each_linux_gets_its_own_advice(self):
        (self.clone / "bin/ssh").unlink()
        for manager, advice in (("pacman", "the package openssh"),
                                ("dnf", "dnf install openssh-clients"),
                                ("apt-get", "apt install openssh-client")):
            self.write(f"bin/{manager}", "")
            self.assertIn(advice, self.run_script("status", "pi1", code=2))

    def test_debians_ansible_replaces_an_old_one(self):
        self.write("deploy/cross/debian.py", '#!/bin/sh\necho "$1 $2 $4"\n')
        self.write("build/ansible/usr/bin/python3", '#!/bin/sh\nexec "$@"\n')
        self.write("build/ansible/usr/bin/ansible-playbook", ANSIBLE)
        for version, is_old in (("2.10.8", True), ("[core 2.12.0]", True), ("[core 2.20.1]", False),
                                ("[core 3.0.0]", False)):
            said = self.run_script("status", "pi1", VERSION=version)
            self.assertEqual("unpack 12 ansible-core" in said, is_old)
            self.assertEqual(self.names, ["sudo", "status"])


class ScriptUnderBash(Script):
    """The sh of macOS and Fedora is bash."""
    SHELL = ["bash", "--posix"]


if __name__ == "__main__":
    unittest.main()
