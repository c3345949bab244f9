#!/usr/bin/python3
"""Measures split models on emulated Pis, and prints a table (README.md, "Split models")."""
import argparse
import contextlib
import itertools
import json
import os
import re
import resource
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from statistics import linear_regression, median, median_low

from pi_cluster import BIN, PiCluster, host_mips, output_of

CORES = 0.2  # Six devices and the baseline leave the services and the clients 0.6 of two cores.
NETWORKS = {"DETR": ["hf:facebook/detr-resnet-50", "--input", "1x3x480x864"],
            "ViT-B": ["hf:google/vit-base-patch16-224"],
            "ResNet-50": ["hf:microsoft/resnet-50"],
            "VGG16": ["vgg16.onnx"]}
# Each has a network, the devices, a worker's MB, the load and the target speedup.
CASES = [("DETR", 6, 160, "stream", 5.4), ("ViT-B", 6, 160, "stream", 5.4),
         ("ResNet-50", 6, 64, "stream", 4.5), ("VGG16", 6, 256, "stream", 4.6),
         ("DETR", 6, 160, "three replicas", 2.7), ("DETR", 4, 160, "three replicas", 1.2),
         ("DETR", 4, 160, "stream", "–"), ("DETR", 2, 160, "stream", "–"),
         ("DETR", 6, 700, "one image", 2.0)]


def cores_of(devices):
    return round(CORES * 7 / (devices + 1), 2)


def photos():
    folder = Path(os.environ["HYPS_ASSETS"], "photos")
    return [photo.read_bytes() for photo in sorted(folder.glob("*.jpg"))]


def is_settled(cluster):
    rows = json.loads(cluster.hyps("get", "partitions", "-o", "json"))["partitions"]
    model = json.loads(cluster.hyps("describe", "model", "net", "-o", "json"))
    is_kept = 'model.kept model=net why="for throughput' in (cluster.home / "log").read_text()
    return ((model["objective"] == "throughput" or is_kept)
            and all(row["state"] == "loaded" for row in rows))


def idle(cluster):
    """Lasts until the manager has decided on the plan for single images, and that is loaded."""
    begin = time.monotonic()
    while not re.search(r"model\.(kept|succeeded)", (cluster.home / "log").read_text()):
        assert time.monotonic() < begin + 600, "the manager did not consider single images"
        time.sleep(1)
    time.sleep(max(2, begin + 60 - time.monotonic()))


def cached_bytes(cluster):
    """Counts the workers' bundles and packed weights."""
    sizes = {}
    for file in cluster.home.glob("w*/**/*"):
        with contextlib.suppress(OSError):
            sizes[file.stat().st_ino] = file.stat().st_size
    return sum(sizes.values())


def time_of_reaching(rate, times, window):
    """The first result from which the next `window` ones arrive at that rate."""
    return next((when for index, when in enumerate(times[:-window])
                 if rate_of(times[index:index + window + 1]) >= rate), times[-1])


def take(results, seconds, count):
    end = time.monotonic() + seconds
    times = list(itertools.islice(results, count))
    while times[-1] < end:
        times.append(next(results))
    return times


@contextlib.contextmanager
def one_device(profile, network, cores=CORES):
    """Streams on one large device meanwhile, and gives the growing list of its results' times."""
    times, stop = [], threading.Event()

    def stream():
        with PiCluster() as cluster:
            cluster.start(1, "2000M", profile, cores)
            with cluster.quick_setup():
                cluster.deploy(*NETWORKS[network])
            cluster.manager.terminate()  # Its searches for a better plan would slow the baseline.
            for when in cluster.stream(photos(), 5):
                times.append(when)
                if stop.is_set():
                    return

    with ThreadPoolExecutor() as pool:
        streaming = pool.submit(stream)
        try:
            yield times
        finally:
            stop.set()
            streaming.result()


@contextlib.contextmanager
def cpu_usage(cluster, cores):
    """Fills its list with the part of their quotas that the services and then each worker use."""
    def read():
        return (time.monotonic(), sum(cluster.service_seconds()) / cluster.service_cores,
                *(seconds / cores for seconds in cluster.worker_seconds()))

    used, before = [], read()
    yield used
    elapsed, *spent = (end - begin for begin, end in zip(before, read()))
    used += [seconds / elapsed for seconds in spent]


def rate_of(times):
    return 1 / linear_regression(range(len(times)), times).slope


def predicted_mb(description):
    return float(re.search(r"(\S+) MB per image", description)[1].lstrip("("))


def measure(options, baseline, network, devices, memory, load, *precision):
    """Returns the cluster's, the baseline's and the predicted images/s, the MB per image and their
    prediction, the seconds until 90 % of the rate, the busy devices, the services' part of the
    first Pi, and the MB that the workers stored for the stream's plan. Times are a Pi's."""
    in_flight = 1 if load == "one image" else 2 + 3 * devices
    with PiCluster() as cluster:
        cluster.start(devices, f"{memory}M", options.profile, cores_of(devices))
        with cluster.quick_setup():
            cluster.deploy(*NETWORKS[network], *precision, *options.deploy,
                           *(["--replicas", 3] if load == "three replicas" else []))
            # With --fast, a model has only the stream's plan.
            if devices == 6 and load != "three replicas" and not precision:
                idle(cluster)
        results = cluster.stream(photos(), in_flight)
        early, cached, begin = [], cached_bytes(cluster), time.monotonic()
        while in_flight > 1:
            early += take(results, 4, 1)
            if is_settled(cluster):
                break
            assert time.monotonic() < begin + 1200, "the stream did not reach its plan"
        cached = cached_bytes(cluster) - cached
        early += take(results, 0, min(in_flight, devices) + 1)
        while not baseline:
            assert next(results) < begin + 1200, "the baseline has no results"
        written = cluster.written_bytes()
        with cpu_usage(cluster, cores_of(devices)) as used:
            times = take(results, options.seconds, max(in_flight, 6))
        written = cluster.written_bytes() - written
        text = cluster.hyps("describe", "model", "net")
        print(text, cluster.hyps("get", "workers"),
              *re.findall(r".* model\.[a-z]+ .*", (cluster.home / "log").read_text()),
              sep="\n", file=sys.stderr, flush=True)
    rates = (rate_of(times), rate_of([when for when in baseline if times[0] <= when <= times[-1]]),
             float(re.search(r"under load: (\S+)", text)[1]))
    ready = time_of_reaching(0.9 * rates[0], early + times, in_flight)
    row = (*(cluster.slowdown * rate for rate in rates), written / len(times) / 1e6,
           predicted_mb(text), (ready - begin) / cluster.slowdown, sum(used[1:]), used[0],
           cached / 1e6)
    print("Measured:", *(f"{figure:.2f}" for figure in row), file=sys.stderr)
    print("Each worker's load:", *(f"{share:.2f}" for share in used[1:]), file=sys.stderr)
    return row


def bench(network, runs):
    return json.loads(output_of(BIN / "hyps", "bench", *NETWORKS[network], "--threads", 1,
                                "--runs", runs, "-o", "json"))[0]


def calibrated(profile):
    """It also fetches the networks, because the devices cannot download."""
    for name in "DETR", "ViT-B":
        output_of(BIN / "hyps", "inspect", *NETWORKS[name])
    print(f"7-Zip rates one core at {host_mips()} MIPS.", file=sys.stderr)
    core = bench("ResNet-50", 20)
    return f"{profile}:{2 * core['multiply_adds'] / core['median_ms'] / 1e6:.1f}"


def planning_seconds():
    before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    output_of(BIN / "hyps", "plan", *NETWORKS["DETR"], "--workers", 6, "--memory", "700M",
              "--link", 1000)
    return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before


def time_over_peers():
    peers = ["exporter/bin/python", Path(__file__).with_name("split_peers.py"), "detr/model.onnx"]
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
              "Predicted", "MB per image", "Predicted MB", "Seconds to 90 %", "Busy devices",
              "The services' part of the first Pi", "MB loaded")
    print_row(*["---"] * 12)
    for *case, target in CASES:
        name = "{} on {} x {} MB, {}".format(*case)
        rows = [row for row in ([name], [name, "--fast"])
                if re.search(options.only, ", ".join(row))]
        if not rows:
            continue
        with one_device(options.profile, case[0], cores_of(case[1])) as baseline:
            for row in rows:
                rounds = [measure(options, baseline, *case, *row[1:])
                          for _ in range(options.rounds)]
                speedup, *figures = median_low((one[0] / one[1], *one) for one in rounds)
                if case[3] == "one image":
                    figures[2] = figures[5] = "–"  # These concern streams.
                print_row(", ".join(row), speedup, "–" if row[1:] else target, *figures)
    for name, figure, target in (("DETR, seconds to plan for latency", planning_seconds, 5),
                                 ("DETR, time over the faster peer's", time_over_peers, 0.95)):
        if re.search(options.only, name):
            print_row(name, figure(), target, *["–"] * 9)


if __name__ == "__main__":
    main()
