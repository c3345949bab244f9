#!/usr/bin/env python3
"""Accelerators with the trained YOLOX-nano: real servers, and the figures of the manual.

Usage: accelerators.py [servers] [speed] [secured] [faults] [int8], with HYPS_ASSETS. See README.md.
"""
import json
import os
import shutil
import signal
import statistics
import subprocess
import sys
import time
from pathlib import Path

import numpy as np
import onnx
from onnx import helper, numpy_helper

from installation import BIN, Installation, eventually, free_port
from secured import SecuredInstallation
from sources import start_rtsp

ASSETS = Path(os.environ["HYPS_ASSETS"]).resolve()
NANO, SERVER = ASSETS / "detectors/yolox_nano.onnx", Path(__file__).with_name("onnx_server.py")
PHOTOS, CLIP = sorted((ASSETS / "coco").glob("*.jpg")), ASSETS / "video/street.mp4"
ROUNDS = 3
SETTINGS = "detector: yolov8\nresize: letterbox\nchannels: bgr\nscale: 1\nmean: 0\ndeviation: 1\n"


def save_generic_yolo(path):
    """Frigate's server cannot decode YOLOX, so the graph gets the output of a YOLOv8."""
    model = onnx.load(NANO)
    graph, node = model.graph, helper.make_node
    cells = np.float32([[x, y, stride] for stride in (8, 16, 32)
                        for y in range(416 // stride) for x in range(416 // stride)])
    graph.initializer.extend([numpy_helper.from_array(cells[:, :2].copy(), "cell"),
                              numpy_helper.from_array(cells[:, 2:].copy(), "stride")])
    graph.node.extend([
        node("Split", [graph.output[0].name], ["xy", "wh", "obj", "cls"], axis=2,
             split=[2, 2, 1, 80]),
        node("Add", ["xy", "cell"], ["at"]), node("Mul", ["at", "stride"], ["centre"]),
        node("Exp", ["wh"], ["cells"]), node("Mul", ["cells", "stride"], ["size"]),
        node("Mul", ["obj", "cls"], ["scores"]),
        node("Concat", ["centre", "size", "scores"], ["rows"], axis=2),
        node("Transpose", ["rows"], ["output0"], perm=[0, 2, 1])])
    graph.output[0].CopyFrom(helper.make_tensor_value_info("output0", 1, [1, 84, len(cells)]))
    onnx.save(model, path)


class Site(Installation):
    def begin(self):
        self.start(memory="256M")
        save_generic_yolo(self.home / "nano.onnx")
        (self.home / "nano.yaml").write_text(SETTINGS)
        self.hyps("deploy", "nano.onnx", "--labels", ASSETS / "detectors/coco.labels.txt",
                  "--durability", "none")
        subprocess.run(["ffmpeg", "-v", "error", "-i", CLIP, "-vf", "fps=5,scale=640:360", "-t",
                        "4", "-bf", "0", "-g", "10", "clip.mp4", "-vf", "scale=640:360",
                        "-frames:v", "1", "known.jpg"], cwd=self.home, check=True)
        return self

    def add(self, name, scheme, *command, known="known.jpg", model="nano"):
        port = free_port()
        self.spawn(name, sys.executable, *(str(word).format(port=port) for word in command))
        eventually(lambda: subprocess.run(["bash", "-c", f": </dev/tcp/127.0.0.1/{port}"],
                                          capture_output=True).returncode == 0)
        print(self.hyps("accelerator", "add", name, f"{scheme}://127.0.0.1:{port}", "--model",
                        model, "--known", known), end="")

    def add_simulated(self, name, ms):
        self.add(name, "zmq", SERVER, "recorded", "nano.onnx", "{port}", ms)

    def infer(self, photos):
        return self.json("infer", "--model", "nano", *photos)

    def add_cameras(self, numbers):
        if "rtsp" not in self.processes:
            subprocess.run(["ffmpeg", "-v", "error", "-stream_loop", "100", "-i", "clip.mp4", "-c",
                            "copy", "-an", "long.mkv"], cwd=self.home, check=True)
            self.url = start_rtsp(self, "long.mkv")
            self.arrivals = []
            self.subscribe("hyps/camera/+/result").client.on_message = (
                lambda _client, _data, message: self.arrivals.append((time.time(), message)))
        for number in numbers:
            self.hyps("camera", "add", f"c{number}", self.url, "--model", "nano", "--fps", "5",
                      "--motion", "off")

    def watch(self, seconds):
        """Returns the results of that period, each with its time of arrival."""
        self.arrivals.clear()
        time.sleep(seconds)
        return [json.loads(message.payload) | {"at": at} for at, message in list(self.arrivals)]

    def cpu_ms(self, name):
        fields = Path(f"/proc/{self.processes[name].pid}/stat").read_text().split()
        return (int(fields[13]) + int(fields[14])) * 1000 / os.sysconf("SC_CLK_TCK")

    def state(self):
        return self.json("accelerator", "list")[0]


class SecuredSite(Site, SecuredInstallation):
    def begin(self):
        for name in "fast", "slow1", "slow2":
            self.issue(name, "worker")
        return super().begin()


def iou(a, b):
    def area(box):
        return max(box[2] - box[0], 0) * max(box[3] - box[1], 0)
    shared = area([*map(max, a[:2], b[:2]), *map(min, a[2:], b[2:])])
    return shared / (area(a) + area(b) - shared)


def overlaps(pairs):
    """The best IoU within its class, for each box with a score of at least 0.6."""
    return [max((iou(box["box"], other["box"]) for other in theirs["detections"]
                 if other["id"] == box["id"]), default=0)
            for ours, theirs in pairs for box in ours["detections"]
            if box["score"] >= 0.6]


def servers(site):
    site.hyps("deploy", NANO, "--name", "published")
    (site.home / "published.onnx").symlink_to(NANO)
    site.add("plain", "http", SERVER, "kserve", "published.onnx", "{port}", model="published",
             known=PHOTOS[0])
    site.hyps("accelerator", "remove", "plain")
    site.kill("plain")
    site.service("worker", "host", zone="safe", memory="1M", threads=1)
    expected = site.infer(PHOTOS[:40])
    commands = {"kserve": ("http", SERVER, "kserve", "nano.onnx", "{port}")}
    if folder := os.environ.get("APPLE_SILICON_DETECTOR"):
        shutil.copytree(f"{folder}/detector", site.home / "detector")
        (site.home / "models").mkdir()
        shutil.copy(site.home / "nano.onnx", site.home / "models")
        commands["frigate"] = ("zmq", site.home / "detector/zmq_onnx_client.py", "--endpoint",
                               "tcp://127.0.0.1:{port}", "--providers", "CPUExecutionProvider")
    for name, command in commands.items():
        site.add(name, *command, known=PHOTOS[0])
        # These servers are slower than the workers, which would therefore get the images.
        for process in "manager", "w1", "w2":
            site.kill(process)
        found = [site.infer([photo])[0] for photo in PHOTOS[:40]]
        for process in "w1", "w2", "manager":
            site.restart(process)
        pairs = [pair for pair in zip(expected, found) if "accelerators" in pair[1]]
        used, matches = len(pairs), overlaps(pairs)
        same = sum(match > 0.9 for match in matches)
        print(f"{name}: computed {used} of 40 photos; {same} of {len(matches)} boxes match")
        # Frigate's server suppresses neighbouring boxes, whatever their classes.
        assert used >= 20 and same >= (0.8 if name == "frigate" else 1) * len(matches)
        outputs = site.subscribe("hyps/nano/output")
        with subprocess.Popen([BIN / "hyps", "infer", "--model", "nano", *PHOTOS[:40], "-o",
                               "json"], env=site.environment, stdout=subprocess.PIPE) as infer:
            outputs.next()
            site.kill(name)
            assert [result["state"] for result in json.load(infer.stdout)] == ["done"] * 40
        eventually(lambda: site.state()["state"] == "unreachable")
        print(f"{name}: killed during 40 jobs, and all have a result")
        site.hyps("accelerator", "remove", name)


def speed(site):
    site.add_simulated("fast", 12)
    site.add_cameras(range(1))
    site.watch(8)
    for _ in range(ROUNDS):
        added = [(r["at"] * 1000 - r["captured_unix_ms"]) - 12 for r in site.watch(4)]
        yield "added ms", statistics.median(added)
    site.add_cameras(range(1, 12))
    site.watch(15)
    names = {"hub": "hub", "broker": "broker", "gateway": "gateway", "host": site.state()["host"]}
    for _ in range(ROUNDS):
        before = {name: site.cpu_ms(name) for name in names.values()}
        results = site.watch(8)
        yield "frames/s", len(results) / 8
        yield "share on the accelerator", statistics.mean("accelerators" in r for r in results)
        for role, name in names.items():
            yield f"CPU ms per frame, {role}", (site.cpu_ms(name) - before[name]) / len(results)
    site.hyps("accelerator", "remove", "fast")
    for count in 1, 2:
        site.add_simulated(f"slow{count}", 50)
        site.watch(6)
        for _ in range(ROUNDS):
            yield (f"frames/s on {count} of 50 ms",
                   sum("accelerators" in result for result in site.watch(4)) / 4)


def faults(site):
    site.add_simulated("fast", 12)
    site.add_cameras(range(2))
    signals = {"hangs": signal.SIGSTOP, "dies": signal.SIGKILL, "zeros": signal.SIGUSR1}
    for fault in ["hangs", "dies"] * ROUNDS + ["zeros"] * ROUNDS:
        eventually(lambda: site.state()["state"] == "serving")
        site.watch(3)
        site.processes["fast"].send_signal(signals[fault])
        start = time.time()
        if fault == "zeros":
            eventually(lambda: "empty results" in site.json("get", "status")["problem"])
            end = time.time()
        else:
            end = min(r["at"] for r in site.watch(3) if "accelerators" not in r)
        yield f"{fault}, s", end - start
        site.restart("fast")


def int8(site):
    subprocess.run([sys.executable, SERVER, "quantise", "nano.onnx", "int8.onnx", *PHOTOS[-16:]],
                   cwd=site.home, check=True, capture_output=True)
    (site.home / "frames").mkdir()
    for clip in CLIP, CLIP.with_name("avenue.mp4"), CLIP.with_name("two_way_road.mp4"):
        subprocess.run(["ffmpeg", "-v", "error", "-i", clip, "-vf", "fps=5,scale=640:-2",
                        "-frames:v", "100", f"frames/{clip.stem}%03d.jpg"], cwd=site.home,
                       check=True)
    frames = sorted((site.home / "frames").iterdir()) + PHOTOS[:-16]
    site.add("int8", "zmq", SERVER, "computed", "int8.onnx", "{port}", 0)
    while (state := site.state())["done"] < 10_000:
        assert state["state"] == "serving", state
        site.infer(frames)
    count = site.log("hub").count("set_aside")
    print(f"int8: set aside {count} times in {state['done']} frames, as {state['format']}")


PARTS = {"servers": servers, "speed": speed, "secured": speed, "faults": faults, "int8": int8}
samples = {}  # The timed parts yield a figure's name and value in each round.
for part in sys.argv[1:] or ["servers"]:
    with (SecuredSite if part == "secured" else Site)() as cluster:
        for figure, value in PARTS[part](cluster.begin()) or []:
            samples.setdefault(f"{part}: {figure}", []).append(value)
if samples:
    print("| Figure | Rounds | Median | Maximum |\n|---|---|---|---|")
for figure, values in samples.items():
    print(f"| {figure} | {len(values)} | {statistics.median(values):.2f} | {max(values):.2f} |")
