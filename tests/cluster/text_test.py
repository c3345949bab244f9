#!/usr/bin/python3 -B
"""Sends awkward settings through deploy/cluster.sh and the real Ansible, and reads them back."""
import json
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import yaml

from plan_test import ROOT, fresh

sys.path.append(str(ROOT / "tests"))
from awkward_names import NAMES  # noqa: E402

# The machine is a folder. The checks, the plan and the templates are the real ones.
PROBE = """
- command: cat {{ folder }}/machine.json
  register: examined
- set_fact:
    probe: "{{ found | combine({'record': examined.stdout | from_json}) }}"
"""
UP = """
- import_playbook: check.yaml
- hosts: hyps
  gather_facts: false
  vars: {certificates_digest: none}
  tasks:
    - template: {src: compose.yaml.j2, dest: "{{ folder }}/compose.yaml"}
    - command: {cmd: sh -e, stdin: "{{ lookup('template', 'validate.sh.j2') }}"}
      environment: {PATH: "{{ folder }}/bin:/usr/bin:/bin"}
    - import_tasks: tasks/record.yaml
"""


def key(number):
    return "key_" + "".join(chr(ord("a") + int(digit)) for digit in str(number))


@unittest.skipUnless(shutil.which("ansible-playbook"), "this needs ansible-core")
class Text(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(ROOT / "deploy/ansible", self.folder / "deploy/ansible")
        for name in "deploy/cluster.sh", "CMakeLists.txt":
            shutil.copy(ROOT / name, self.folder / name)
        record = (ROOT / "deploy/ansible/tasks/record.yaml").read_text()
        for name, text in {
                "deploy/ansible/tasks/probe.yaml": PROBE, "deploy/ansible/up.yaml": UP,
                "deploy/ansible/tasks/record.yaml": record.replace("/opt/hyps", str(self.folder)),
                "deploy/ansible/sudo.yaml": "[]", "machine.json": "{}",
                "bin/hyps": "#!/bin/sh\necho ' access '\n",
                "bin/hyps-hub": f"#!/bin/sh\nprintf '%s\\0' \"$2\" >>{self.folder}/checked\n",
        }.items():
            (self.folder / name).parent.mkdir(exist_ok=True)
            (self.folder / name).write_text(text)
            (self.folder / name).chmod(0o755)

    def up(self, shell, *words, code=0):
        (self.folder / "checked").write_text("")
        variables = json.dumps({"folder": str(self.folder),
                                "found": fresh(1) | {"authority": "closed"}})
        done = subprocess.run(
            [*shell.split(), self.folder / "deploy/cluster.sh", "up", *words, "pi1", "--",
             "--connection=local", "--extra-vars", variables],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout

    def assert_arrived(self, settings):
        record = json.loads((self.folder / "machine.json").read_text())
        self.assertEqual(record["settings"], {f"hub.{key}": text for key, text in settings.items()})
        self.assertCountEqual((self.folder / "checked").read_bytes().decode().split("\0")[:-1],
                              [f"{key}={text}" for key, text in settings.items()])
        compose = yaml.safe_load((self.folder / "compose.yaml").read_text())
        for key, text in settings.items():
            self.assertEqual(compose["services"]["hub"]["environment"][f"HYPS_{key.upper()}"],
                             text.replace("$", "$$"))  # Compose reads $$ as $.
        return record

    def test_settings_arrive_unchanged_and_are_remembered_so(self):
        texts = [*NAMES, "ends\n"]
        settings = {key(number): text for number, text in enumerate(texts)}
        image = "registry/{{ 6 * 7 }}"
        for shell in "dash", "bash --posix":
            (self.folder / "machine.json").write_text("{}")
            self.up(shell, "--image", image,
                    *(f"--set=hub.{key}={text}" for key, text in settings.items()))
            self.assertEqual(self.assert_arrived(settings)["source"], image)
        self.up("dash")
        self.assertEqual(self.assert_arrived(settings)["source"], image)

    def test_refused_options_are_named_as_they_were_typed(self):
        said = self.up("dash", "--image=none", "--set={{6*7}}=x", "--open={{6*8}}", code=1)
        for text in "{{6*7}}", "{{6*8}}":
            self.assertIn(text, said)


if __name__ == "__main__":
    unittest.main()
