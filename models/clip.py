#!/usr/bin/python3
"""Writes a looping clip of a street with people and cars, and its known events.

  models/clip.py OUT.mp4 [--seconds 30] [--seed 1] [--fps 10]

The events go to OUT.events.json. The script needs PIL and ffmpeg. To write a clip with other
objects, import this module and pass a list of actors to write_clip().
"""
# PIL has type stubs on some machines only, so an inline ignore would be unused on those.
# mypy: disable-error-code="import"
import argparse
import contextlib
import json
import math
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from random import Random
from typing import Sequence

from PIL import Image

import scenes
from scenes import HEIGHT, WIDTH

LINE_X = 0.5  # The vertical line whose crossings the events record.
# The lower edge and the height of an object on each lane, as fractions of the frame's height.
LANES = {
    ("person", "right"): (0.965, 0.31),
    ("person", "left"): (0.555, 0.28),
    ("car", "right"): (0.865, 0.2),
    ("car", "left"): (0.71, 0.18),
}
# The range of seconds that an object takes to pass. At 2 frames/s, a person then moves by less
# than half their height per frame, and a car by less than its width.
PASSING_SECONDS = {"person": (7.0, 8.0), "car": (4.0, 5.5)}


@dataclass(frozen=True)
class Actor:
    """An object that exists from start_s until end_s and moves at a constant speed.

    It moves from from_x to to_x, or stands still if they are equal. x and y locate the middle of
    its box's lower edge. Positions and the height are fractions of the frame.
    """

    label: str
    start_s: float
    end_s: float
    from_x: float
    to_x: float
    y: float
    height: float
    look: int = 0  # The seed of its colours and shape.

    def __post_init__(self) -> None:
        if self.label not in scenes.LABELS:
            raise ValueError(f"unknown label {self.label!r}; use one of {scenes.LABELS}")
        if self.end_s <= self.start_s or self.height <= 0:
            raise ValueError(f"an actor needs a positive duration and height: {self}")

    def figure(self, time_s: float) -> scenes.Figure:
        progress = (time_s - self.start_s) / (self.end_s - self.start_s)
        moved = (self.to_x - self.from_x) * progress * WIDTH
        height = self.height * HEIGHT
        return scenes.Figure(self.label, self.from_x * WIDTH + moved, self.y * HEIGHT, height,
                             self.look, self.to_x < self.from_x, 0.6 + 7 * abs(moved) / height)

    def time_at(self, x: float) -> float:
        """Returns when a moving actor reaches x, which may lie beyond its path."""
        progress = (x - self.from_x) / (self.to_x - self.from_x)
        return self.start_s + progress * (self.end_s - self.start_s)


def _half_width(label: str, height: float) -> float:
    return height * HEIGHT * scenes.ASPECT[label] / WIDTH / 2


def passing(label: str, direction: str, start_s: float, seconds: float, look: int = 0) -> Actor:
    """Returns an actor that passes through the whole frame, moving `left` or `right`."""
    if (label, direction) not in LANES:
        raise ValueError(f"there is no lane for a {label!r} that moves {direction!r}")
    y, height = LANES[label, direction]
    margin = _half_width(label, height)
    from_x, to_x = (-margin, 1 + margin) if direction == "right" else (1 + margin, -margin)
    return Actor(label, start_s, start_s + seconds, from_x, to_x, y, height, look)


def parked_car(seconds: float, x: float = 0.8, look: int = 0) -> Actor:
    return Actor("car", 0, seconds, x, x, 0.47, 0.16, look)


def script(seconds: float, seed: int) -> list[Actor]:
    """Returns a parked car and groups of up to three passing objects, with pauses between them.

    Only the parked car is visible in the first and the last second.
    """
    rng = Random(f"script {seed}")
    actors = [parked_car(seconds, rng.choice((0.2, 0.8)), rng.getrandbits(32))]
    lanes: list[tuple[str, str]] = []
    now = 1.0
    while True:
        if not lanes:  # Every lane is used once before any is used again.
            lanes = rng.sample(list(LANES), len(LANES))
        size = rng.randint(1, 3)
        group, lanes = lanes[:size], lanes[size:]
        added = []
        for label, direction in group:
            duration = round(rng.uniform(*PASSING_SECONDS[label]), 1)
            if now + duration <= seconds - 1:
                added.append(passing(label, direction, now, duration, rng.getrandbits(32)))
                now = round(now + rng.uniform(0.6, 1.6), 1)
        if added:
            actors += added
            now = round(max(actor.end_s for actor in added) + rng.uniform(2, 3), 1)
        elif now + PASSING_SECONDS["car"][1] > seconds - 1:
            return actors


def figures_at(actors: Sequence[Actor], time_s: float) -> list[scenes.Figure]:
    """Returns the figures that are at least partly in the frame. Their boxes are in pixels."""
    figures = [actor.figure(time_s) for actor in actors if actor.start_s <= time_s < actor.end_s]
    return [figure for figure in figures if figure.in_frame > 0]


def draw_frame(actors: Sequence[Actor], time_s: float, seed: int = 1) -> Image.Image:
    """Returns the 640x360 frame at a time. The seed selects the street."""
    return scenes.draw_figures(scenes.street(seed), figures_at(actors, time_s))


def known_events(actors: Sequence[Actor], seconds: float) -> list[dict[str, object]]:
    """Lists when each object enters the frame, crosses the line and leaves, in order of entry."""
    objects: list[dict[str, object]] = []
    visible = [(_visible_span(actor, seconds), actor) for actor in actors]
    for (enter_s, leave_s), actor in sorted(visible, key=lambda pair: pair[0][0]):
        if enter_s >= leave_s:
            continue
        cross = None
        if actor.from_x != actor.to_x and enter_s < actor.time_at(LINE_X) < leave_s:
            cross = {"time_s": round(actor.time_at(LINE_X), 3),
                     "direction": "right" if actor.to_x > actor.from_x else "left"}
        objects.append({"label": actor.label, "enter_s": round(enter_s, 3),
                        "leave_s": round(leave_s, 3) if leave_s < seconds else None,
                        "cross": cross})
    return objects


def _visible_span(actor: Actor, seconds: float) -> tuple[float, float]:
    """Returns the times between which any part of the box is in the frame; they may be empty."""
    start, end = max(0.0, actor.start_s), min(seconds, actor.end_s)
    if actor.from_x == actor.to_x:
        return start, end if actor.figure(start).in_frame > 0 else start
    margin = _half_width(actor.label, actor.height)
    first, last = sorted((actor.time_at(-margin), actor.time_at(1 + margin)))
    return max(start, first), min(end, last)


def write_clip(path: Path, actors: Sequence[Actor], seconds: float, fps: int = 10,
               seed: int = 1) -> Path:
    """Writes H.264 with a key frame every second, and the events. Returns the events' path."""
    if not math.isfinite(seconds) or fps < 1 or seconds * fps < 1:
        raise ValueError(f"{seconds:g} seconds at {fps} frames/s is not a valid length")
    command = ["ffmpeg", "-v", "error", "-y", "-f", "rawvideo", "-pix_fmt", "rgb24",
               "-s", f"{WIDTH}x{HEIGHT}", "-r", str(fps), "-i", "-",
               "-c:v", "libx264", "-preset", "veryfast", "-crf", "28", "-threads", "1",
               "-g", str(fps), "-sc_threshold", "0", "-bf", "0", "-pix_fmt", "yuv420p",
               "-movflags", "+faststart", str(path.absolute())]
    # If ffmpeg exits early, its own message and status explain more than the broken pipe.
    with contextlib.suppress(BrokenPipeError), \
            subprocess.Popen(command, stdin=subprocess.PIPE) as ffmpeg:
        assert ffmpeg.stdin is not None
        for frame in range(round(seconds * fps)):
            ffmpeg.stdin.write(draw_frame(actors, frame / fps, seed).tobytes())
    if ffmpeg.wait() != 0:
        raise OSError(f"ffmpeg could not write {path}")
    events = {"seconds": seconds, "fps": fps, "seed": seed, "width": WIDTH, "height": HEIGHT,
              "line_x": LINE_X, "objects": known_events(actors, seconds)}
    events_path = path.with_suffix(".events.json")
    events_path.write_text(json.dumps(events, indent=2) + "\n")
    return events_path


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("clip", type=Path, metavar="OUT.mp4")
    parser.add_argument("--seconds", type=int, default=30, help="length (default: 30)")
    parser.add_argument("--seed", type=int, default=1, help="street and traffic (default: 1)")
    parser.add_argument("--fps", type=int, default=10, help="frame rate (default: 10)")
    arguments = parser.parse_args()
    if arguments.seconds < 1 or arguments.fps < 1:
        parser.error("--seconds and --fps must be at least 1")
    actors = script(arguments.seconds, arguments.seed)
    try:
        events = write_clip(arguments.clip, actors, arguments.seconds, arguments.fps,
                            arguments.seed)
    except OSError as error:
        sys.exit(f"clip.py: {error}")
    print(f"Wrote {arguments.clip} and {events}.")


if __name__ == "__main__":
    main()
