#!/usr/bin/python3
"""Runs jobs through three control nodes while they fail, and checks the history (README.md)."""
import argparse
import itertools
import statistics
import sys
from collections import defaultdict

import faults
from history import Recorder
from machines import BIN, Site, isolate, wait_until


def convert_under_load(site, recorder):
    """The first hub loses power while it converts its store, and a joiner is killed."""
    first, second, third = site.machines
    recorder.wait_for_results(100)
    second.start()
    wait_until((first.disk / "hub/control/etcd").exists, "the conversion")
    first.cut_power()
    first.restore_power()
    first.start()
    wait_until((second.disk / "hub/control/etcd").exists, "the second node")
    second.kill()
    return site.heal()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("faults", nargs="*", default=[fault.__name__ for fault in faults.ALL])
    parser.add_argument("--rounds", type=int, default=1)
    parser.add_argument("--jobs", type=int, default=0, help="continue until so many have finished")
    parser.add_argument("--unfenced", action="store_true",
                        help="disable fencing, and expect a violation")
    options = parser.parse_args()
    isolate()
    gaps = defaultdict(list)
    with Site() as site:
        if options.unfenced:
            (site.folder / "unfenced").write_text("1")
            site.hub_environment = {"LD_PRELOAD": str(BIN.parent / "tests/libhyps_faults.so"),
                                    "HYPS_FAULTS": str(site.folder)}
        site.machines[0].start()
        site.deploy()
        recorder = Recorder(site)
        machines = convert_under_load(site, recorder)
        for done in itertools.count():
            if done >= options.rounds and len(recorder.times) >= options.jobs:
                break
            for name in options.faults:
                gaps[name].append(faults.inject(getattr(faults, name), site, machines, recorder))
                machines = site.heal()
                print(f"{name}: gap {gaps[name][-1]:.2f} s, term {recorder.term}, "
                      f"{len(recorder.times)} jobs", flush=True)
        found = recorder.finish()
        print(*found[:20], f"{len(recorder.times)} jobs, {len(found)} violations", sep="\n")
        assert bool(found) == options.unfenced
    for name, all in gaps.items():
        print(f"| {name} | {len(all)} | {statistics.median(all):.1f} s | {max(all):.1f} s |")


if __name__ == "__main__":
    sys.exit(main())
