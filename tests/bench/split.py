#!/usr/bin/python3
"""Measures split models on emulated Pis, and prints a table (README.md, "Split models")."""
import argparse
import itertools
import json
import os
import re
import resource
import sys
import time
from pathlib import Path
from statistics import linear_regression, mean, median

from pi_cluster import BIN, PiCluster, output_of

CORES = 0.28  # Six devices leave the client and the kernel a sixth of two cores.
NETWORKS = {"DETR": ["detr/model.onnx", "--input", "1x3x480x864"],
            "ViT-B": ["vit/model.onnx", "--input", "1x3x224x224"],
            "ResNet-50": ["resnet/model.onnx", "--input", "1x3x224x224"],
            "VGG16": ["vgg16.onnx"]}
# Each has a network, the devices, a worker's MB, the load and the target speedup.
CASES = [("DETR", 2, 160, "stream", "–"), ("DETR", 4, 160, "stream", "–"),
         ("DETR", 6, 160, "stream", 4.3), ("DETR", 4, 160, "three replicas", "–"),
         ("DETR", 6, 160, "three replicas", 1.4), ("DETR", 6, 700, "one image", 2.0),
         ("ViT-B", 6, 160, "stream", 4.5), ("VGG16", 6, 256, "stream", 4.6),
         ("ResNet-50", 6, 64, "stream", 3)]


def is_settled(cluster):
    rows = json.loads(cluster.hyps("get", "partitions", "-o", "json"))["partitions"]
    model = json.loads(cluster.hyps("describe", "model", "net", "-o", "json"))
    return model["objective"] == "throughput" and all(row["state"] == "loaded" for row in rows)


def take(results, seconds, count):
    end = time.monotonic() + seconds
    times = list(itertools.islice(results, count))
    while times[-1] < end:
        times.append(next(results))
    return times


def measure(options, network, devices, memory, load):
    """Returns the measured and predicted images/s of real Pis, and the MB written per image."""
    photos = sorted(Path(os.environ["HYPS_ASSETS"], "photos").glob("*.jpg"))
    in_flight = 1 if load == "one image" else 2 + 3 * devices
    with PiCluster() as cluster:
        cluster.start(devices, f"{memory}M", options.profile, CORES)
        cluster.set_cores(1, 2 if devices == 1 else CORES)  # The baseline has nothing to plan.
        cluster.hyps("deploy", *NETWORKS[network], "--name", "net", "--no-test", "--timeout", 900,
                     *(["--replicas", 3] if load == "three replicas" else []), *options.deploy)
        cluster.set_cores(1, CORES)
        results = cluster.stream([photo.read_bytes() for photo in photos], in_flight)
        begin = time.monotonic()
        while devices > 1 and in_flight > 1:
            take(results, 4, 1)
            if is_settled(cluster):
                break
            assert time.monotonic() < begin + 1200, "the stream did not reach its plan"
        print(f"The plan was ready after {time.monotonic() - begin:.0f} s.", file=sys.stderr)
        take(results, 0, in_flight + 1 if devices > 1 else 1)
        written = cluster.written_bytes()
        times = take(results, options.seconds if devices > 1 else options.seconds / 3, 6)
        written = cluster.written_bytes() - written
        text = cluster.hyps("describe", "model", "net")
        print(text, cluster.hyps("get", "workers"), file=sys.stderr, flush=True)
    predicted = re.search(r"under load: (\S+)", text)
    return (cluster.slowdown / linear_regression(range(len(times)), times).slope,
            cluster.slowdown * float(predicted[1]) if predicted else 0, written / len(times) / 1e6)


def bench(network, runs):
    return json.loads(output_of(BIN / "hyps", "bench", *NETWORKS[network], "--threads", 1,
                                "--runs", runs, "-o", "json"))[0]


def calibrated(profile):
    core = bench("ResNet-50", 20)
    return f"{profile}:{2 * core['multiply_adds'] / core['median_ms'] / 1e6:.1f}"


def planning_seconds():
    before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    output_of(BIN / "hyps", "plan", *NETWORKS["DETR"], "--workers", 6, "--memory", "700M",
              "--link", 1000)
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before


def time_over_peers():
    peers = ["exporter/bin/python", Path(__file__).with_name("split_peers.py"), NETWORKS["DETR"][0]]
    return median(bench("DETR", 3)["median_ms"] / min(json.loads(output_of(*peers)).values())
                  for _ in range(5))


def print_row(*cells):
    print("|", " | ".join(f"{cell:.2f}" if isinstance(cell, float) else str(cell)
                          for cell in cells), "|", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", default="", help="a pattern for the names of the rows")
    parser.add_argument("--profile", default="pi5", choices=["pi4", "pi5"])
    parser.add_argument("--seconds", type=float, default=45, help="of each measurement")
    parser.add_argument("--rounds", type=int, default=1, help="deployments of each case")
    parser.add_argument("deploy", nargs="*", help="further options of hyps deploy, after --")
    options = parser.parse_args()
    os.chdir(os.environ["HYPS_NETWORKS"])
    options.profile = calibrated(options.profile)
    print_row(f"Profile {options.profile}", "Figure", "Target", "Images/s", "One device",
              "Predicted", "MB per image")
    print_row(*["---"] * 7)
    alone = {}
    for network, devices, memory, load, target in CASES:
        name = f"{network} on {devices} x {memory} MB, {load}"
        if not re.search(options.only, name):
            continue
        if network not in alone:
            alone[network] = measure(options, network, 1, 2000, "stream")[0]
        rates, predicted, written = zip(*(measure(options, network, devices, memory, load)
                                          for _ in range(options.rounds)))
        print_row(name, mean(rates) / alone[network], target, mean(rates), alone[network],
                  "–" if load == "one image" else mean(predicted), max(written))
    for name, figure, target in (("DETR, seconds to plan for latency", planning_seconds, 5),
                                 ("DETR, time over the faster peer's", time_over_peers, 0.95)):
        if re.search(options.only, name):
            print_row(name, figure(), target, *["–"] * 4)


if __name__ == "__main__":
    main()
