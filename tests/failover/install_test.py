#!/usr/bin/python3
"""The commands of docs/failover.md, on three machines with the package's files but no systemd."""
import subprocess
import unittest
from pathlib import Path

from machines import BIN, ROOT, Site, isolate, run, wait_until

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
    def apply_policy(self, first, *others):
        """Does what hyps-policy.path does under systemd."""
        pending = "/var/lib/hyps/hub/control/policy"
        for node in others:
            wait_until(lambda: node.read(pending) == first.read("/etc/hyps/certs/policy"),
                       "the policy")
            self.assertIn("has the new access list", node.hyps("certs", "apply", pending))
            for name in "/etc/hyps/certs/acl", "/etc/hyps/certs/revoked.crl":
                self.assertEqual(node.read(name), first.read(name))

    def test_a_secured_cluster_gains_replaces_and_loses_control_nodes(self):
        with Site() as site:
            first, second, third = map(Installed, site.machines)
            star = ROOT / "models/images/star.jpg"
            self.assertIn("is now the cluster's hub", first.keep_running("init", "--secure"))
            self.assertIn("is ready", first.hyps("deploy", ROOT / "models/shapes.onnx"))
            for name in "pi1", "pi2", "pi3":
                first.hyps("certs", "issue", name, "--as", "worker")
                first.hyps("certs", "issue", f"{name}-gateway", "--as", "gateway")
            run("pkill", "-HUP", "-x", "mosquitto")  # The only one so far.

            def join(node, name, address):
                run("cp", "-r", f"{first.root}/etc/hyps/certs", f"{node.root}/etc/carried")
                return node.keep_running("join", address, "--control", "--identity",
                                         f"/etc/carried/{name}", "--gateway-identity",
                                         f"/etc/carried/{name}-gateway")
            self.assertIn("three control nodes are needed", join(second, "pi2", "10.77.0.1"))
            self.assertIn("now survives", join(third, "pi3", "10.77.0.1"))
            self.assertIn("other control nodes", first.hyps("certs", "issue", "alice"))
            self.apply_policy(first, second, third)
            self.assertIn("user alice", third.read("/etc/hyps/certs/acl"))
            first.hyps("certs", "revoke", "alice")
            self.apply_policy(first, second, third)
            self.assertNotIn("user alice", third.read("/etc/hyps/certs/acl"))

            first.machine.kill("hyps")
            self.assertIn(" star ", second.hyps("infer", star))
            wait_until(lambda: "c1 offline" in third.hyps("get", "status"), "the status")
            said = join(first, "pi1", "10.77.0.2")
            self.assertIn("earlier store is now", said)
            self.assertIn("now survives", said)

            self.assertIn("only hub", first.hyps("init", "--single"))
            self.assertIn(" star ", first.hyps("infer", star))
            self.assertIn("not one of several", first.hyps("init", "--single"))


if __name__ == "__main__":
    isolate()
    unittest.main()
