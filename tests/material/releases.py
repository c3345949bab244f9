"""Finds the recorded stores and the programs of earlier releases."""
import subprocess
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[2]
BUILT = ROOT / "build/material/released"
LISTED = {version: commit for commit, version in
          map(str.split, Path(__file__).with_name("releases.txt").read_text().splitlines())}
NO_RELEASES = "there are no earlier releases; run tests/material/build_release.py"


class Release(NamedTuple):
    version: tuple[int, ...]
    folder: Path

    @property
    def bin(self):
        return self.folder / "bin"

    def __str__(self):
        return ".".join(map(str, self.version))


def release_in(folder):
    version = subprocess.check_output([folder / "bin/hyps", "--version"], text=True)
    return Release(tuple(map(int, version.split("."))), folder)


def releases(since=()):
    """Lists those beside the checkout, or else those that were built here, oldest first.

    Each has its recorded stores. Only the latest is sure to have its programs.
    """
    folder = next(ROOT.parent.glob("*/released"), BUILT)
    listed = (Release(tuple(map(int, version.split("."))), folder / commit)
              for version, commit in LISTED.items())
    return [release for release in listed if release.folder.is_dir() and release.version >= since]
