#!/usr/bin/env python3
"""Plays the scenarios with two builds and several seeds, and prints the means that differ."""
import argparse
import math
import os
import re
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from statistics import mean, variance

FIGURE = re.compile(r"([\d.]+) (images/s|ms|failed|evaluations|replans|MB)")


def play(program, name, seed):
    """Returns the value and the label of each figure."""
    output = subprocess.run([program, f"--gtest_filter=*/{name}"], capture_output=True, text=True,
                            env={**os.environ, "HYPS_SEED": str(seed)}, check=False).stdout
    return [(float(value), f"{unit} in line {number}")
            for number, line in enumerate(output.split("----\n")[-2].splitlines(), 1)
            for value, unit in FIGURE.findall(line)]


def difference(before, after):
    """Describes a change above 3 %, and whether it exceeds twice its standard error."""
    change = mean(after) - mean(before)
    if abs(change) <= 0.03 * mean(before):
        return None
    error = math.sqrt((variance(before) + variance(after)) / len(before))
    return f"{mean(before):.5g} -> {mean(after):.5g}" + (" (noise)" * (abs(change) <= 2 * error))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", nargs=2, help="sim_scenarios before and after a change")
    parser.add_argument("--seeds", type=int, default=6)
    parser.add_argument("--only", default="", help="a pattern for the names of the scenarios")
    options = parser.parse_args()
    names = sorted(file.stem for file in Path(__file__).with_name("cases").glob("*.txt"))
    seeds = range(1, options.seeds + 1)
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        for name in filter(re.compile(options.only).search, names):
            runs = [[pool.submit(play, program, name, seed) for seed in seeds]
                    for program in options.programs]
            before, after = (zip(*(run.result() for run in group)) for group in runs)
            for old, new in zip(before, after):
                if text := difference([value for value, _ in old], [value for value, _ in new]):
                    print(f"{name}, {old[0][1]}: {text}", flush=True)


if __name__ == "__main__":
    main()
