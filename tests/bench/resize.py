#!/usr/bin/env python3
"""The peer of bench_resize: Pillow or OpenCV decodes, resizes and crops photos, on one thread.

Usage: resize.py FOLDER FILTER WIDTH HEIGHT SHORTER_SIDE. A shorter side of 0 stretches the photos.
"""
import sys
import time
import zlib
from pathlib import Path

import cv2
from PIL import Image

FOLDER, FILTER = sys.argv[1:3]
WIDTH, HEIGHT, SHORTER_SIDE = map(int, sys.argv[3:])


def geometry(size):
    """Returns the resized size and the crop."""
    width, height = WIDTH, HEIGHT
    if SHORTER_SIDE:
        width, height = (n * SHORTER_SIDE // min(size) for n in size)
    left, top = (width - WIDTH) // 2, (height - HEIGHT) // 2
    return (width, height), (left, top, left + WIDTH, top + HEIGHT)


def with_pillow(path):
    image = Image.open(path)
    if image.mode != "RGB":
        image = image.convert("RGB")
    size, crop = geometry(image.size)
    image = image.resize(size, getattr(Image, FILTER.upper()))
    return image.crop(crop) if SHORTER_SIDE else image


def with_opencv(path):
    image = cv2.imread(str(path), cv2.IMREAD_COLOR | cv2.IMREAD_IGNORE_ORIENTATION)
    size, (left, top, right, bottom) = geometry(image.shape[1::-1])
    return cv2.resize(image, size)[top:bottom, left:right, ::-1]  # A view, which copies nothing.


def main():
    cv2.setNumThreads(1)
    prepare = with_opencv if FILTER == "opencv" else with_pillow
    paths = sorted(Path(FOLDER).glob("*.jpg"))
    Path("output").write_text(str(sum(zlib.crc32(prepare(path).tobytes()) for path in paths)))
    for _ in sys.stdin:
        begin = time.process_time()
        for path in paths:
            prepare(path)
        print((time.process_time() - begin) * 1000 / len(paths), flush=True)


if __name__ == "__main__":
    main()
