#!/usr/bin/env python3
"""Runs every check of .clang-tidy on the given files, and reports findings only in those.

Usage: tidy.py BUILD_FOLDER FILE...

Most checks spend their time in library headers, so they run once over a batch of files. Checks that
see only the main file run on each file alone. A run that passed is skipped until an input changes.
"""
import functools
import hashlib
import json
import os
import shlex
import subprocess
import sys
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path.cwd()
BUILD = Path(sys.argv[1]).resolve()
PASSED = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "hyps-tidy"
MAIN_FILE_CHECKS = ("clang-analyzer-", "misc-unused-using-decls", "misc-unused-alias-decls",
                    "readability-redundant-preprocessor")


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


def batch_of(file: str) -> str:
    if "int main(" in Path(file).read_text():
        return file
    parts = Path(file).parts
    return "/".join(parts[:2]) if parts[0] == "tests" else parts[0]


def main() -> int:
    PASSED.mkdir(parents=True, exist_ok=True)
    files = sys.argv[2:]
    alone = [check for check in CHECKS if check.startswith(MAIN_FILE_CHECKS)]
    together = [check for check in CHECKS if check not in alone]
    batches = defaultdict(list)
    for file in files:
        batches[batch_of(file)].append(file)
    runs = []
    for name, members in batches.items():
        batch = BUILD / f"batch-{name.replace('/', '-')}.cpp"
        batch.write_text("".join(f'#include "{member}"\n' for member in members))
        runs.append((str(batch), members, together))
    runs += [(file, [file], alone) for file in files]
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        results = list(pool.map(lambda run: passes(*run), runs))
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
