#!/usr/bin/python3 -B
"""Mixed photos through a split ResNet-50 on slow workers, while the command, the first machine and
the folder each go away three times. Every photo must get one right row.

    archive.py [PHOTOS]     HYPS_ASSETS must name the test material
"""
import csv
import itertools
import os
import signal
import sys
import threading
import time
from pathlib import Path

from PIL import Image
from sites import BIN, Installation, eventually, start

FORMATS = ["jpg", "png", "webp", "jpg", "tif", "bmp", "gif", "jpg"]
WORKERS = ["w1", "w2", "w3"]
FIRST_MACHINE = ["broker", "hub", "manager", "w1"]
CPU_SHARE = 0.1


def make_originals(folder):
    """Real photos in several formats, one of 12 megapixels, and a damaged one."""
    folder.mkdir()
    photos = sorted(Path(os.environ["HYPS_ASSETS"], "coco").glob("*.jpg"))[:38]
    for photo, ending in zip(photos, itertools.cycle(FORMATS)):
        Image.open(photo).convert("RGB").save(folder / f"{photo.stem}.{ending}")
    Image.open(photos[0]).resize((4032, 3024)).save(folder / "phone.jpg", quality=95)
    (folder / "damaged.jpg").write_bytes(photos[0].read_bytes()[:300])
    return sorted(folder.iterdir())


def throttle(site, is_over):
    while not is_over.is_set():
        for number, share in (signal.SIGSTOP, 1 - CPU_SHARE), (signal.SIGCONT, CPU_SHARE):
            for name in WORKERS:
                site.processes[name].send_signal(number)
            time.sleep(0.1 * share)


def rows_of(file):
    with file.open(newline="") as text:
        return list(csv.DictReader(text))


def lose_command(site):
    site.restart("infer")


def lose_first_machine(site):
    for name in FIRST_MACHINE:
        site.kill(name)
    time.sleep(20)
    for name in FIRST_MACHINE:
        site.restart(name)


def lose_folder(site):
    (site.home / "photos").rename(site.home / "away")
    assert site.processes["infer"].wait(600) == 1, site.log("infer")
    (site.home / "away").rename(site.home / "photos")
    site.restart("infer")


def main(count):
    with Installation() as site:
        start(site, len(WORKERS), "128M", data_folder="store")
        site.hyps("deploy", "hf:microsoft/resnet-50", "--memory", "64M",
                  **{key: value for key, value in os.environ.items() if key != "HYPS_BROKER"})
        originals = make_originals(site.home / "originals")
        site.hyps("infer", "originals", "--save", "right.csv", code=1)
        right = {Path(row["image"]).name: row for row in rows_of(site.home / "right.csv")}
        expected = {}
        for number, original in zip(range(count), itertools.cycle(originals)):
            name = f"photos/{number // 100:02}/{number}{original.suffix}"
            (site.home / name).parent.mkdir(parents=True, exist_ok=True)
            (site.home / name).hardlink_to(original)
            expected[name] = right[original.name]

        is_over = threading.Event()
        site.callback(is_over.set)
        threading.Thread(target=throttle, args=(site, is_over)).start()
        [single] = site.json("infer", originals[0])
        print(f"One photo alone takes {single['latency_ms']:.0f} ms.", flush=True)

        (file := site.home / "all.csv").touch()
        began = time.monotonic()
        site.spawn("infer", BIN / "hyps", "infer", "photos", "--recursive", "--save", file)
        for number, lose in enumerate([lose_command, lose_first_machine, lose_folder] * 3, 1):
            eventually(lambda n=number: len(rows_of(file)) >= count * n / 11, 900)
            print(f"{lose.__name__} after {len(rows_of(file))} rows", flush=True)
            lose(site)
        assert site.processes["infer"].wait(1800) == 1, site.log("infer")

        rows = rows_of(file)
        assert sorted(row["image"] for row in rows) == sorted(expected), site.log("infer")
        for row in rows:
            original = expected[row["image"]]
            assert (row["state"], row["label"]) == (original["state"], original["label"]), row
            assert abs(float(row["score"] or 0) - float(original["score"] or 0)) < 1e-3, row
        failed = sum(row["state"] == "failed" for row in rows)
        print(f"{len(rows)} right rows, {failed} of them for damaged photos, after "
              f"{time.monotonic() - began:.0f} s.")


if __name__ == "__main__":
    main(int(sys.argv[1]) if sys.argv[1:] else 2000)
