#!/usr/bin/env python3
"""Prints the C++ files whose code a commit does not have. Paths and #include lines do not count.

Usage: changed.py COMMIT FILE...

If the commit is missing, or lacked one of the checks, it prints all files.
"""
import io
import subprocess
import sys
import tarfile
from pathlib import Path


def code_of(text: bytes) -> tuple[bytes, ...]:
    return tuple(line for line in text.splitlines() if line and not line.startswith(b"#include"))


def requires_no_more(commit: str) -> bool:
    """A newer clang-tidy adds checks under the wildcards, and the settings may decline those."""
    old = subprocess.run(["git", "show", f"{commit}:.clang-tidy"], capture_output=True, text=True)
    before, now = (set(text.replace(",", " ").split())
                   for text in (old.stdout, Path(".clang-tidy").read_text()))
    return before <= now and all(word.startswith("-") for word in now - before)


def passed_code(commit: str) -> set[tuple[bytes, ...]]:
    if not requires_no_more(commit):
        return set()
    tree = subprocess.run(["git", "archive", commit], check=True, stdout=subprocess.PIPE).stdout
    with tarfile.open(fileobj=io.BytesIO(tree)) as archive:
        return {code_of(file.read()) for file in map(archive.extractfile, archive) if file}


if __name__ == "__main__":
    passed = passed_code(sys.argv[1])
    for name in sys.argv[2:]:
        if code_of(Path(name).read_bytes()) not in passed:
            print(name)
