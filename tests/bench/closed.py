#!/usr/bin/python3
"""Measures what closing a cluster costs the hub and the broker (README.md, "Closed clusters")."""
import argparse
import contextlib
import itertools
import os
import re
import statistics
import subprocess
import sys
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "tests/recovery")]
from plain import Publisher, Subscriber  # noqa: E402
from sites import SHAPES, Installation, eventually, start  # noqa: E402
from secured import ClosedInstallation  # noqa: E402

# OpenSSL's sources give these cycles per byte for ChaCha20 and Poly1305 on a Cortex-A57.
PI_4_MS_PER_MB = (4.40 + 1.14) / 1.5
SPLIT = "--memory", "64M", "--objective", "throughput"
CASES = {"Shapes, uncut": ([SHAPES], 80),
         "ResNet-50, split": (["hf:microsoft/resnet-50", *SPLIT], 20)}


def cpu_ms(site):
    tasks = (task for name in ("hub", "broker")
             for task in Path(f"/proc/{site.processes[name].pid}/task").iterdir())
    return sum(int((task / "schedstat").read_text().split()[0]) for task in tasks) / 1e6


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
        site.environment |= {key: value for key, value in os.environ.items()
                             if key.startswith(("HF_", "SSL_", "CURL_"))}
        site.environment["XDG_CACHE_HOME"] = os.path.expanduser("~/.cache")
        for name in ("w3", "w4") if is_closed else ():
            site.issue(name, "worker")
        start(site, workers=4, memory="256M").hyps("deploy", *options, "--name", "shapes")
        address = "127.0.0.1", site.password_port if is_closed else site.port
        login = ("app", site.password("app")) if is_closed else None
        subscriber = site.enter_context(contextlib.closing(Subscriber(address, login=login)))
        publisher = site.enter_context(contextlib.closing(Publisher(address, login=login)))

        def compute(count):
            for photo in itertools.islice(itertools.cycle(photos), count):
                while len(publisher.digests) - len(subscriber.outcomes) >= 4:
                    time.sleep(0.002)
                publisher.send(image=photo)
            eventually(lambda: len(subscriber.outcomes) >= len(publisher.digests))
            assert {outcome["state"] for outcome in subscriber.outcomes} == {"done"}
        # The median leaves out the batches in which weights still travel.
        batches = []
        for _ in range(7):
            before = cpu_ms(site), encrypted_mb(site)
            compute(images)
            batches.append((cpu_ms(site) - before[0], encrypted_mb(site) - before[1]))
        return [statistics.median(values) / images for values in zip(*batches[2:])]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3)
    rounds = parser.parse_args().rounds
    files = sorted((Path(os.environ["HYPS_ASSETS"]) / "coco").glob("*.jpg"))
    photos = [file.read_bytes() for file in files[:20]]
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
