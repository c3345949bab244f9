#!/usr/bin/env python3
"""Downloads the files of manifest.tsv, and derives the rest of the test material from them.

The folder appears only when it is complete. An interrupted run keeps the files that it has.
"""
import argparse
import csv
import hashlib
import http.client
import shutil
import subprocess
import sys
import tempfile
import time
import urllib.parse
import urllib.request
from pathlib import Path

HERE = Path(__file__).resolve().parent
MANIFEST = HERE / "manifest.tsv"
STAMP = "fingerprint.txt"
PAUSES_S = (0, 2, 10)  # Before each attempt.


def read_manifest():
    with MANIFEST.open() as file:
        return list(csv.DictReader(file, delimiter="\t"))


def sha256(data):
    return hashlib.sha256(data).hexdigest()


def fingerprint(folder):
    """Changes with the files in the folder, and with those that say how to make them."""
    files = [MANIFEST, HERE / "requirements.txt", HERE / "derive.py", HERE / "keras_to_onnx.py"]
    files += sorted(path for path in folder.rglob("*") if path.is_file() and path.name != STAMP)
    return sha256("".join(sha256(path.read_bytes()) for path in files).encode())


def read_url(url):
    for pause in PAUSES_S:
        time.sleep(pause)
        try:
            with urllib.request.urlopen(url, timeout=60) as reply:
                return reply.read()
        except (OSError, http.client.HTTPException) as error:
            problem = error
    sys.exit(f"cannot download {url}: {problem}\nRun this again to continue.")


def download(entry, server, folder):
    target = folder / entry["file"]
    if target.exists() and sha256(target.read_bytes()) == entry["sha256"]:
        return
    print("downloading", entry["file"], flush=True)
    url = "/".join([server, entry["repository"], entry["commit"],
                    urllib.parse.quote(entry["path"])])
    data = read_url(url)
    if sha256(data) != entry["sha256"]:
        sys.exit(f"{url} has the SHA-256 {sha256(data)}, but the manifest has {entry['sha256']}")
    target.parent.mkdir(parents=True, exist_ok=True)
    target.write_bytes(data)


def derive(folder):
    if not shutil.which("ffmpeg"):
        sys.exit("ffmpeg is missing; install it and run this again")
    print("converting models and computing reference results", flush=True)
    with tempfile.TemporaryDirectory(prefix="hyps-material-") as venv:
        python = f"{venv}/bin/python"
        for problem, *command in (
                ("cannot create a virtual environment; install python3-venv",
                 sys.executable, "-m", "venv", venv),
                ("cannot install requirements.txt, which needs PyPI and Python 3.14",
                 python, "-m", "pip", "install", "--quiet", "--disable-pip-version-check",
                 "--no-compile", "--only-binary", ":all:", "-r", HERE / "requirements.txt"),
                ("derive.py failed", python, "-B", HERE / "derive.py", folder)):
            if subprocess.run(command).returncode:
                sys.exit(problem)


def complete(folder, server):
    stamp = folder / STAMP
    if stamp.exists() and stamp.read_text() == fingerprint(folder):
        return
    partial = folder.with_name(folder.name + ".part")
    if stamp.exists():
        shutil.rmtree(partial, ignore_errors=True)
        folder.rename(partial)
    elif folder.exists() and any(folder.iterdir()):
        sys.exit(f"{folder} has files that this script did not make; name another folder")
    for entry in read_manifest():
        download(entry, server, partial)
    derive(partial)
    shutil.copy(MANIFEST, partial / "manifest.tsv")  # The credits stay with the files.
    (partial / STAMP).write_text(fingerprint(partial))
    partial.rename(folder)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", nargs="?", type=Path,
                        default=HERE.parents[1] / "build/material/assets",
                        help="default: build/material/assets")
    parser.add_argument("--server", default="https://raw.githubusercontent.com",
                        help="serves REPOSITORY/COMMIT/PATH; default: %(default)s")
    options = parser.parse_args()
    try:
        complete(options.folder.resolve(), options.server.rstrip("/"))
    except (OSError, ValueError) as error:
        sys.exit(str(error))
    print(options.folder, "is complete")


if __name__ == "__main__":
    main()
