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
BUGS = {"core.NullDereference": "long* none = nullptr; *none = 7;",
        "cplusplus.NewDelete": "auto* freed = new char; delete freed; *freed = 0;",
        "core.DivideZero": "int count = 0; EXPECT_EQ(6 / count, 2);"}


class Tidy(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def lint(self, files):
        root = self.root
        shutil.copy(ROOT / ".clang-tidy", root)
        for name, code in files.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(code + "\n")
        (root / "compile_commands.json").write_text(json.dumps(
            [{"file": str(root / "any.cpp"), "command": f"c++ -I{root} -std=c++23 -o x"}]))
        return subprocess.run([ROOT / "tests/lint/tidy.py", root, *files], cwd=root, text=True,
                              env={**os.environ, "XDG_CACHE_HOME": str(root)}, capture_output=True)

    def test_every_planted_fault_is_reported(self):
        done = self.lint({f"common/part/{name}": code for name, (code, _) in FAULTS.items()})
        self.assertEqual(done.returncode, 1)
        for name, (_, check) in FAULTS.items():
            self.assertRegex(done.stdout, rf"{name}:\d+:\d+: error: .*{check}")

    def test_bugs_after_assertions_are_reported(self):
        code = "#include <gtest/gtest.h>\nstd::vector<std::string> words();\n" + "".join(
            f'TEST(Planted, Bug{i}) {{ EXPECT_EQ(words().at(0), "a"); {bug} }}\n'
            for i, bug in enumerate(BUGS.values()))
        done = self.lint({"tests/unit/part/bugs.cpp": code})
        for check in BUGS:
            self.assertIn(check, done.stdout)

    def test_an_optional_member_is_excused_but_no_other_finding(self):
        code = "struct A { A(); };\nstruct B {\n  A a = {};\n};\n"
        self.assertEqual(self.lint({"common/part/a.cpp": code}).returncode, 0)
        code += "struct C {\n  C() : a() {}\n  A a;\n};\n"
        self.assertEqual(self.lint({"common/part/a.cpp": code}).returncode, 1)

    def test_a_unit_that_passed_covers_its_parts_until_an_input_changes(self):
        def records_after(files):
            self.assertEqual(self.lint(files).returncode, 0)
            return len(list(self.root.glob("hyps-tidy/*/*")))

        part = {"common/part/a.cpp": '#include "common/part/t.hpp"\nT a = 0;',
                "common/part/b.cpp": "int b();"}
        header = {"common/part/t.hpp": "using T = int;"}
        self.assertEqual(records_after(part | header), 1)
        self.assertEqual(records_after(part), 1)
        self.assertEqual(records_after(part | {"common/part/c.cpp": "int c();"}), 2)
        (self.root / "common/part/t.hpp").write_text("using T = int*;\n")
        self.assertIn("modernize-use-nullptr", self.lint(part).stdout)

    def test_an_included_file_has_not_passed(self):
        bad = {"common/part/bad.hpp": "#pragma once\nint* const kNone = 0;"}
        part = {"common/part/a.cpp": '#include "common/part/bad.hpp"',
                "common/part/b.cpp": "int b();"}
        self.assertEqual(self.lint(part | bad).returncode, 1)
        self.assertEqual(self.lint(part).returncode, 0)
        self.assertEqual(self.lint(part | bad).returncode, 1)

    def test_only_changed_code_is_linted_again(self):
        root = self.root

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
        (root / ".clang-tidy").write_text("Checks: a\n  -c\n")
        self.assertEqual(changed(), ["edited.cpp"])
        (root / ".clang-tidy").write_text("Checks: a, b\n")
        self.assertEqual(changed(), ["moved.cpp", "edited.cpp"])


if __name__ == "__main__":
    unittest.main()
