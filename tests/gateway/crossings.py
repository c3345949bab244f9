#!/usr/bin/python3
"""Plays the demo clip as a live camera at 2 frames/s, and kills a worker and then the gateway.

As a program, it prints how many crossings happened outside the gaps, and how many were miscounted.
"""
import itertools
import json
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from installation import ROOT, Installation, eventually
from sources import in_real_time, start_webcam

CLIP = ROOT / "models/traffic.mp4"
KNOWN = json.loads(CLIP.with_suffix(".events.json").read_text())
# The clip has six crossings. If it plays once, the fourth is lost with the gateway.
MIN_JUDGED = 5
MAX_EXTRA_LOOPS = 12


def frames_of_clip():
    stream = subprocess.check_output(["ffmpeg", "-v", "error", "-i", CLIP, "-r", "10", "-q:v", "4",
                                      "-f", "mjpeg", "-"])
    return [b"\xff\xd8\xff" + frame for frame in stream.split(b"\xff\xd8\xff")[1:]]


def drained(subscriber):
    return [subscriber.next() for _ in range(subscriber.messages.qsize())]


def gaps_in(results, killed):
    """Returns the intervals in which frames are missing, or in which the gateway was killed."""
    times = [result["captured_unix_ms"] / 1000 for result in results]
    pairs = zip([0] + times, times + [float("inf")])
    return [(a, b) for a, b in pairs if b - a > 1.2 or a < killed <= b]


def watch_street(site, loops):
    """Returns the crossings outside the gaps, whatever was counted wrongly, and all events.

    A slow machine has more gaps, so the clip repeats until enough crossings lie outside them.
    """
    site.hyps("deploy", ROOT / "models/traffic.onnx")
    site.service("gateway", "second", http_port=0)
    frames, webcam = frames_of_clip(), start_webcam(site)
    webcam.image = frames[0]
    results = site.subscribe("hyps/camera/street/result")
    events = site.subscribe("hyps/camera/street/events")
    site.hyps("camera", "add", "street", webcam.url + "/stream", "--model", "traffic", "--fps", "2",
              "--line", "gate=0.5,0,0.5,1")
    eventually(lambda: site.json("get", "events")["events"])

    start, received = time.time(), []

    def kill():
        time.sleep(loops * KNOWN["seconds"] * 0.2)
        site.kill("w1")
        time.sleep(loops * KNOWN["seconds"] * 0.3)
        site.kill(site.json("camera", "list")[0]["runs_on"])
        return time.time()

    clip = in_real_time(itertools.cycle(frames))
    with ThreadPoolExecutor(1) as pool:
        killed = pool.submit(kill)
        for played in range(1, loops + MAX_EXTRA_LOOPS + 1):
            for webcam.image in itertools.islice(clip, len(frames)):
                pass
            if played < loops:
                continue
            received += drained(results)
            gaps = gaps_in(received, killed.result())
            if len(judge(start, gaps, [], played)[0]) >= MIN_JUDGED:
                break
        else:
            raise AssertionError(f"too few crossings lie outside the gaps {gaps}")
    # The events of the clip precede the result of any later frame.
    end = time.time()
    while received[-1]["captured_unix_ms"] / 1000 < end:
        received.append(results.next())
    published = drained(events)
    return *judge(start, gaps_in(received, killed.result()), published, played), published


def judge(start, gaps, events, loops):
    """Returns the crossings outside the gaps, and whatever was counted wrongly."""
    counted = [event for event in events if event["event"] == "cross"]
    expected, wrong = [], []
    for loop in range(loops):
        for one in filter(lambda one: one["cross"], KNOWN["objects"]):
            at = start + loop * KNOWN["seconds"] + one["cross"]["time_s"]
            matches = [event for event in counted if -1 < event["captured_unix_ms"] / 1000 - at < 5
                       and (event["label"], event["direction"])
                       == (one["label"], one["cross"]["direction"])]
            counted = [event for event in counted if event not in matches]
            # A crossing needs a frame on each side of the line.
            is_seen = not any(a - 1.5 < at < b + 1.5 for a, b in gaps)
            expected += [one] * is_seen
            if not is_seen <= len(matches) <= 1:
                wrong.append((one, matches))
    return expected, wrong + counted


if __name__ == "__main__":
    with Installation() as installation:
        crossings, errors, _ = watch_street(installation.start(), 4)
    print(errors, file=sys.stderr)
    print(json.dumps({"expected": len(crossings), "wrong": len(errors)}))
