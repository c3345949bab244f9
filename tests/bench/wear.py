#!/usr/bin/python3
"""Counts what the hub writes to its card, and prints a table (README.md, "Wear")."""
import argparse
import collections
import contextlib
import csv
import os
import re
import subprocess
import sys
import time
import urllib.request
from pathlib import Path

from bursts import LIMITS_MB, photo
from folder import DETECTOR, link_photos
from pi_cluster import BIN, BROKER, METRICS_PORT, PiCluster
from split import CORES, NETWORKS, calibrated, is_settled, photos, predicted_mb, print_row, take

HUB_LIMIT_MB = LIMITS_MB["hub"]


def hub_peak_mb(cluster):
    status = Path(f"/proc/{cluster.processes[1].pid}/status").read_text()
    return int(re.search(r"VmHWM:\s*(\d+)", status)[1]) / 1024


def recent_mb(cluster):
    size = 0
    for file in Path(cluster.card, "hub/recent").glob("*"):
        with contextlib.suppress(FileNotFoundError):
            size += file.stat().st_size
    return size / 1e6


def reported_bytes(cluster):
    with urllib.request.urlopen(f"http://{BROKER}:{METRICS_PORT}/metrics") as reply:
        return float(re.search(rb"^hyps_store_written_bytes_total (\S+)", reply.read(), re.M)[1])


def measure_stream(name, cluster, images, results, seconds):
    Path(f"/proc/{cluster.processes[1].pid}/clear_refs").write_text("5")  # It resets the peak.
    written, reported = cluster.written_bytes(), reported_bytes(cluster)
    end, sizes = time.monotonic() + seconds, []
    while next(results) < end:
        sizes.append(recent_mb(cluster))
    print_row(name, len(sizes), sum(map(len, images)) / len(images) / 1e6,
              (cluster.written_bytes() - written) / len(sizes) / 1e6,
              predicted_mb(cluster.hyps("describe", "model", "net")),
              (reported_bytes(cluster) - reported) / len(sizes) / 1e6,
              f"{hub_peak_mb(cluster):.0f}", f"{max(sizes):.0f}")


def split(cluster, options):
    cluster.start(6, "160M", options.profile, CORES)
    cluster.deploy(*NETWORKS["DETR"])
    results = cluster.stream(photos(), 20)
    while take(results, 4, 1) and not is_settled(cluster):
        pass
    take(results, 0, 21)
    measure_stream("DETR on 6 x 160 MB", cluster, photos(), results, options.seconds)
    cluster.writeback.cache_bytes = (HUB_LIMIT_MB - hub_peak_mb(cluster)) * 2**20
    measure_stream(f"The same with a limit of {HUB_LIMIT_MB} MB for the hub", cluster, photos(),
                   results, options.seconds)


def published(cluster, options):
    cluster.start(2, "256M", options.profile, CORES)
    cluster.hyps("deploy", *DETECTOR)
    images = [photo()]
    results = cluster.stream(images, 4)
    take(results, 10, 20)
    measure_stream("YOLOX-nano, large photos", cluster, images, results, options.seconds)


def saved(cluster, options):
    cluster.start(2, "256M", options.profile, CORES)
    cluster.hyps("deploy", *DETECTOR)
    original, file = cluster.home / "photo.jpg", cluster.home / "all.csv"
    original.write_bytes(photo())
    folder = link_photos(cluster.home / "photos", [original], options.photos)
    os.sync()
    written, begin = cluster.written_bytes(), time.monotonic()
    with subprocess.Popen([BIN / "hyps", "--broker", f"{BROKER}:1883", "infer", folder, "--save",
                           file, "--durability", "none"], stdout=sys.stderr) as run:
        for _ in range(options.photos // 2):
            cluster.results.get(timeout=120)
        cluster.kill_hub()
    assert run.returncode == 0
    print(f"The folder took {time.monotonic() - begin:.0f} s.", file=sys.stderr)
    rows = collections.Counter((row["image"], row["state"])
                               for row in csv.DictReader(file.read_text().splitlines()))
    assert rows == {(str(one), "done"): 1 for one in folder.iterdir()}
    os.sync()
    print_row("Those photos from a folder, without durability", options.photos,
              original.stat().st_size / 1e6,
              f"{(cluster.written_bytes() - written) / options.photos / 1e6:.4f}", "–", "–",
              f"{hub_peak_mb(cluster):.0f}", f"{recent_mb(cluster):.0f}")


def main():
    parts = {one.__name__: one for one in (split, published, saved)}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parts", nargs="*", metavar="PART", help=", ".join(parts))
    parser.add_argument("--seconds", type=float, default=300, help="of each stream")
    parser.add_argument("--photos", type=int, default=1500, help="in the folder")
    options = parser.parse_args()
    os.chdir(os.environ["HYPS_NETWORKS"])
    options.profile = calibrated("pi5")
    print_row("Load", "Images", "MB of an image", "MB written per image", "Predicted",
              "In the status", "The hub's peak MB", "Peak MB of recent checkpoints")
    print_row(*["---"] * 8)
    for name in options.parts or parts:
        with PiCluster() as cluster:
            parts[name](cluster, options)


if __name__ == "__main__":
    main()
