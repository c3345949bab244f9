#!/usr/bin/python3
"""Adds two emulated Pis to a stream's four, and then turns the background checks off and on
(README.md, "Background checks and more workers")."""
import argparse
import json
import re
import sys
import time

import split
from pi_cluster import PiCluster

MEMORY, WORKERS, ADDED = "160M", 4, 2


class Run:
    def __init__(self, cluster, baseline, seconds):
        self.cluster, self.baseline, self.seconds = cluster, baseline, seconds
        self.results = cluster.stream(split.photos(), 2 + 3 * (WORKERS + ADDED))

    def settle(self, seconds):
        split.take(self.results, seconds, 1)
        while not (self.baseline and split.is_settled(self.cluster)):
            split.take(self.results, 4, 1)
        split.take(self.results, 0, 2 + 3 * (WORKERS + ADDED))

    def evaluations(self):
        return len(re.findall(r"model\.(?:kept|planned)", (self.cluster.home / "log").read_text()))

    def await_evaluation(self):
        """Returns once the manager has kept the plan, or its new one serves."""
        split.take(self.results, 20, 1)  # An earlier evaluation may be under way.
        count = self.evaluations()
        while self.evaluations() == count or "replaces" in self.cluster.hyps(
                "get", "models", "-o", "json"):
            split.take(self.results, 4, 1)

    def speedup(self):
        """Over one device in the same seconds, because the host's speed drifts."""
        times = split.take(self.results, self.seconds, 6)
        alone = split.rate_of([when for when in self.baseline if times[0] <= when <= times[-1]])
        text = self.cluster.hyps("describe", "model", "net")
        print(f"{split.rate_of(times):.3f} images/s, and {alone:.3f} on one device",
              re.search(r"Measured under load.*?\n\n", text + "\n", re.S)[0], file=sys.stderr)
        return split.rate_of(times) / alone

    def checks(self):
        workers = json.loads(self.cluster.hyps("get", "workers", "-o", "json"))["workers"]
        return [one["reputation"]["checks"] for one in workers]

    def restart_hub(self, *options):
        self.cluster.kill_hub(*options)
        split.take(self.results, 12, 1)


def measure(options, baseline, network):
    with PiCluster() as cluster:
        cluster.start(WORKERS + ADDED, MEMORY, options.profile, split.CORES, workers=WORKERS)
        cluster.deploy(*split.NETWORKS[network])
        run = Run(cluster, baseline, options.seconds)
        run.settle(4)
        run.await_evaluation()  # The manager corrects the stream's first plan.
        run.settle(10)
        before = run.speedup()
        text = cluster.hyps("plan", "net", "--cluster", "--workers", WORKERS + ADDED)
        predicted = float(re.search(r"predicted to be (\S+) times", text)[1])
        for device in range(WORKERS + 1, WORKERS + ADDED + 1):
            cluster.add_worker(device, MEMORY)
        joined = time.monotonic()
        run.await_evaluation()
        run.settle(10)
        print(f"The cluster settled after {time.monotonic() - joined:.0f} s", *re.findall(
            r"model\.(?:kept|planned).*", (cluster.home / "log").read_text()), file=sys.stderr)
        after = run.speedup()
        checked, unchecked = [], []
        for _ in range(options.rounds):
            run.restart_hub("--set", "background_check_ms=0")
            unchecked.append(run.speedup())
            run.restart_hub()
            checked.append(run.speedup())
            print("Checks of each worker:", run.checks(), time.ctime(), file=sys.stderr)
    return (before, after, after / before, predicted,
            f"{sum(checked) / sum(unchecked):.3f}" if checked else "–")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("networks", nargs="*", default=["DETR", "ViT-B"])
    parser.add_argument("--seconds", type=float, default=60, help="of each measurement")
    parser.add_argument("--rounds", type=int, default=2, help="with and without the checks")
    options = parser.parse_args()
    options.profile = split.calibrated("pi5")
    split.print_row(f"Profile {options.profile}", "Speedup on 4", "Speedup on 6", "Gain",
                    "Predicted gain", "Rate with checks over without")
    split.print_row(*["---"] * 6)
    for network in options.networks:
        with split.one_device(options.profile, network) as baseline:
            split.print_row(network, *measure(options, baseline, network))


if __name__ == "__main__":
    main()
