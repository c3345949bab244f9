#!/usr/bin/env python3
"""The peer of bench_frame: OpenCV's work before and after a YOLO, on one thread.

Usage: opencv.py JPEG. The file "input" holds the network's output, 84 x 8400 floats.
"""
import sys
import time
from typing import Any

import cv2
import numpy as np

SIDE = 640


def preprocess(jpeg: Any) -> Any:
    image = cv2.imdecode(jpeg, cv2.IMREAD_COLOR)
    factor = SIDE / max(image.shape[:2])
    image = cv2.resize(image, None, fx=factor, fy=factor, interpolation=cv2.INTER_LINEAR)
    rows, columns = SIDE - image.shape[0], SIDE - image.shape[1]
    image = cv2.copyMakeBorder(image, rows // 2, rows - rows // 2, columns // 2,
                               columns - columns // 2, cv2.BORDER_CONSTANT, value=(114,) * 3)
    return cv2.dnn.blobFromImage(image, 1 / 255, swapRB=True)


def postprocess(output: Any) -> int:
    scores = output[4:].max(axis=0)
    found = output[:, scores > 0.25]
    boxes = np.vstack([found[:2] - found[2:4] / 2, found[2:4]]).T
    classes = found[4:].argmax(axis=0).astype(np.int32)
    return len(cv2.dnn.NMSBoxesBatched(boxes, scores[scores > 0.25], classes, 0.25, 0.45))


def main() -> None:
    cv2.setNumThreads(1)
    jpeg = np.fromfile(sys.argv[1], np.uint8)
    output = np.fromfile("input", np.float32).reshape(84, -1)
    with open("output", "w") as file:
        file.write(str(postprocess(output)))
    for _ in sys.stdin:
        for _ in range(2):  # The first run warms the caches, as in bench_frame.
            begin = time.perf_counter()
            preprocess(jpeg)
            postprocess(output)
        print((time.perf_counter() - begin) * 1000, flush=True)


if __name__ == "__main__":
    main()
