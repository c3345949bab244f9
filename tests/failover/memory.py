#!/usr/bin/python3
"""Measures a hub with its etcd member against a single hub, once etcd's log has filled."""
import argparse

from history import Recorder
from machines import Site, isolate


def peak_mb(machines, recorder, jobs):
    peak = 0
    for _ in range(jobs // 200):
        recorder.wait_for_results(200)
        peak = max(peak, *(machine.resident_mb() for machine in machines))
    return peak


def main():
    argparse.ArgumentParser(description=__doc__).parse_args()
    isolate()
    print("| open jobs | single hub | control node | extra |", "|---|---|---|---|", sep="\n")
    # With more open jobs, each commit holds more of them. Both cases make about 7,000 commits.
    for window, jobs in (1, 4000), (12, 40_000):
        with Site() as site:
            site.machines[0].start()
            site.deploy()
            recorder = Recorder(site, window)
            single = peak_mb(site.machines[:1], recorder, 4000)
            control = peak_mb(site.heal(), recorder, jobs)
            assert not recorder.finish()
        print(f"| {window} | {single:.0f} MB | {control:.0f} MB | {control - single:.0f} MB |",
              flush=True)


if __name__ == "__main__":
    main()
