#!/usr/bin/python3
"""Builds a tiny project with deploy/compiler and deploy/ccache.sh."""
import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PROJECT = """cmake_minimum_required(VERSION 3.25)
project(tiny LANGUAGES CXX)
find_package(fmt REQUIRED)
find_package(nlohmann_json REQUIRED)
function(cmake_host_system_information)
  set(${ARGV1} ${MEGABYTES} PARENT_SCOPE)
endfunction()
include(deploy/compiler/compiler.cmake)
add_executable(programs main.cpp)
hyps_compile_quickly(programs O0)
"""


class Compiler(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def build(self, clone, exit_code=0, megabytes=4000):
        """The program's exit code comes from the precompiled header."""
        root = self.folder / clone
        shutil.copytree(ROOT / "deploy/compiler", root / "deploy/compiler", dirs_exist_ok=True)
        for name in "deploy/ccache.sh", "CMakePresets.json":
            shutil.copy(ROOT / name, root / name)
        (root / "CMakeLists.txt").write_text(PROJECT)
        (root / "main.cpp").write_text("int main() { return CODE; }\n")
        (root / "deploy/compiler/precompiled.hpp").write_text(f"#define CODE {exit_code}\n")
        return subprocess.run(
            ["deploy/compiler/build.sh", "dev", f"-DMEGABYTES={megabytes}"], cwd=root, text=True,
            capture_output=True, env=os.environ | {
                "CCACHE_DIR": self.folder / "cache", "CCACHE_STATSLOG": root / "statistics"})

    def test_the_compilers_output_is_shown_only_after_a_failure(self):
        done = self.build("a")
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        self.assertRegex(done.stdout, r"\ABuilding \.+\n\Z")
        done = self.build("a", exit_code="misspelt")
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stderr, "error: .*misspelt")

    def test_clones_share_objects_until_the_precompiled_header_changes(self):
        for clone, code, compiles in ("a", 3, True), ("b", 3, False), ("c", 4, True):
            self.assertEqual(self.build(clone, code).stderr, "")
            root = self.folder / clone
            self.assertEqual(subprocess.call(root / "build/dev/programs"), code)
            last = (root / "statistics").read_text().rpartition("#")[2]
            self.assertIn("cache_miss" if compiles else "cache_hit", last)
            shutil.rmtree(root)

    def test_the_number_of_compilers_fits_the_memory(self):
        for megabytes, compilers in (400, 1), (1900, 1), (2700, 2), (7900, 6):
            self.build("a", megabytes=megabytes)
            self.assertIn(f"pool compiling\n  depth = {compilers}\n",
                          (self.folder / "a/build/dev/CMakeFiles/rules.ninja").read_text())


if __name__ == "__main__":
    unittest.main()
