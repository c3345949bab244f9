#!/usr/bin/python3 -B
"""Runs the package's purge in a folder that stands in for the machine."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

POSTRM = Path(__file__).resolve().parents[2] / "deploy/package/postrm"
OURS = """etc/hyps/hub.yaml etc/hyps/certs/ca.key etc/hyps/gateway/pi2-gateway/pi2-gateway.key
    var/lib/hyps/hub/CURRENT var/lib/hyps/hub/control/name var/lib/hyps/hub.old-1/CURRENT
    var/lib/hyps/hub.damaged/CURRENT var/lib/hyps/broker/sessions var/lib/hyps/worker/a
    var/lib/hyps/manager/a var/lib/hyps/logs/hub.log var/cache/hyps-gateway/a""".split()
THEIRS = """etc/hyps/store.key etc/hyps/mosquitto.d/home.conf etc/hyps/gateway/https.crt
    var/lib/hyps/hub/backups/monday/CURRENT var/lib/hyps/hub.old-1/backups/2026/friday/CURRENT
    var/lib/hyps/hub-before/backups/monday/CURRENT var/lib/hyps/saved/monday/CURRENT""".split()


class Purge(unittest.TestCase):
    def purge(self, files):
        root = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="a root ")))
        (root / "etc/hyps/mosquitto.d").mkdir(parents=True)
        for name in files:
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).touch()
        subprocess.run(
            ["sh", POSTRM, "purge"], check=True, env=os.environ | {"DPKG_ROOT": str(root)}
        )
        return root

    def test_nothing_of_hyps_is_left(self):
        self.assertEqual(list(self.purge(OURS).rglob("*hyps*")), [])

    def test_backups_their_key_and_the_users_files_stay(self):
        root = self.purge(OURS + THEIRS)
        left = [str(path.relative_to(root)) for path in root.rglob("*") if path.is_file()]
        self.assertCountEqual(left, THEIRS)


if __name__ == "__main__":
    unittest.main()
