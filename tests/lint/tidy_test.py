#!/usr/bin/env python3
"""Plants a fault for each kind of run in tidy.py, and expects all of them to be reported."""
import json
import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
FAULTS = {
    "batch.cpp": ("int* none() { return 0; }", "modernize-use-nullptr"),
    "path.cpp": ("int path(int n) { return n == 0 ? 1 / n : 0; }", "core.DivideZero"),
    "inline.hpp": ("inline int body(int n) { return n == 0 ? 1 / n : 0; }", "core.DivideZero"),
    "using.cpp": ("namespace a { int f(); }\nusing a::f;", "misc-unused-using-decls"),
    "alias.cpp": ("namespace b {}\nnamespace c = b;", "misc-unused-alias-decls"),
    "twice.cpp": ("#ifndef X\n#ifndef X\n#endif\n#endif", "readability-redundant-preprocessor"),
}


class Tidy(unittest.TestCase):
    def test_every_planted_fault_is_reported(self):
        root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        folder = root / "common/part"
        folder.mkdir(parents=True)
        shutil.copy(ROOT / ".clang-tidy", root)
        for name, (code, _) in FAULTS.items():
            (folder / name).write_text(code + "\n")
        (root / "compile_commands.json").write_text(json.dumps(
            [{"file": str(folder / "batch.cpp"), "command": f"c++ -I{root} -std=c++20 -o x"}]))
        done = subprocess.run(
            [ROOT / "tests/lint/tidy.py", root, *(f"common/part/{name}" for name in FAULTS)],
            cwd=root, env={**os.environ, "XDG_CACHE_HOME": str(root)}, capture_output=True,
            text=True)
        self.assertEqual(done.returncode, 1)
        for name, (_, check) in FAULTS.items():
            self.assertRegex(done.stdout, rf"{name}:\d+:\d+: error: .*{check}")

    def test_only_changed_code_is_linted_again(self):
        root = Path(self.enterContext(tempfile.TemporaryDirectory()))

        def run(*command):
            return subprocess.check_output(command, cwd=root, text=True).split()

        def changed(commit="HEAD"):
            return run(ROOT / "tests/lint/changed.py", commit, "moved.cpp", "edited.cpp")

        (root / ".clang-tidy").write_text("Checks: a\n")
        (root / "old.cpp").write_text('#include "a/b.hpp"\nint one();\n')
        (root / "edited.cpp").write_text("int two();\n")
        run("git", "init", "--quiet")
        run("git", "add", ".")
        run("git", "-c", "user.name=test", "-c", "user.email=test@localhost", "commit", "-m", "1")
        (root / "moved.cpp").write_text('#include <map>\n\n#include "c/b.hpp"\nint one();\n')
        (root / "edited.cpp").write_text("long two();\n")
        self.assertEqual(changed(), ["edited.cpp"])
        self.assertEqual(changed("0000000"), ["moved.cpp", "edited.cpp"])
        (root / ".clang-tidy").write_text("Checks: a, b\n")
        self.assertEqual(changed(), ["moved.cpp", "edited.cpp"])


if __name__ == "__main__":
    unittest.main()
