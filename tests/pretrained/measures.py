"""Measures how well hyps's results agree with a library's answers."""
import sys
from collections import defaultdict
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

import numpy as np

from libraries import Answer
from photos import Photo

sys.path.append(str(Path(__file__).parents[1] / "bench"))
from accuracy import Box, Classes, map_of, overlap  # noqa: E402

TIE = 0.001  # Classes are tied if the library's probabilities differ by less than this.


class Figure(NamedTuple):
    name: str
    target: str
    value: str
    is_met: bool


def of_classes(results: list[Answer], answers: list[Answer]) -> list[Figure]:
    same, tied, difference = 0, 0, 0.0
    for result, answer in zip(results, answers, strict=True):
        right = np.array(answer["probabilities"])
        powers = np.exp(result["outputs"][0]["values"])
        found = powers / powers.sum()
        for one in result["top"]:
            found[one["id"]] = one["probability"]
        difference = max(difference, np.abs(found - right).max())
        best = result["top"][0]
        assert not best["label"].lower().startswith(("class ", "label_")), best
        same += right[best["id"]] == right.max()
        tied += 0 < right.max() - right[best["id"]] < TIE
    return [Figure(f"Same top class, of {len(answers)}", "all, apart from ties",
                   f"{same}, and {tied} tied" if tied else str(same), same + tied == len(answers)),
            Figure("Largest difference of a probability", "0.01", f"{difference:.4f}",
                   difference <= 0.01)]


def of_embeddings(results: list[Answer], answers: list[Answer]) -> list[Figure]:
    pairs = [(a["embedding"], b["embedding"]) for a, b in zip(results, answers, strict=True)]
    worst = min(np.dot(a, b) / np.linalg.norm(a) / np.linalg.norm(b) for a, b in pairs)
    return [Figure(f"Worst cosine, of {len(pairs)}", "0.9999", f"{worst:.6f}", worst >= 0.9999)]


def mean_precision(results: list[Answer], photos: list[Photo], ids: Sequence[int]) -> float:
    found: Classes = defaultdict(list)
    labels: Classes = defaultdict(list)
    for result, photo in zip(results, photos, strict=True):
        for number, corners in photo.objects:
            labels[ids[number]].append(Box(1, photo.path.name, corners))
        for one in result["detections"]:
            corners = np.clip(one["box"], 0, photo.size * 2).tolist()  # As hyps does.
            found[one["id"]].append(Box(one["score"], photo.path.name, corners))
    return map_of(found, labels)


def of_boxes(results: list[Answer], answers: list[Answer], photos: list[Photo], shape: str,
             ids: Sequence[int]) -> list[Figure]:
    """`ids` has the model's number for each class of the photos' labels."""
    found = [any(one["id"] == right["id"] and one["score"] >= 0.5
                 and overlap(one["box"], right["box"]) >= 0.5 for one in result["detections"])
             for result, answer in zip(results, answers, strict=True)
             for right in answer["detections"] if right["score"] >= 0.7]
    ours, theirs = (mean_precision(each, photos, ids) for each in (results, answers))
    return [Figure(f"Confident boxes found in {len(photos)} {shape} photos", "95 %",
                   f"{sum(found)} of {len(found)}", sum(found) >= 0.95 * len(found)),
            Figure(f"mAP50-95, {shape}", f"{theirs:.1f} ± 0.5", f"{ours:.1f}",
                   abs(ours - theirs) <= 0.5)]
