#!/usr/bin/python3
"""Compares the frame rate of one worker with two threads and of two workers with one each.

    tests/bench/threads.py [--rounds N] [--frames N] HYPS MODEL PHOTO

The hub, the broker and the client use the same two cores as the workers.
"""

import argparse
import os
import subprocess
import tempfile
import time
from statistics import median

WARM_UP_FRAMES = 100


def frames_per_second(options: argparse.Namespace, workers: int, threads: int) -> float:
    with tempfile.TemporaryDirectory() as home:
        environment = {**os.environ, "HOME": home, "XDG_RUNTIME_DIR": home}

        def hyps(*words: str) -> None:
            subprocess.run([options.hyps, *words], env=environment, check=True, capture_output=True)

        up = [options.hyps, "up", "--workers", str(workers), "--threads", str(threads)]
        with subprocess.Popen(up, env=environment, text=True, stdout=subprocess.PIPE) as cluster:
            try:
                next(line for line in cluster.stdout or () if "The cluster is up" in line)
                hyps("deploy", options.model, "--objective", "throughput", "--durability", "none")
                hyps("infer", *[options.photo] * WARM_UP_FRAMES)
                start = time.monotonic()
                hyps("infer", *[options.photo] * options.frames)
                return float(options.frames / (time.monotonic() - start))
            finally:
                cluster.terminate()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--frames", type=int, default=400)
    for name in "hyps", "model", "photo":
        parser.add_argument(name)
    options = parser.parse_args()
    os.sched_setaffinity(0, sorted(os.sched_getaffinity(0))[:2])
    rates = [(frames_per_second(options, 1, 2), frames_per_second(options, 2, 1))
             for _ in range(options.rounds)]
    one, two = (median(column) for column in zip(*rates))
    print("| One worker, frames/s | Two workers, frames/s | Ratio | Target |\n|---|---|---|---|")
    print(f"| {one:.1f} | {two:.1f} | {median(a / b for a, b in rates):.2f} | 0.95 |")


if __name__ == "__main__":
    main()
