"""Counts crossings with supervision's ByteTrack and with Norfair, for bench_cameras.

    trackers.py DETECTIONS.json

It prints [{"tracker", "events": [the events of each clip]}], with one entry for each setting.
"""
import json
import sys
from collections.abc import Callable, Iterator
from functools import partial
from itertools import product
from pathlib import Path
from typing import Any

import norfair
import numpy as np
import supervision

KINDS = {"person": 0, "car": 1, "truck": 1, "bus": 1, "motorcycle": 1}
LABELS = ["person", "car"]

Json = dict[str, Any]
Tracks = list[tuple[int, int, Any]]  # The number, the kind and the box.
Tracker = Callable[[list[Json]], Tracks]


def byte_track(fps: float, matching: float, activation: float) -> Tracker:
    tracker = supervision.ByteTrack(frame_rate=fps, minimum_matching_threshold=matching,
                                    track_activation_threshold=activation, lost_track_buffer=60)

    def update(found: list[Json]) -> Tracks:
        tracked = tracker.update_with_detections(supervision.Detections(
            xyxy=np.array([one["box"] for one in found]).reshape(-1, 4),
            confidence=np.array([one["score"] for one in found]),
            class_id=np.array([KINDS[one["label"]] for one in found], dtype=int)))
        return list(zip(tracked.tracker_id, tracked.class_id, tracked.xyxy, strict=True))
    return update


def relative_distance(detection: Any, track: Any) -> float:
    """The foot's shift in sizes of the box, and the change of size. Frigate uses such a measure."""
    boxes = detection.points, track.estimate
    new_size, size = (np.maximum(box[1] - box[0], 1) for box in boxes)
    new_foot, foot = (np.array([box[:, 0].mean(), box[1, 1]]) for box in boxes)
    growth = np.maximum(new_size / size, size / new_size) - 1
    return float(np.linalg.norm([*((new_foot - foot) / size), *growth]))


def norfair_track(fps: float, threshold: float, delay: int, noise: float) -> Tracker:
    tracker = norfair.Tracker(
        relative_distance, threshold, hit_counter_max=round(2 * fps), initialization_delay=delay,
        filter_factory=norfair.filter.OptimizedKalmanFilterFactory(R=noise))

    def update(found: list[Json]) -> Tracks:
        detections = [norfair.Detection(np.reshape(one["box"], (2, 2)), label=KINDS[one["label"]])
                      for one in found]
        return [(one.id, one.label, one.last_detection.points.flatten())
                for one in tracker.update(detections)]
    return update


def crossings(clip: Json, update: Tracker) -> Iterator[Json]:
    """The lines are horizontal or vertical. Like hyps, this ignores jitter near them."""
    x1, y1, x2, y2 = clip["line"]
    sides: dict[int, bool] = {}
    for frame in clip["frames"]:
        width, height = frame["picture"]["width"], frame["picture"]["height"]
        for track, kind, box in update([one for one in frame["detections"]
                                        if one["label"] in KINDS]):
            x, y = (box[0] + box[2]) / 2, box[3]
            offset = x - x1 * width if x1 == x2 else y - y1 * height
            if abs(offset) < 0.05 * (box[3] - box[1]):
                continue
            side = bool(offset > 0)
            is_between = y1 <= y / height <= y2 if x1 == x2 else x1 <= x / width <= x2
            if sides.get(track, side) != side and is_between:
                yield {"event": "cross", "label": LABELS[kind], "time_s": frame["time_s"],
                       "direction": (["left", "right"] if x1 == x2 else ["up", "down"])[side]}
            sides[track] = side


def main() -> None:
    order = json.loads(Path(sys.argv[1]).read_text())
    trials = [("ByteTrack", partial(byte_track, order["fps"], *settings))
              for settings in product((0.8, 0.95, 0.99), (0.1, 0.25))]
    trials += [("Norfair", partial(norfair_track, order["fps"], *settings))
               for settings in product((1.5, 2.5, 4), (0, 1), (0.1, 4))]
    print(json.dumps([{"tracker": name,
                       "events": [list(crossings(clip, start())) for clip in order["clips"]]}
                      for name, start in trials]))


if __name__ == "__main__":
    main()
