"""Finds the earlier releases of hyps, and asks each for its version."""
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
    """Lists those beside the checkout, or else those that were built here, oldest first."""
    programs = list(ROOT.parent.glob("*/released/*/bin/hyps")) or BUILT.glob("*/bin/hyps")
    found = sorted(release_in(program.parents[1]) for program in programs)
    return [release for release in found if release.version >= since]
