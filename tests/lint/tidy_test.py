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


if __name__ == "__main__":
    unittest.main()
