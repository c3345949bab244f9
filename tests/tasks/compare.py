#!/usr/bin/python3 -B
"""Compares hyps with the predictions that export.py recorded. Usage: compare.py BIN FOLDER"""
import json
import math
import sys

import numpy as np

from program import Program


def corners(x, y, width, height, radians):
    turn = complex(math.cos(radians), math.sin(radians))
    return np.array([complex(x, y) + turn * complex(u * width, v * height) / 2
                     for u in (-1, 1) for v in (-1, 1)])


def distance(found, row):
    if found["id"] != row[-1] or abs(found["score"] - row[-2]) > 0.002:
        return math.inf
    if "radians" not in found:
        return np.abs(np.subtract(found["box"], row[:4])).max()
    own = corners(*found["centre"], *found["size"], found["radians"])
    return np.abs(own[:, None] - corners(*row[:5])).min(0).max()


def mask_iou(mask, padded, height):
    top = (len(padded) - height) // 2
    wanted = np.array(padded, bool)[top:top + height]
    own = np.zeros_like(wanted)
    x1, y1, x2, y2 = map(int, mask["box"])
    cells = np.repeat(np.arange(len(mask["runs"])) % 2, mask["runs"])
    own[y1:y2, x1:x2] = cells.reshape(mask["height"], mask["width"])
    return (own & wanted).sum() / (own | wanted).sum() if (own | wanted).any() else 1


def is_on_image(row, width, height):
    points = corners(*row[:5]) if len(row) == 7 else np.array(row[:4]).view(complex)
    return all(np.ptp(values.clip(0, side)) > 0
               for values, side in ((points.real, width), (points.imag, height)))


def differences(result, wanted):
    """Yields the error in pixels and the mask IoU of each prediction."""
    if "probs" in wanted:
        for found, best in zip(result["top"], np.argsort(wanted["probs"])[::-1]):
            assert found["id"] == best and abs(found["score"] / wanted["probs"][best] - 1) < 1e-3
            yield 0, 1
        return
    left = list(result["detections"])
    rows = wanted.get("obb") or wanted["boxes"]
    if len(rows) > 100:  # Only the best are compared, because Ultralytics cuts its own list.
        del left[sum(bool(is_on_image(row, **result["picture"])) for row in rows[:100]):]
    for i, row in enumerate(rows[:100]):
        if not is_on_image(row, **result["picture"]):
            continue
        found = min(left, key=lambda each: distance(each, row))
        left.remove(found)
        error, iou = distance(found, row), 1
        if "keypoints" in wanted:
            points = np.subtract(found["keypoints"], wanted["keypoints"][i])
            error = max(error, np.abs(points).max())
        if "masks" in wanted:
            iou = mask_iou(found["mask"], wanted["masks"][i], result["picture"]["height"])
        yield error, iou
    # Ultralytics drops detections whose mask is empty.
    assert all("mask" in found and len(found["mask"]["runs"]) == 1 for found in left), "extra boxes"


def summary(results, recorded):
    photos = [list(differences(*pair)) for pair in zip(results, recorded.values(), strict=True)]
    assert min(map(len, photos)) >= 5, "fewer than five predictions"
    errors, ious = zip(*sum(photos, []))
    text = f"{len(errors)}, {max(errors):.2f} px"
    text += f", IoU {min(ious):.3f}" if any("masks" in each for each in recorded.values()) else ""
    assert max(errors) <= 1 and min(ious) >= 0.95, text
    return text


def compare(hyps, name, recorded):
    model = name + ".onnx"
    alone = summary([hyps.json("run", model, "--input", photo) for photo in recorded], recorded)
    plan = hyps.json("plan", model, "--workers", "3", "--strategy", "stages")
    stages = [part for part in plan["partitions"] if part["kind"] == "vertical"]
    pins = [f"{part['layers'][0]}=w{i + 1}" for i, part in enumerate(stages)]
    hyps.call("deploy", model, "--pin", ",".join(pins))
    results = hyps.json("infer", "--model", name, *recorded)
    parts = hyps.json("get", "partitions")["partitions"]
    hyps.call("remove", name)
    assert len({part["worker"] for part in parts if part["model"] == name}) == 3, "idle workers"
    return f"{alone} | {summary(results, recorded)}"


def main():
    hyps = Program(*sys.argv[1:3])
    files = sorted(hyps.home.glob("*.json"))
    failed = not files
    with hyps.cluster():
        for file in files:
            try:
                print(f"| {file.stem} | {compare(hyps, file.stem, json.loads(file.read_text()))} |")
            except (AssertionError, KeyError, ValueError) as problem:
                print(f"| {file.stem} | FAILED: {problem!r:.300} |")
                failed = True
    sys.exit(failed)


if __name__ == "__main__":
    main()
