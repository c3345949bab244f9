#!/usr/bin/env python3
"""Asks a cluster what pictures show: example.py MODEL PICTURE…"""

import sys

import hyps


def main() -> None:
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    model, pictures = sys.argv[1], sys.argv[2:]
    with hyps.Cluster() as cluster:
        workers = cluster.query("workers")["workers"]
        print("workers:", ", ".join(worker["id"] for worker in workers if worker["online"]))
        for picture in pictures:
            answer = cluster.infer(picture, model)
            for found in answer.get("detections") or answer.get("top", [])[:1]:
                what = found.get("label") or found["id"]
                score = found.get("probability", found["score"])
                print(f"{picture}: {what} {score:.2f}, {answer['latency_ms']} ms")
            if answer.get("possibly_cut"):
                print(f"{picture}: there may be more objects")


if __name__ == "__main__":
    try:
        main()
    except (hyps.HypsError, OSError) as error:
        sys.exit(f"example.py: {error}")
