#!/usr/bin/env python3
"""Prints the C++ files whose code a commit does not have. Paths and #include lines do not count.

Usage: changed.py COMMIT FILE...

If the commit is missing, or had other checks, it prints all files.
"""
import io
import subprocess
import sys
import tarfile
from pathlib import Path


def code_of(text: bytes) -> tuple[bytes, ...]:
    return tuple(line for line in text.splitlines() if line and not line.startswith(b"#include"))


def passed_code(commit: str) -> set[tuple[bytes, ...]]:
    if subprocess.run(["git", "diff", "--quiet", commit, "--", ".clang-tidy"]).returncode != 0:
        return set()
    tree = subprocess.run(["git", "archive", commit], check=True, stdout=subprocess.PIPE).stdout
    with tarfile.open(fileobj=io.BytesIO(tree)) as archive:
        return {code_of(file.read()) for file in map(archive.extractfile, archive) if file}


if __name__ == "__main__":
    passed = passed_code(sys.argv[1])
    for name in sys.argv[2:]:
        if code_of(Path(name).read_bytes()) not in passed:
            print(name)
