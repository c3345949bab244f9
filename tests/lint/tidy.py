#!/usr/bin/env python3
"""Runs every check of .clang-tidy on the given files, and reports findings only in those.

Usage: tidy.py BUILD_FOLDER FILE...

Parsing the libraries' headers is slow, so the files of a component are checked as one unit. A check
that sees only the main file also runs on each file that has the construct it examines. A run is
skipped if it has passed, or a larger unit with its files has, and none of its inputs has changed.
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
TIDY = "clang-tidy-22"  # Debian 12 and 13 both have it. Unlike 14 and 19, it skips system headers.
ANALYZER = "clang-analyzer-"
# Otherwise the analyzer spends its budget in GoogleTest, and misses the bugs after an assertion.
TEST_FLAGS = ["-Xclang", "-analyzer-config", "-Xclang", "c++-template-inlining=false"]
FUNCTION_BODY = r"[)\]][^;{}]*\{"
ENTRY_POINT = r"int (main|LLVMFuzzerTestOneInput)\("
FALSE_FINDINGS = [
    # Without a default member initializer, g++ warns of each designated initializer that omits it.
    r"readability-redundant-member-init.*\n.*(\{\};|= \{\},|=\n)",
    # The analyzer models neither std::function's destructor nor the union in a Status.
    r"(?s)NewDeleteLeaks.*/std_function\.h:[\d:]+ note: Memory is allocated",
    r"result\.hpp:[\d:]+ error: Value assigned to field 'kind' in implicit constructor"]
MAIN_FILE_CHECKS = {"misc-unused-using-decls": r"\busing\s+(?!namespace\b)[^=;]*;",
                    "misc-unused-alias-decls": r"\bnamespace\s+\w+\s*=",
                    "readability-redundant-preprocessor": r"(?s)#\s*if.*#\s*if"}


def output_of(*command: str) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


VERSION = [line for line in output_of(TIDY, "--version").splitlines() if "version" in line]
CHECKS = output_of(TIDY, "--list-checks").split()[2:]
# OpenMP and libFuzzer are installed only for the compiler.
HEADERS = output_of("clang-22", "-print-resource-dir").strip() + "/include"
COMMANDS = {entry["file"]: shlex.split(entry["command"])
            for entry in json.loads((BUILD / "compile_commands.json").read_text())}


def flags_of(file: str) -> list[str]:
    """A header, or a file that this build omits, takes the flags of the nearest source file."""
    path = str(ROOT / file)
    nearest = max(sorted(COMMANDS), key=lambda known: len(os.path.commonprefix([known, path])))
    words = COMMANDS[nearest]
    text = shlex.join(words[1:words.index("-o")]).replace("-isystem ", "-isystem")
    return shlex.split(re.sub(r"-mllvm \S+", "", text))


@functools.cache
def digest_of(path: str) -> str:
    return hashlib.sha256(Path(path).read_bytes()).hexdigest()


def portable(text: str) -> str:
    return text.replace(str(ROOT), "")


def record_name(text: str) -> str:
    return hashlib.sha256(portable(text).encode()).hexdigest()


def passes(main: str, files: list[str], checks: list[str]) -> bool:
    # The build enforces g++'s warnings; clang gives the same flags another meaning.
    flags = [*dict.fromkeys(flag for file in files for flag in flags_of(file)), "-Wno-error"]
    flags += ["-x", "c++", "-idirafter", HEADERS]
    flags += TEST_FLAGS if files[0].startswith("tests/") else []
    preprocessing = [flag for flag in flags if flag.startswith(("-D", "-I", "-isys", "-std", "-O"))]
    rule = output_of("c++", *preprocessing, "-w", "-x", "c++", "-M", "-MG", main)
    inputs = filter(os.path.exists, rule.split(":", 1)[1].split())  # Some headers are clang's own.
    # The text of a unit is left out, because it only names the files.
    covered = {*files, *(f"{portable(path)} {digest_of(path)}" for path in inputs
                         if path != main or main in files)}
    records = PASSED / record_name(repr([VERSION, digest_of(".clang-tidy"), checks, flags, main]))
    if any(covered <= {*record.read_text().splitlines()} for record in records.glob("*")):
        return True
    only = json.dumps([{"name": file} for file in files])
    run = subprocess.run([TIDY, "--quiet", "--config-file=.clang-tidy",
                          "--checks=-*," + ",".join(checks), "--line-filter=" + only, main,
                          "--", *flags], capture_output=True, text=True)
    reported = [one for one in re.split(r"(?m)^(?=(?:\S+: )?error: )", run.stdout) if one.strip()]
    findings = [one for one in reported if not any(re.search(text, one) for text in FALSE_FINDINGS)]
    if run.returncode != 0 and (run.returncode != 1 or not reported or findings):
        print("".join(findings) + run.stderr, flush=True)
        return False
    records.mkdir(parents=True, exist_ok=True)
    text = "\n".join(sorted(covered))
    (records / record_name(text)).write_text(text)
    return True


def components_of(files: list[str]) -> dict[str, list[str]]:
    """Groups the files by their library or service. A program stays alone."""
    groups = defaultdict(list)
    for file in files:
        parts = Path(file).parts
        if not re.search(ENTRY_POINT, Path(file).read_text()):
            parts = parts[:-1][:3 if parts[0] == "common" else 2]
        groups["-".join(parts)].append(file)
    return groups


def checks_as_main_file(file: str) -> list[str]:
    code = re.sub(r"(?m)^\s*//.*", "", Path(file).read_text())
    checks = [check for check, construct in MAIN_FILE_CHECKS.items()
              if check in CHECKS and re.search(construct, code)]
    if not file.endswith((".cpp", ".c")) and re.search(FUNCTION_BODY, code):
        checks += [check for check in CHECKS if check.startswith(ANALYZER)]
    return checks


def main() -> int:
    runs = []
    for name, files in components_of(sys.argv[2:]).items():
        if len(files) == 1:
            runs.append((files[0], files, CHECKS))
            continue
        # The analyzer follows paths in included source files only if the main file has this name.
        unit = BUILD / f"UnifiedSource-{name}.cpp"
        unit.write_text("".join(f'#include "{file}"\n' for file in files))
        runs.append((str(unit), files, CHECKS))
        runs += [(file, [file], checks) for file in files if (checks := checks_as_main_file(file))]
    runs.sort(key=lambda run: -len(run[1]))  # No long run should be left for the end.
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        results = list(pool.map(lambda run: passes(*run), runs))
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
