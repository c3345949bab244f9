#!/usr/bin/python3
"""Measures a hub with its etcd member against a single hub, once etcd's log has filled."""
import argparse
from statistics import median_low

from history import Recorder
from machines import Site, isolate


def peak_mb(machines, recorder, jobs):
    peak = 0
    for _ in range(jobs // 200):
        recorder.wait_for_results(200)
        peak = max(peak, *(machine.resident_mb() for machine in machines))
    return peak


def compare(window, jobs):
    with Site() as site:
        site.machines[0].start()
        site.deploy()
        recorder = Recorder(site, window)
        single = peak_mb(site.machines[:1], recorder, 4000)
        control = peak_mb(site.heal(), recorder, jobs)
        assert not recorder.finish()
    return single, control


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=1, help="report the median of this many")
    rounds = parser.parse_args().rounds
    isolate()
    print("| open jobs | single hub | control node | extra |", "|---|---|---|---|", sep="\n")
    # With more open jobs, each commit holds more of them. Both cases make about 7,000 commits.
    for window, jobs in (1, 4000), (12, 40_000):
        single, control = map(median_low, zip(*(compare(window, jobs) for _ in range(rounds))))
        print(f"| {window} | {single:.0f} MB | {control:.0f} MB | {control - single:.0f} MB |",
              flush=True)


if __name__ == "__main__":
    main()
