#!/usr/bin/python3
"""Measures traffic.onnx with `hyps run`, on held-out scenes and on frames decoded from clips.

  models/check_traffic.py [--hyps PROGRAM] [--scenes 500] [--seeds 1 2 3 4 5]

A detection is correct if it has an object's label and an IoU of at least 0.5 with its box. Every
other detection is false, including a second box on the same object.
"""
import argparse
import json
import subprocess
import tempfile
from dataclasses import dataclass
from pathlib import Path

import clip
import scenes

MODEL = Path(__file__).with_name("traffic.onnx")
HELD_OUT_SEED = 2
CLIP_SECONDS, CLIP_FPS, SAMPLED_FPS = 60, 10, 2
MIN_IN_FRAME = 1 / 3  # An object with less of its box in the frame does not have to be found.


@dataclass
class Tally:
    frames: int = 0
    objects: int = 0
    found: int = 0
    false: int = 0

    def add(self, hyps: str, image: Path, figures: list[scenes.Figure]) -> None:
        output = subprocess.check_output(
            [hyps, "run", str(MODEL), "--input", str(image), "--threads", "1", "-o", "json"])
        missed = list(figures)
        for detection in json.loads(output)["detections"]:
            overlaps = {figure: scenes.iou(figure.box, detection["box"])
                        for figure in missed if figure.label == detection["label"]}
            if overlaps and max(overlaps.values()) >= 0.5:
                missed.remove(max(overlaps, key=overlaps.__getitem__))
            else:
                self.false += 1
        required = [figure for figure in figures if figure.in_frame >= MIN_IN_FRAME]
        self.frames += 1
        self.objects += len(required)
        self.found += sum(figure not in missed for figure in required)

    def __str__(self) -> str:
        return (f"{self.frames} frames, {self.found} of {self.objects} objects found, "
                f"{self.false} false boxes")


def check_scenes(hyps: str, folder: Path, count: int) -> Tally:
    tally, path = Tally(), folder / "scene.jpg"
    for index in range(count):
        image, figures = scenes.scene(HELD_OUT_SEED, index)
        image.save(path, quality=90)
        tally.add(hyps, path, figures)
    return tally


def check_clip(hyps: str, folder: Path, seed: int) -> Tally:
    actors, step = clip.script(CLIP_SECONDS, seed), CLIP_FPS // SAMPLED_FPS
    clip.write_clip(folder / "clip.mp4", actors, CLIP_SECONDS, CLIP_FPS, seed)
    subprocess.run(["ffmpeg", "-v", "error", "-y", "-i", "clip.mp4",
                    "-vf", f"select=not(mod(n\\,{step}))", "-vsync", "vfr", "-q:v", "5",
                    "-start_number", "0", "%d.jpg"], cwd=folder, check=True)
    tally = Tally()
    for frame in range(CLIP_SECONDS * SAMPLED_FPS):
        tally.add(hyps, folder / f"{frame}.jpg", clip.figures_at(actors, frame / SAMPLED_FPS))
    return tally


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--hyps", default="hyps", metavar="PROGRAM")
    parser.add_argument("--scenes", type=int, default=500)
    parser.add_argument("--seeds", type=int, nargs="*", default=[1, 2, 3, 4, 5])
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as name:
        print(f"held-out scenes: {check_scenes(arguments.hyps, Path(name), arguments.scenes)}")
        for seed in arguments.seeds:
            print(f"clip with seed {seed}: {check_clip(arguments.hyps, Path(name), seed)}")


if __name__ == "__main__":
    main()
