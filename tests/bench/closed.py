#!/usr/bin/python3
"""Measures what closing a cluster costs the hub and the broker (README.md, "Closed clusters")."""
import argparse
import re
import statistics
import subprocess
import sys
from pathlib import Path

from first_pi import Stream, read_photos

ROOT = Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "tests/recovery")]
from sites import SHAPES, Installation, start  # noqa: E402
from secured import ClosedInstallation  # noqa: E402

# OpenSSL's sources give these cycles per byte for ChaCha20 and Poly1305 on a Cortex-A57.
PI_4_MS_PER_MB = (4.40 + 1.14) / 1.5
SPLIT = "--memory", "64M", "--objective", "throughput"
CASES = {"Shapes, uncut": ([SHAPES], 80),
         "ResNet-50, split": (["hf:microsoft/resnet-50", *SPLIT], 20)}


def encrypted_mb(site):
    """The broker encrypts all its TLS traffic. The hub does so too, and seals what workers get."""
    sockets = subprocess.check_output(["ss", "-HtipO", f"dport = {site.port}"], text=True)
    total = 0
    for line in sockets.splitlines():
        passes = 2 if f"pid={site.processes['hub'].pid}," in line else 1 + ("hyps-worker" in line)
        total += passes * sum(map(int, re.findall(r"bytes_(?:acked|received):(\d+)", line)))
    return total / 1e6


def measure(is_closed, options, images, photos):
    with ClosedInstallation() if is_closed else Installation() as site:
        for name in ("w3", "w4") if is_closed else ():
            site.issue(name, "worker")
        start(site, workers=4, memory="256M")
        login = ("app", site.password("app")) if is_closed else None
        stream = Stream(site, options, site.password_port if is_closed else site.port, login)
        # The median leaves out the batches in which weights still travel.
        batches = []
        for _ in range(7):
            before = encrypted_mb(site)
            cpu_ms = sum(stream.measure(photos, images, in_flight=4))
            batches.append((cpu_ms, (encrypted_mb(site) - before) / images))
        return [statistics.median(values) for values in zip(*batches[2:])]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3)
    rounds = parser.parse_args().rounds
    photos = read_photos()
    print("| Model | Open | Closed | Encrypted | Estimate of that on a Pi 4 |\n" + "|---" * 5 + "|")
    for name, (options, images) in CASES.items():
        samples = [[measure(is_closed, options, images, photos) for is_closed in (False, True)]
                   for _ in range(rounds)]
        print(samples, file=sys.stderr)
        open_ms, closed_ms, megabytes = (statistics.median(one[site][value] for one in samples)
                                         for site, value in ((0, 0), (1, 0), (1, 1)))
        print(f"| {name} | {open_ms:.1f} ms | {closed_ms:.1f} ms | {megabytes:.1f} MB | "
              f"{megabytes * PI_4_MS_PER_MB:.0f} ms |", flush=True)


if __name__ == "__main__":
    main()
