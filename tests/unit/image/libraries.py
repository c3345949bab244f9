#!/usr/bin/env python3
"""Prints the table of libraries_test.cpp: the CRC-32 of what Pillow and OpenCV make of noise.

It needs NumPy, Pillow and OpenCV, so the tests do not run it.
"""
import zlib
from typing import Any

import cv2
import numpy as np
from PIL import Image

# The width and height of the image and of the result, and the channels.
RESIZES = [(640, 427, 336, 224, 3), (64, 48, 107, 80, 3), (333, 222, 28, 28, 1),
           (7, 5, 33, 21, 1), (96, 64, 48, 32, 3), (96, 54, 32, 18, 3), (40, 31, 40, 77, 3),
           (90, 42, 36, 42, 3), (1, 1, 3, 2, 3), (4032, 9, 341, 1, 3), (31, 23, 31, 23, 3)]
# The width and height of the image, and the side of the input.
LETTERBOXES = [(128, 85, 64), (87, 128, 64), (49, 30, 64), (160, 90, 64)]


def noise(width: int, height: int) -> Any:
    """Returns testing::noise() with the seed 7."""
    z = np.arange(1, width * height * 3 + 1, dtype=np.uint64) * np.uint64(0x9e3779b97f4a7c15) + 7
    z = (z ^ z >> 30) * np.uint64(0xbf58476d1ce4e5b9)
    z = (z ^ z >> 27) * np.uint64(0x94d049bb133111eb)
    return (z >> 56).astype(np.uint8).reshape(height, width, 3)


def letterbox(image: Any, side: int, is_yolox: bool) -> Any:
    factor = side / max(image.shape[:2])
    height, width = (int(n * factor) if is_yolox else round(n * factor) for n in image.shape[:2])
    top, left = (0 if is_yolox else (side - n) // 2 for n in (height, width))
    result = np.full((side, side, 3), 114, np.uint8)
    result[top:top + height, left:left + width] = cv2.resize(image, (width, height))
    return result


def print_row(sizes: tuple[int, ...], results: list[Any]) -> None:
    checksums = ", ".join(f"0x{zlib.crc32(result.tobytes()):08x}" for result in results)
    print(f"{{{', '.join(map(str, sizes))}, {{{checksums}}}}},")


def main() -> None:
    print(f"// Pillow {Image.__version__} and OpenCV {cv2.__version__}")
    for case in RESIZES:
        image = Image.fromarray(noise(*case[:2])).convert("L" if case[4] == 1 else "RGB")
        print_row(case, [*(image.resize(case[2:4], number) for number in range(6)),
                         cv2.resize(np.asarray(image), case[2:4])])
    for width, height, side in LETTERBOXES:
        print_row((width, height, side),
                  [letterbox(noise(width, height), side, is_yolox) for is_yolox in (False, True)])


if __name__ == "__main__":
    main()
