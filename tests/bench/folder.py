#!/usr/bin/python3
"""Measures `hyps infer --save`, and prints a table (README.md, "Folders")."""
import contextlib
import json
import os
import subprocess
import sys
import time
from pathlib import Path
from statistics import mean

import accuracy
from pi_cluster import BIN, BROKER, ROOT, PiCluster
from split import CORES, calibrated, print_row, take

sys.path.append(str(ROOT / "tests/gateway"))
from installation import Installation, jpeg  # noqa: E402

ASSETS = Path(os.environ["HYPS_ASSETS"])
DETECTOR = [ASSETS / "detectors/yolox_nano.onnx", "--name", "net",
            "--labels", ASSETS / "detectors/coco.labels.txt"]
PHOTOS = sorted((ASSETS / "coco").glob("*.jpg"))


def link_photos(folder, photos, count):
    folder.mkdir()
    for i in range(count):
        (folder / f"IMG_{i:06}.jpg").symlink_to(photos[i % len(photos)])
    return folder


def size():
    with Installation().start() as site:
        (site.home / "one.jpg").write_bytes(jpeg())
        for count in 10_000, 100_000:
            folder = link_photos(site.home / str(count), [site.home / "one.jpg"], count)
            command = ["infer", folder, "--save", f"{count}.jsonl", "--durability", "none"]
            assert site.spawn("time", "time", "-f", "%M", BIN / "hyps", *command).wait() == 0
            print_row(f"The command's memory for {count:,} files",
                      f"{int(site.log('time').split()[-1]) / 1024:.0f} MB")
        (folder / "new.jpg").write_bytes(jpeg())
        begin = time.monotonic()
        site.hyps(*command)
        print_row("Time to resume and add one more file", f"{time.monotonic() - begin:.1f} s")
        with (site.home / f"{count}.jsonl").open() as file:
            assert sum(1 for _ in file) == count + 1


def rate():
    def per_second(results):
        take(results, 6, 1)
        times = take(results, 20, 1)
        return (len(times) - 1) / (times[-1] - times[0])

    def drain():
        while not cluster.results.empty():
            cluster.results.queue.clear()
            time.sleep(1)

    with contextlib.chdir(os.environ["HYPS_NETWORKS"]), PiCluster() as cluster:
        cluster.start(6, "160M", calibrated("pi5"), CORES)
        cluster.hyps("deploy", *DETECTOR, "--objective", "throughput")
        folder = link_photos(cluster.home / "photos", PHOTOS, 10_000)
        command = [BIN / "hyps", "--broker", f"{BROKER}:1883", "infer", folder,
                   "--save", cluster.home / "all.jsonl"]
        ours, theirs = [], []
        for _ in range(3):
            theirs.append(per_second(cluster.stream([one.read_bytes() for one in PHOTOS], 64)))
            time.sleep(1)
            drain()
            with subprocess.Popen(command, stdout=sys.stderr) as run:
                ours.append(per_second(iter(lambda: cluster.results.get(timeout=60)[0], None)))
                run.terminate()
            time.sleep(1)
            drain()
        print("The rounds gave", ours, "and", theirs, file=sys.stderr)
        print_row("Images/s on six devices, over a publisher that keeps them busy",
                  mean(ours) / mean(theirs))


def camera():
    with Installation().start(memory="160M") as site:
        site.hyps("deploy", *DETECTOR, "--keep", "newest")
        site.hyps("camera", "add", "door", ROOT / "models/traffic.mp4", "--model", "net",
                  "--fps", "5", "--motion", "off")
        run = site.spawn("infer", BIN / "hyps", "infer", "--model", "net", "--save", "all.jsonl",
                         link_photos(site.home / "photos", PHOTOS, 10_000))
        time.sleep(20)
        assert run.poll() is None
        print_row("Frames/s of a camera that asks for 5 during the run",
                  site.json("camera", "list")[0]["computed_fps"])


def coco_data_set():
    from PIL import Image
    sizes = {photo.name: Image.open(photo).size for photo in PHOTOS}
    names = DETECTOR[-1].read_text().splitlines()
    objects = []
    for number, boxes in accuracy.read_labels(ASSETS / "coco", PHOTOS).items():
        for box in boxes:
            x1, y1, x2, y2 = (part * side for part, side in zip(box.corners, sizes[box.photo] * 2))
            objects.append({"id": len(objects) + 1, "image_id": int(Path(box.photo).stem),
                            "category_id": number + 1, "bbox": [x1, y1, x2 - x1, y2 - y1],
                            "area": (x2 - x1) * (y2 - y1), "iscrowd": 0})
    return {"info": {}, "annotations": objects,
            "images": [{"id": int(photo.stem), "file_name": photo.name} for photo in PHOTOS],
            "categories": [{"id": number, "name": name} for number, name in enumerate(names, 1)]}


def coco():
    from pycocotools.coco import COCO
    from pycocotools.cocoeval import COCOeval
    with Installation().start(memory="160M") as site, contextlib.redirect_stdout(sys.stderr):
        (site.home / "net.yaml").write_text(accuracy.SETTINGS)
        (site.home / "set.json").write_text(json.dumps(coco_data_set()))
        site.hyps("deploy", *DETECTOR, "--preprocess", "net.yaml")
        site.hyps("infer", "--model", "net", ASSETS / "coco", "--save", "all.jsonl",
                  "--coco", "all.json", "--annotations", "set.json")
        labels = COCO(site.home / "set.json")
        evaluation = COCOeval(labels, labels.loadRes(str(site.home / "all.json")), "bbox")
        evaluation.evaluate()
        evaluation.accumulate()
        evaluation.summarize()
    print_row("YOLOX-nano's mAP from `--coco`, by pycocotools", f"{100 * evaluation.stats[0]:.1f}")


if __name__ == "__main__":
    print("| Figure | Measured |\n|---|---|")
    for part in size, rate, camera, coco:
        if part.__name__ in (sys.argv[1:] or [part.__name__]):
            part()
