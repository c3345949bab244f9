#!/usr/bin/env python3
"""Runs every check of .clang-tidy on the given files, and reports findings only in those.

Usage: tidy.py BUILD_FOLDER FILE...

Most checks spend their time in library headers, so they run once over a batch of files. The static
analyzer runs over each component's source files. A check that sees only the main file runs on each
file that has the construct it examines. A run that passed is skipped until an input changes.
"""
import functools
import hashlib
import json
import os
import re
import shlex
import subprocess
import sys
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path.cwd()
BUILD = Path(sys.argv[1]).resolve()
PASSED = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "hyps-tidy"
ANALYZER = "clang-analyzer-"
FUNCTION_BODY = r"[)\]][^;{}]*\{"
ENTRY_POINT = r"int (main|LLVMFuzzerTestOneInput)\("
MAIN_FILE_CHECKS = {"misc-unused-using-decls": r"\busing\s+(?!namespace\b)[^=;]*;",
                    "misc-unused-alias-decls": r"\bnamespace\s+\w+\s*=",
                    "readability-redundant-preprocessor": r"(?s)#\s*if.*#\s*if"}


def output_of(*command: str) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


VERSION = [line for line in output_of("clang-tidy", "--version").splitlines() if "version" in line]
CHECKS = output_of("clang-tidy", "--list-checks").split()[2:]
COMMANDS = {entry["file"]: shlex.split(entry["command"])
            for entry in json.loads((BUILD / "compile_commands.json").read_text())}


def flags_of(file: str) -> list[str]:
    """A header, or a file that this build omits, takes the flags of the nearest source file."""
    path = str(ROOT / file)
    nearest = max(sorted(COMMANDS), key=lambda known: len(os.path.commonprefix([known, path])))
    words = COMMANDS[nearest]
    text = shlex.join(words[1:words.index("-o")]).replace("-isystem ", "-isystem")
    return shlex.split(text)


@functools.cache
def digest_of(path: str) -> str:
    return hashlib.sha256(Path(path).read_bytes()).hexdigest()


def passes(main: str, files: list[str], checks: list[str]) -> bool:
    # The build enforces g++'s warnings; clang gives the same flags another meaning.
    flags = [*dict.fromkeys(flag for file in files for flag in flags_of(file)), "-Wno-error"]
    flags += ["-x", "c++"]
    preprocessing = [flag for flag in flags if flag.startswith(("-D", "-I", "-isys", "-std", "-O"))]
    rule = output_of("c++", *preprocessing, "-w", "-x", "c++", "-M", "-MG", main)
    inputs = filter(os.path.exists, rule.split(":", 1)[1].split())  # Some headers are clang's own.
    key = repr([VERSION, checks, flags, files, [*map(digest_of, [".clang-tidy", *inputs])]])
    stamp = PASSED / hashlib.sha256(key.replace(str(ROOT), "").encode()).hexdigest()
    if stamp.exists():
        return True
    only = json.dumps([{"name": file} for file in files])
    run = subprocess.run(["clang-tidy", "--quiet", "--config-file=.clang-tidy",
                          "--checks=-*," + ",".join(checks), "--line-filter=" + only, main,
                          "--", *flags], capture_output=True, text=True)
    if run.returncode != 0:
        print(run.stdout + run.stderr, flush=True)
        return False
    stamp.touch()
    return True


def units_of(files: list[str], prefix: str, **depths: int) -> list[tuple[str, list[str]]]:
    """Writes one source file for each folder at these depths, or else 2. A program stays alone."""
    groups = defaultdict(list)
    for file in files:
        parts = Path(file).parts
        is_program = re.search(ENTRY_POINT, Path(file).read_text())
        groups[parts if is_program else parts[:-1][:depths.get(parts[0], 2)]].append(file)
    units = []
    for parts, members in groups.items():
        unit = BUILD / f"{prefix}-{'-'.join(parts)}.cpp"
        unit.write_text("".join(f'#include "{member}"\n' for member in members))
        units.append((str(unit), members))
    return units


def is_source(file: str) -> bool:
    return file.endswith((".cpp", ".c"))


def main() -> int:
    PASSED.mkdir(parents=True, exist_ok=True)
    files = sys.argv[2:]
    analyzer = [check for check in CHECKS if check.startswith(ANALYZER)]
    together = [check for check in CHECKS if check not in [*analyzer, *MAIN_FILE_CHECKS]]
    runs = [(*unit, together) for unit in units_of(files, "batch", common=1, services=1)]
    # The analyzer follows paths in included source files only if the main file has this name.
    sources = [file for file in files if is_source(file)]
    runs += [(*unit, analyzer) for unit in units_of(sources, "UnifiedSource", common=3)]
    for file in files:
        code = re.sub(r"(?m)^\s*//.*", "", Path(file).read_text())
        checks = [check for check, construct in MAIN_FILE_CHECKS.items()
                  if check in CHECKS and re.search(construct, code)]
        if not is_source(file) and re.search(FUNCTION_BODY, code):
            checks += analyzer
        if checks:
            runs.append((file, [file], checks))
    runs.sort(key=lambda run: -len(run[1]))  # No long run should be left for the end.
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        results = list(pool.map(lambda run: passes(*run), runs))
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
