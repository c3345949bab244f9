#!/usr/bin/python3
"""Compares the JSON of `hyps infer` on standard input with a table of reference boxes."""

import csv
import json
import sys
from pathlib import Path

[result] = json.load(sys.stdin)
with open(sys.argv[1]) as table:
    rows = csv.DictReader(table, delimiter="\t")
    expected = [row for row in rows if row["photo"] == Path(result["image"]).name]
found = result["detections"]
assert expected and [box["label"] for box in found] == [row["label"] for row in expected], found
for box, row in zip(found, expected):
    corners = [float(row[key]) for key in ("x1", "y1", "x2", "y2")]
    assert abs(box["score"] - float(row["score"])) < 0.01, (box, row)
    assert all(abs(a - b) <= 1 for a, b in zip(box["box"], corners)), (box, row)
    print(f"package: {box['label']} {box['score']} at {box['box']}")
