#!/usr/bin/env python3
"""Compares a cluster's results with each library's own pipeline, both with default options.

It prints a table in Markdown, and fails if a target for the agreement is missed.
"""
import argparse
import sys
import tempfile
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import NamedTuple

import libraries
import measures
from libraries import Answer
from local_cluster import Cluster, local_cluster
from measures import Figure
from photos import ASSETS, Photo, by_shape, coco
from PIL import Image

DETR = "facebook/detr-resnet-50"
# DETR numbers its classes as COCO's paper does, which has eleven more than the labels.
DETR_IDS = sorted(set(range(91)) - {0, 12, 26, 29, 30, 45, 66, 68, 69, 71, 83})
SMALL_WORKERS = 6
TIMED_SHAPES = 2  # Of each kind of photo.


class Model(NamedTuple):
    load: Callable[[str], libraries.Pipeline]
    small_memory: str  # A worker with this much cannot hold the model.
    ids: Sequence[int] = ()  # Only a detector has these.


MODELS = {"microsoft/resnet-50": Model(libraries.classifier, "48M"),
          "timm/resnet18.a1_in1k": Model(libraries.timm_classifier, "24M"),
          "timm/mobilenetv3_small_100.lamb_in1k": Model(libraries.timm_classifier, "8M"),
          "google/vit-base-patch16-224": Model(libraries.classifier, "128M"),
          "facebook/dinov2-small": Model(libraries.encoder, "32M"),
          DETR: Model(libraries.detector, "256M", DETR_IDS),
          "detectors/yolox_nano.onnx": Model(libraries.yolox, "12M", range(80))}


class Sample(NamedTuple):
    shape: str
    photos: list[Photo]
    answers: list[Answer]  # The library's.


def measure(cluster: Cluster, model: Model, sample: Sample) -> list[Figure]:
    results = cluster.infer("default", [photo.path for photo in sample.photos])
    if model.ids:
        return measures.of_boxes(results, sample.answers, sample.photos, sample.shape, model.ids)
    if "embedding" in sample.answers[0]:
        return measures.of_embeddings(results, sample.answers)
    return measures.of_classes(results, sample.answers)


def time_over_fixed_shape(cluster: Cluster, source: str, sample: Sample) -> float:
    """Divides the default deployment's time by that of networks with the library's own shapes.

    A strip precedes each photo, so the default deployment has to change its shape every time.
    """
    strip = cluster.home / "strip.png"
    Image.new("RGB", (400, 20)).save(strip)
    settings = cluster.home / "fixed.yaml"
    settings.write_text("resize: stretch\n")
    paths: dict[str, Path] = {}
    for photo, answer in zip(sample.photos, sample.answers):
        paths.setdefault("x".join(map(str, answer["shape"])), photo.path)

    def latency(name: str, path: Path) -> float:
        cluster.infer("default", [strip])
        return float(cluster.infer(name, [path])[0]["latency_ms"])

    total = {"default": 0.0, "fixed": 0.0}
    for shape, path in list(paths.items())[:TIMED_SHAPES]:
        cluster.deploy("fixed", source, "--preprocess", settings, "--input", shape)
        rounds = [{name: latency(name, path) for name in total} for _ in range(3)]
        for name in total:
            total[name] += min(times[name] for times in rounds)
        cluster.run("remove", "fixed")
    return total["default"] / total["fixed"]


def compare(name: str, samples: list[Sample], is_timed: bool) -> bool:
    """Prints the model's rows, and returns whether it meets its targets."""
    model = MODELS[name]
    source = str(ASSETS / name) if name.endswith(".onnx") else "hf:" + name
    forms, ratios = [], {}
    for workers, memory in (1, "4G"), (SMALL_WORKERS, model.small_memory):
        with local_cluster(workers, memory) as cluster:
            cluster.deploy("default", source)
            parts = cluster.count_parts("default")
            assert (parts > 1) == (workers > 1), f"{name} has {parts} parts with {memory}"
            forms.append([one for sample in samples for one in measure(cluster, model, sample)])
            if is_timed and workers == 1:
                ratios = {one.shape: time_over_fixed_shape(cluster, source, one) for one in samples}
    for whole, split in zip(*forms):
        values = (one.value if one.is_met else f"**{one.value}: missed**" for one in (whole, split))
        print("|", " | ".join([name, whole.name, whole.target, *values]), "|", flush=True)
    for shape, ratio in ratios.items():
        print(f"| {name} | Time over the library's shape, {shape} | 1.3 | {ratio:.2f} | |")
    return all(figure.is_met for figures in forms for figure in figures)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--model", action="append", choices=MODELS, help="compare only these")
    parser.add_argument("--photos", type=int, help="use this many, and half as many panoramas "
                        "[default: 128, or 24 of each shape for a detector]")
    parser.add_argument("--cache", type=Path, default=Path(__file__).parents[2] / "build/agreement",
                        help="the folder for the libraries' answers")
    parser.add_argument("--no-time", action="store_true", help="do not measure DETR's time")
    options = parser.parse_args()
    print("| Model | Measure | Target | Whole | Split |\n|---|---|---|---|---|", flush=True)
    is_met = True
    with tempfile.TemporaryDirectory() as folder:
        for name in options.model or MODELS:
            groups = (by_shape(options.photos or 24, Path(folder)) if MODELS[name].ids
                      else {"any": coco()[:options.photos]})
            samples = [Sample(shape, photos, libraries.answers(
                MODELS[name].load, name, [photo.path for photo in photos], options.cache))
                for shape, photos in groups.items()]
            is_met &= compare(name, samples, name == DETR and not options.no_time)
    return int(not is_met)


if __name__ == "__main__":
    sys.exit(main())
