#!/usr/bin/python3
"""Measures YOLOX-nano's mAP50-95 on labelled photos, with and without the options that save time.

    tests/bench/accuracy.py [--photos N] [--only fp16|jpeg] COMMAND...

COMMAND starts `hyps`, for example on an emulated Pi 5. HYPS_ASSETS names a folder with
detectors/yolox_nano.onnx, and with coco/, which holds the photos and boxes.tsv.
"""

import argparse
import csv
import json
import os
import subprocess
import sys
import tempfile
from collections import defaultdict
from pathlib import Path
from statistics import mean
from typing import NamedTuple

SETTINGS = "detector: yolox\nscore: 0.001\niou: 0.65\n"  # as in YOLOX's own evaluation
MOST_BOXES = 100
ENLARGING = "scale=1920:1920:force_original_aspect_ratio=decrease:force_divisible_by=8"


class Box(NamedTuple):
    score: float
    photo: str
    corners: list[float]  # as fractions of the photo


Classes = dict[int, list[Box]]


def read_labels(folder: Path, photos: list[Path]) -> Classes:
    labels: Classes = defaultdict(list)
    with open(folder / "boxes.tsv") as file:
        for row in csv.DictReader(file, delimiter="\t"):
            if folder / row["photo"] in photos:
                x, y, w, h = (float(row[k]) for k in ("centre_x", "centre_y", "width", "height"))
                corners = [x - w / 2, y - h / 2, x + w / 2, y + h / 2]
                labels[int(row["class"])].append(Box(1, row["photo"], corners))
    return labels


def detect(command: list[str], photos: list[Path]) -> Classes:
    found: Classes = defaultdict(list)
    for photo in photos:
        run = subprocess.run([*command, "--input", photo], capture_output=True, text=True)
        if run.returncode != 0 or "no fp16" in run.stderr:
            sys.exit(f"{photo.name}: {run.stderr}")
        result = json.loads(run.stdout)
        sides = [result["picture"]["width"], result["picture"]["height"]] * 2
        for one in result["detections"][:MOST_BOXES]:
            corners = [pixels / side for pixels, side in zip(one["box"], sides)]
            found[one["id"]].append(Box(one["score"], photo.name, corners))
    return found


def overlap(a: list[float], b: list[float]) -> float:
    width, height = (max(0, min(a[i + 2], b[i + 2]) - max(a[i], b[i])) for i in (0, 1))
    areas = sum((box[2] - box[0]) * (box[3] - box[1]) for box in (a, b))
    return width * height / (areas - width * height)


def average_precision(found: list[Box], labels: list[Box], threshold: float) -> float:
    """COCO's definition, at 101 recalls."""
    unmatched = list(labels)
    curve = []
    for count, box in enumerate(sorted(found, key=lambda box: -box.score), start=1):
        overlaps = [(overlap(box.corners, label.corners), label)
                    for label in unmatched if label.photo == box.photo]
        if overlaps and max(overlaps)[0] >= threshold:
            unmatched.remove(max(overlaps)[1])
            matched = len(labels) - len(unmatched)
            curve.append((matched / len(labels), matched / count))
    return mean(max((precision for recall, precision in curve if recall >= step / 100), default=0)
                for step in range(101))


def enlarge(photo: Path, folder: Path) -> Path:
    subprocess.run(["ffmpeg", "-v", "error", "-i", photo, "-vf", ENLARGING, "-q:v", "3",
                    "-pix_fmt", "yuvj420p", folder / photo.name], check=True)
    return folder / photo.name


def map_of(found: Classes, labels: Classes) -> float:
    return 100 * mean(average_precision(found[number], boxes, percent / 100)
                      for number, boxes in labels.items() for percent in range(50, 100, 5))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--photos", type=int, help="use only the first photos")
    parser.add_argument("--only", choices=["fp16", "jpeg"], help="compare only this option")
    parser.add_argument("command", nargs="+")
    options = parser.parse_args()
    assets = Path(os.environ["HYPS_ASSETS"])
    photos = sorted((assets / "coco").glob("*.jpg"))[:options.photos]
    labels = read_labels(assets / "coco", photos)
    print("| Photos | Precision | JPEG | mAP50-95 |\n|---|---|---|---|")
    with tempfile.TemporaryDirectory() as folder:
        cases = []
        if options.only != "jpeg":
            cases += [("original", photos, precision, "full") for precision in ("fp32", "fp16")]
        if options.only != "fp16":
            enlarged = [enlarge(photo, Path(folder)) for photo in photos]
            cases += [("enlarged", enlarged, "fp32", jpeg) for jpeg in ("full", "scaled")]
        settings = Path(folder) / "settings.yaml"
        for kind, files, precision, jpeg in cases:
            settings.write_text(f"{SETTINGS}jpeg: {jpeg}\n")
            found = detect([*options.command, "run", str(assets / "detectors/yolox_nano.onnx"),
                            "--preprocess", str(settings), "--precision", precision,
                            "--threads", "1", "-o", "json"], files)
            print(f"| {len(files)}, {kind} | {precision} | {jpeg} | {map_of(found, labels):.1f} |",
                  flush=True)


if __name__ == "__main__":
    main()
