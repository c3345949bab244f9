#!/usr/bin/python3
"""Builds earlier releases from the git history, and records stores with them.

Each goes to build/material/released/COMMIT. Programs that are already there are kept, and the
stores are recorded again. It needs the packages of `deploy/install.sh test`.
"""
import argparse
import shutil
import subprocess
import sys
from pathlib import Path

from releases import BUILT, LISTED, ROOT, release_in
from stores import record

UNITY = ROOT / "tests/material/unity.cmake"


def run(*command):
    subprocess.run(command, check=True)


def has_programs(folder, version):
    try:
        return str(release_in(folder)) == version
    except (OSError, subprocess.CalledProcessError):
        return False


def install(programs, folder):
    shutil.rmtree(folder, ignore_errors=True)
    shutil.copytree(programs, folder / "bin.part")
    (folder / "bin.part").rename(folder / "bin")


def build(commit, folder):
    if subprocess.run(["git", "-C", ROOT, "cat-file", "-e", commit]).returncode:
        sys.exit(f"this clone lacks the commit {commit}; run `git fetch --unshallow`")
    # It is removed only after success. tar restores the files' times, so a second run continues.
    source = folder.with_suffix(".source")
    source.mkdir(exist_ok=True)
    run("git", "-C", ROOT, "archive", "--output", source / "source.tar", commit)
    run("tar", "-C", source, "-xf", source / "source.tar")
    unity = [f"-DCMAKE_PROJECT_INCLUDE={UNITY}"] if commit == LISTED["0.1.0"] else []
    # -O1 compiles sooner. Without -w, a newer compiler's warnings would be errors.
    run("cmake", "-S", source, "--preset", "release", "-DHYPS_TESTS=OFF", "-DHYPS_BENCH=OFF",
        "-DCMAKE_CXX_FLAGS_RELEASE=-O1 -DNDEBUG -w", *unity,
        "-DCMAKE_CXX_COMPILER=/usr/bin/g++")  # The releases were written for Debian's compiler.
    run("cmake", "--build", source / "build/release")
    install(source / "build/release/bin", folder)
    shutil.rmtree(source)


def make(commit, version, programs):
    # The tests do not look here, so they never see half a release.
    folder, partial = BUILT / commit, BUILT.with_name(f"{commit}.part")
    BUILT.mkdir(parents=True, exist_ok=True)
    if programs:
        install(programs, partial)
    elif has_programs(folder, version):
        install(folder / "bin", partial)
    elif not has_programs(partial, version):
        build(commit, partial)
    if not has_programs(partial, version):
        sys.exit(f"{partial}/bin/hyps does not start, or its version is not {version}")
    print(f"recording stores with {version}", flush=True)
    record(release_in(partial))
    shutil.rmtree(folder, ignore_errors=True)
    partial.rename(folder)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("version", nargs="?", choices=LISTED, help="default: all of them")
    parser.add_argument("--programs", type=Path, metavar="FOLDER",
                        help="take this version's programs from there instead of building them")
    options = parser.parse_args()
    if options.programs and not options.version:
        parser.error("--programs needs a version")
    try:
        for version in [options.version] if options.version else LISTED:
            make(LISTED[version], version, options.programs)
    except (OSError, subprocess.CalledProcessError) as error:
        sys.exit(str(error))


if __name__ == "__main__":
    main()
