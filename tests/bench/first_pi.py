#!/usr/bin/python3
"""Measures the CPU time of the hub and the broker per image, against the previous release
(README.md, "The first Pi")."""
import argparse
import contextlib
import itertools
import os
import statistics
import sys
import time
from pathlib import Path

from pi_cluster import cpu_seconds

ROOT = Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "tests/recovery"), str(ROOT / "tests/material")]
from plain import Publisher, Subscriber  # noqa: E402
from releases import releases  # noqa: E402
from sites import BIN, SHAPES, Installation, eventually, start  # noqa: E402

# Each has the options of the deployment, the images of a batch and the target.
CASES = {"Shapes, uncut": ([SHAPES], 400, 0.65),
         "ResNet-50, split": (["hf:microsoft/resnet-50", "--objective", "throughput"], 60, 0.5)}


def read_photos():
    files = sorted((Path(os.environ["HYPS_ASSETS"]) / "coco").glob("*.jpg"))
    return [file.read_bytes() for file in files[:20]]


class Stream:
    """Deploys a model on a running installation, and sends it photos from a plain client."""

    def __init__(self, site, options, port, login=None):
        self.site = site
        site.environment |= {key: value for key, value in os.environ.items()
                             if key.startswith(("HF_", "SSL_", "CURL_"))}
        site.environment["XDG_CACHE_HOME"] = os.path.expanduser("~/.cache")
        site.hyps("deploy", *options, "--name", "shapes")
        self.subscriber, self.publisher = (
            site.enter_context(contextlib.closing(client(("127.0.0.1", port), login=login)))
            for client in (Subscriber, Publisher))

    def cpu_ms(self):
        hub, broker = (self.site.processes[name] for name in ("hub", "broker"))
        loop_ns = Path(f"/proc/{hub.pid}/task/{hub.pid}/schedstat").read_text().split()[0]
        return [1000 * cpu_seconds(hub), 1000 * cpu_seconds(broker), int(loop_ns) / 1e6]

    def measure(self, photos, count, in_flight=20):
        """Returns the ms per image of the hub, the broker and the hub's event loop."""
        sent, outcomes = self.publisher.digests, self.subscriber.outcomes
        before = self.cpu_ms()
        for photo in itertools.islice(itertools.cycle(photos), count):
            while len(sent) - len(outcomes) >= in_flight:
                time.sleep(0.002)
            self.publisher.send(image=photo)
        eventually(lambda: len(outcomes) >= len(sent))
        assert {outcome["state"] for outcome in outcomes} == {"done"}
        return [(end - begin) / count for begin, end in zip(before, self.cpu_ms())]


@contextlib.contextmanager
def stream_of(programs, options):
    with Installation(programs) as site:
        yield Stream(start(site, workers=6, launcher=programs), options, site.port)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", default="", help="the beginning of a row's name")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--against", type=Path, default=releases()[-1].bin, metavar="FOLDER",
                        help="the programs to compare with")
    arguments = parser.parse_args()
    photos = read_photos()
    print("| Model | Hub | Broker | Event loop | Hub before | Broker before | Event loop before "
          "| Share | Without the event loop | Target |\n" + "|---" * 10 + "|")
    for name, (options, count, target) in CASES.items():
        if not name.startswith(arguments.only):
            continue
        with stream_of(BIN, options) as new, stream_of(arguments.against, options) as old:
            # Weights still travel during the first round.
            rounds = [new.measure(photos, count) + old.measure(photos, count)
                      for _ in range(1 + arguments.rounds)][1:]
        times = " | ".join(f"{statistics.median(column):.2f}" for column in zip(*rounds))
        share, floor = (statistics.median((row[0] + row[1] - part * row[2]) / (row[3] + row[4])
                                          for row in rounds) for part in (0, 1))
        print(f"| {name} | {times} | {share:.2f} | {floor:.2f} | {target} |", flush=True)


if __name__ == "__main__":
    main()
