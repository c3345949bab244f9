#!/usr/bin/python3 -B
"""Tests what deploy/install.sh does with Debian's own broker, with stubs for apt and systemd."""
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
# The files `installed`, `enabled` and `active` are the state of Mosquitto. curl is always missing.
STUBS = {
    "id": "echo 0",
    "dpkg": "echo amd64",
    "dpkg-query": 'case $3 in curl) exit 1 ;; mosquitto) test -e installed ;; esac && '
                  'echo installed',
    "apt-get": 'case "$* " in *" mosquitto "*) touch installed enabled active ;; esac\n'
               '[ "$1" = update ] || [ ! -e broken ]',
    "systemctl": 'case $* in\n'
                 '  is-*" mosquitto") test -e "${1#is-}" ;;\n'
                 '  *"disable --now mosquitto") rm enabled active ;;\n'
                 '  *) exit 2 ;;\n'
                 'esac',
}


class DebiansBroker(unittest.TestCase):
    def install(self, *state, code=0, **stubs):
        """Returns the state afterwards."""
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name, script in (STUBS | stubs).items():
            (folder / name).write_text(f"#!/bin/sh\n{script}\n")
            (folder / name).chmod(0o755)
        (folder / "os-release").write_text("ID=debian\nVERSION_ID=12\n")
        for name in state:
            (folder / name).touch()
        done = subprocess.run([ROOT / "deploy/install.sh", "dev"], cwd=folder, text=True,
                              capture_output=True, env={"PATH": f"{folder}:/usr/bin:/bin",
                                                        "HYPS_OS_RELEASE": f"{folder}/os-release"})
        self.assertEqual(done.returncode, code, done.stderr)
        return {name for name in ("installed", "enabled", "active") if (folder / name).exists()}

    def test_a_new_broker_is_turned_off(self):
        self.assertEqual(self.install(), {"installed"})

    def test_it_is_turned_off_even_if_apt_fails_later(self):
        self.assertEqual(self.install("broken", code=1), {"installed"})

    def test_the_users_broker_keeps_running(self):
        running = {"installed", "enabled", "active"}
        self.assertEqual(self.install(*running), running)
        # These are brokers that were not installed from Debian's package.
        self.assertEqual(self.install("active"), running)
        self.assertEqual(self.install("enabled"), running)

    def test_a_machine_without_systemd_is_installed(self):
        self.assertIn("installed", self.install(systemctl="exit 127"))
        self.assertIn("installed", self.install(systemctl='[ "$1" = is-enabled -a -e enabled ]'))


if __name__ == "__main__":
    unittest.main()
