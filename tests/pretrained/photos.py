"""The labelled photos on which trained.py compares hyps with the libraries."""
import csv
import os
from collections import defaultdict
from functools import cache
from pathlib import Path
from typing import NamedTuple

from PIL import Image, ImageOps

ASSETS = Path(os.environ["HYPS_ASSETS"]).resolve()
HALF = 640, 360  # A panorama of 32:9 is two photos of this size, side by side.


class Photo(NamedTuple):
    path: Path
    size: tuple[int, int]
    objects: list[tuple[int, list[float]]]  # Each has its class, and its corners in pixels.


@cache
def coco() -> list[Photo]:
    rows = defaultdict(list)
    with open(ASSETS / "coco/boxes.tsv") as file:
        for row in csv.DictReader(file, delimiter="\t"):
            rows[row["photo"]].append(row)
    photos = []
    for path in sorted(ASSETS.glob("coco/*.jpg")):
        with Image.open(path) as image:
            photo = Photo(path, image.size, [])
        for row in rows[path.name]:
            x, y, w, h = (float(row[key]) for key in ("centre_x", "centre_y", "width", "height"))
            corners = x - w / 2, y - h / 2, x + w / 2, y + h / 2
            pixels = [corner * side for corner, side in zip(corners, photo.size * 2)]
            photo.objects.append((int(row["class"]), pixels))
        photos.append(photo)
    return photos


def panorama(halves: list[Photo], path: Path) -> Photo:
    photo = Photo(path, (2 * HALF[0], HALF[1]), [])
    image = Image.new("RGB", photo.size)
    for left, half in zip((0, HALF[0]), halves):
        image.paste(ImageOps.fit(Image.open(half.path).convert("RGB"), HALF), (left, 0))
        scale = max(new / old for new, old in zip(HALF, half.size))
        for number, box in half.objects:
            x1, y1, x2, y2 = (min(max((corner - old / 2) * scale + new / 2, 0), new)
                              for corner, old, new in zip(box, half.size * 2, HALF * 2))
            if x1 < x2 and y1 < y2:
                photo.objects.append((number, [left + x1, y1, left + x2, y2]))
    image.save(path)
    return photo


def by_shape(count: int, folder: Path) -> dict[str, list[Photo]]:
    """Returns `count` landscape and portrait photos, and writes half as many panoramas."""
    return {"landscape": [photo for photo in coco() if photo.size[0] > photo.size[1]][:count],
            "portrait": [photo for photo in coco() if photo.size[0] < photo.size[1]][:count],
            "32:9": [panorama(coco()[first:first + 2], folder / f"panorama{first}.png")
                     for first in range(0, min(count, len(coco())), 2)]}
