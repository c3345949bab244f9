#!/usr/bin/python3
"""The commands of docs/failover.md, on three machines with the package's files but no systemd."""
import json
import re
import subprocess
import unittest
from pathlib import Path

from machines import BIN, ROOT, Site, isolate, wait_until

INSTALL = f"""
for folder in etc usr var/lib; do
  mkdir -p "$0/$folder/upper" "$0/$folder/work"
  layers="lowerdir=/$folder,upperdir=$0/$folder/upper,workdir=$0/$folder/work"
  mount -t overlay -o "$layers" none /$folder
done
hostname "$1"
rm -rf /etc/hyps /var/lib/hyps
mkdir /etc/hyps
cp {BIN}/hyps {BIN}/hyps-* /usr/bin/
install -D -t /usr/lib/hyps {ROOT}/deploy/package/broker
sed 's/listener 1883/listener 1884/; s|^http_dir .*|http_dir /usr/lib/hyps|' \\
  {ROOT}/deploy/mosquitto.conf >/etc/hyps/mosquitto.conf
sh {ROOT}/deploy/package/postinst configure
touch "$0/installed"
exec sleep infinity
"""


class Installed:
    def __init__(self, machine):
        self.machine = machine
        machine.spawn("system", "unshare", "--mount", "--uts", "sh", "-ec", INSTALL, machine.disk,
                      machine.name)
        wait_until((machine.disk / "installed").exists, "the installation")
        self.root = f"/proc/{machine.processes['system'].pid}/root"
        self.inside = ["nsenter", "--target", str(machine.processes["system"].pid), "--mount",
                       "--uts", "--net", "env", "-i", "PATH=/usr/sbin:/usr/bin", "HOME=/etc/root"]

    def hyps(self, *words):
        return subprocess.run([*self.inside, "hyps", *map(str, words)], text=True, timeout=120,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout

    def read(self, name):
        file = Path(self.root + name)
        return file.read_text() if file.exists() else ""

    def keep_running(self, *words):
        """Returns what init or join prints before it waits in the foreground."""
        log = self.machine.site.folder / f"{self.machine.name}-hyps.log"
        log.write_text("")
        self.machine.spawn("hyps", *self.inside, "hyps", *words)
        wait_until(lambda: "no systemd" in log.read_text()
                   or self.machine.processes["hyps"].poll() is not None, "the services", 90)
        return log.read_text()


class Installation(unittest.TestCase):
    def test_a_cluster_gains_replaces_and_loses_control_nodes(self):
        with Site() as site:
            first, second, third = map(Installed, site.machines)
            star = ROOT / "models/images/star.jpg"
            safe = re.search(r"sudo hyps (join .*)", first.keep_running("init"))[1].split()
            self.assertIn("is ready", first.hyps("deploy", ROOT / "models/shapes.onnx"))
            self.assertIn("--zone control", second.hyps(*safe, "--control"))
            self.assertIn("in the safe zone", second.keep_running(*safe))
            self.assertIn(" star ", second.hyps("infer", star))
            second.machine.kill("hyps")

            control = first.hyps("token", "create", "--zone", "control").split()[2:]
            self.assertIn("three control nodes are needed", second.keep_running(*control))
            self.assertIn("now survives", third.keep_running(*control))
            self.assertEqual(third.read("/etc/hyps/certs/ca.key"), "")

            password = json.loads(first.hyps("access", "add", "alice", "-o", "json"))["password"]

            def admits_alice(node):
                return subprocess.run(["mosquitto_pub", "-h", node.machine.address, "-p", "1884",
                                       "-u", "alice", "-P", password, "-t", "hers", "-n"],
                                      stderr=subprocess.DEVNULL).returncode == 0
            wait_until(lambda: admits_alice(second) and admits_alice(third), "the password")
            first.hyps("access", "revoke", "alice")
            wait_until(lambda: not admits_alice(second) and not admits_alice(third), "its end")

            first.machine.kill("hyps")
            self.assertIn(" star ", second.hyps("infer", star))
            wait_until(lambda: "c1 offline" in third.hyps("get", "status"), "the status")
            said = first.keep_running("join", "10.77.0.2", "--control")
            self.assertIn("earlier store is now", said)
            self.assertIn("now survives", said)

            self.assertIn("only hub", first.hyps("init", "--single"))
            self.assertIn(" star ", first.hyps("infer", star))
            self.assertIn("not one of several", first.hyps("init", "--single"))


if __name__ == "__main__":
    isolate()
    unittest.main()
