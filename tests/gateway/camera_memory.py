#!/usr/bin/python3
"""Measures the anonymous memory that one camera adds to a fresh gateway and its decoder."""
import re
import subprocess
import tempfile
from pathlib import Path
from statistics import median

from installation import Installation, children_of

SIZES = [(640, 360), (1280, 720), (1920, 1080), (2560, 1440), (3840, 2160)]
ROUNDS, FRAMES = 3, 15


def anonymous_mb(pid):
    own_kb = int(re.search(r"RssAnon:\s*(\d+)", Path(f"/proc/{pid}/status").read_text())[1])
    return own_kb / 1024 + sum(map(anonymous_mb, children_of(pid)))


def added_mb(clip):
    with Installation() as site:
        gateway = site.start().processes["gateway"].pid
        before = anonymous_mb(gateway)
        results = site.subscribe("hyps/camera/one/result")
        site.hyps("camera", "add", "one", clip, "--motion", "off")
        for _ in range(FRAMES):
            results.next()
        return anonymous_mb(gateway) - before


def main():
    print("| Stream | Least MB | Median | Most |\n|---|---|---|---|")
    for width, height in SIZES:
        with tempfile.NamedTemporaryFile(suffix=".mp4") as clip:
            subprocess.run(["ffmpeg", "-v", "error", "-y", "-f", "lavfi", "-i",
                            f"testsrc=size={width}x{height}:rate=5:duration=10", "-pix_fmt",
                            "yuv420p", "-preset", "ultrafast", "-refs", "2", clip.name], check=True)
            mb = [added_mb(clip.name) for _ in range(ROUNDS)]
        print(f"| {width} x {height} | {min(mb):.0f} | {median(mb):.0f} | {max(mb):.0f} |")


if __name__ == "__main__":
    main()
