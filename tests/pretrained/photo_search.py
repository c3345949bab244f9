#!/usr/bin/env python3
"""Compares the trained SigLIP's classes and searches with Transformers', and times large searches.

It prints a table in Markdown, and fails if a target for the agreement is missed.
"""
import argparse
import itertools
import json
import os
import signal
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import libraries
import numpy as np
import transformers
from local_cluster import HYPS, PATIENCE, Cluster, local_cluster
from measures import Figure, of_embeddings
from photos import ASSETS, coco

NAME = "google/siglip-base-patch16-224"
QUERIES = """a dog on a beach|people playing tennis|a kitchen|a bear|a red bus|skiing in the snow
|a cat on a bed|pizza|a street at night|a baseball game|an airplane in the sky|a bathroom|elephants
|a man with a tie|Fruit, in a BOWL!|a living room with a television|a train|a surfer's wave
|zwei Kühe auf der Wiese|a 1950s café""".replace("\n", "").split("|")


def embed_texts(model: Any, texts: list[str]) -> np.ndarray:
    tokens = transformers.AutoTokenizer.from_pretrained(NAME)(
        texts, padding="max_length", return_tensors="pt").input_ids
    rows = model.text_model(tokens).pooler_output.numpy()
    return np.asarray(rows / np.linalg.norm(rows, axis=1, keepdims=True))


def write_rows(file: Path, row: dict[str, Any], embeddings: Any) -> Path:
    with file.open("w") as out:
        for number, embedding in enumerate(embeddings):
            new = {"key": f"0-{number:016x}", "image": str(number), "embedding": embedding}
            print(json.dumps(row | new, separators=(",", ":")), file=out)
    return file


def index_through_a_kill(cluster: Cluster, index: Path) -> list[Any]:
    cluster.deploy("siglip", "hf:" + NAME)
    nodes = dict(line.split() for line in (cluster.home / ".hyps/nodes").read_text().splitlines())
    with ThreadPoolExecutor() as pool:
        run = pool.submit(cluster.run, "infer", "--model", "siglip", "--save", index, *PATIENCE,
                          *(photo.path for photo in coco()))
        while not run.done() and not (index.exists() and index.read_text().count("\n") > 90):
            time.sleep(0.1)
        os.kill(int(nodes["w2"]), signal.SIGKILL)
        run.result()
    return sorted(map(json.loads, index.read_text().splitlines()), key=lambda row: row["image"])


def compare_searches(cluster: Cluster, index: Path, row: Any, images: np.ndarray,
                     texts: np.ndarray) -> list[Figure]:
    """A search among the library's own vectors of the queries gives the cosine of two texts."""
    def search(file: Path, query: str) -> Any:
        return json.loads(cluster.run("search", file, query, "-o", "json"))

    own = write_rows(cluster.home / "texts.jsonl", row, texts.tolist())
    worst = min(search(own, query)[0]["score"] for query in QUERIES)
    found = [[one["image"] for one in search(index, query)] for query in QUERIES]
    right = [[str(coco()[i].path) for i in np.argsort(-images @ text)[:10]] for text in texts]
    same = sum(set(a) == set(b) for a, b in zip(found, right))
    ordered = sum(a == b for a, b in zip(found, right))
    return [Figure(f"Worst cosine, of {len(texts)} texts", "0.9999", f"{worst}", worst >= 0.9999),
            Figure(f"Queries with the same ten best photos, of {len(texts)}", "all",
                   f"{same}, and {ordered} in the same order", same == len(texts))]


def time_search(cluster: Cluster, rows: list[Any], count: int, limit: int) -> list[Figure]:
    file = cluster.home / "large.jsonl"
    lines = [json.dumps(row | {"key": "KEY"}, separators=(",", ":")) for row in rows]
    with file.open("w") as out:
        for number, line in zip(range(count), itertools.cycle(lines)):
            print(line.replace("KEY", f"0-{number:016x}", 1), file=out)
    figures = []
    for kind, query in (("words", [QUERIES[0]]),
                        ("a new photo", ["--like", str(ASSETS / "photos/darknet_dog.jpg")])):
        seconds, kilobytes = subprocess.run(
            ["time", "-f", "%e %M", HYPS, "search", file, *query], env=cluster.environment,
            check=True, capture_output=True, text=True).stderr.split()[-2:]
        figures.append(Figure(f"A search in {count:,} photos by {kind}", f"{limit} s, 300 MB",
                              f"{seconds} s, {int(kilobytes) >> 10} MB", True))
    return figures


def compare_classes(model: Any, images: np.ndarray) -> Figure:
    names = (ASSETS / "detectors/coco.labels.txt").read_text().splitlines()
    right = (images @ embed_texts(model, [f"This is a photo of {n}." for n in names]).T).argmax(1)
    with local_cluster(1, "2G") as cluster:
        cluster.deploy("classes", "hf:" + NAME, "--classes", ",".join(names))
        results = cluster.infer("classes", [photo.path for photo in coco()])
    same = sum(one["top"][0]["label"] == names[i] for one, i in zip(results, right, strict=True))
    return Figure(f"Same top class among COCO's {len(names)}, of {len(right)}", "all", str(same),
                  same == len(right))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--cache", type=Path, default=Path(__file__).parents[2] / "build/agreement",
                        help="the folder for the library's answers")
    answers = libraries.answers(libraries.image_half, NAME, [photo.path for photo in coco()],
                                parser.parse_args().cache)
    images = np.array([answer["embedding"] for answer in answers])
    images /= np.linalg.norm(images, axis=1, keepdims=True)
    model = transformers.AutoModel.from_pretrained(NAME).eval().requires_grad_(False)
    figures = [compare_classes(model, images)]
    with local_cluster(4, "128M") as cluster:
        index = cluster.home / "index.jsonl"
        rows = index_through_a_kill(cluster, index)
        figures.append(Figure("Rows from four workers of 128 MB, of which one is killed",
                              str(len(images)), str(len(rows)), len(rows) == len(images)))
        figures += of_embeddings(rows, answers)
        figures += compare_searches(cluster, index, rows[0], images, embed_texts(model, QUERIES))
        for count, limit in (10_000, 3), (100_000, 10):
            figures += time_search(cluster, rows, count, limit)
    print("| Measure | Target | Seen |\n|---|---|---|")
    for one in figures:
        print(f"| {one.name} | {one.target} | {one.value}{'' if one.is_met else ': missed'} |")
    return int(not all(one.is_met for one in figures))


if __name__ == "__main__":
    sys.exit(main())
