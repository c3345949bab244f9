#!/usr/bin/python3 -B
"""Runs four streams while processes are killed in turn. Usage: soak.py [MINUTES]"""
import itertools
import os
import re
import signal
import statistics
import sys
import time
from pathlib import Path

from installation import Installation, children_of, eventually, is_running
from sources import make_video, start_rtsp, start_webcam


def megabytes(pid):
    return int(re.search(r"VmRSS:\s+(\d+)", Path(f"/proc/{pid}/status").read_text())[1]) / 1024


def started_at(pid):
    """Tells a process from a later one with the same ID, which a busy machine reuses."""
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[19]
    except OSError:
        return None


def count_running(decoders):
    return sum(started_at(pid) == start and is_running(pid) for pid, start in decoders)


def soak(site, seconds):
    make_video(site.home / "long.mkv", 600)
    rtsp, webcam = start_rtsp(site, "long.mkv"), start_webcam(site).url
    for name, url in zip("abcd", (rtsp, rtsp, webcam + "/stream", webcam + "/snapshot.jpg")):
        site.hyps("camera", "add", name, url)
    gateway = site.processes["gateway"].pid
    victims = itertools.cycle(["w1", "ffmpeg", "rtsp", "w2", "hub", "broker"])
    decoders, samples = set(), []
    for victim in itertools.islice(victims, round(seconds / 20)):
        if victim == "ffmpeg":
            os.kill(int(children_of(gateway)[0]), signal.SIGKILL)
        else:
            site.restart(victim)
        time.sleep(20)
        eventually(lambda: all(one["state"] == "online" and one["age_ms"] < 2000
                               for one in site.json("camera", "list")))
        decoders.update((pid, started_at(pid)) for pid in children_of(gateway))
        assert count_running(decoders) <= 4
        samples.append((megabytes(gateway), len(os.listdir(f"/proc/{gateway}/fd"))))
    site.kill("gateway")
    eventually(lambda: count_running(decoders) == 0)
    print(f"{len(samples)} kills; {len(decoders)} ffmpeg processes seen, none left")
    third = len(samples) // 3
    for unit, values in zip(("MB", "open files"), zip(*samples)):
        medians = [statistics.median(values[i * third:(i + 1) * third]) for i in range(3)]
        print(f"gateway, {unit} in each third:", *(f"{value:.1f}" for value in medians))
        assert medians[2] <= 1.1 * medians[1]


with Installation() as installation:
    soak(installation.start(), 60 * float(sys.argv[1] if len(sys.argv) > 1 else 30))
