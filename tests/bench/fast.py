"""Measures --fast on trained networks, and prints a table (README.md, "int8").

    python3 tests/bench/fast.py speed|float|accuracy FOLDER

FOLDER keeps the networks between runs, where instructions.sh can trace them. This needs the Python
packages onnx, onnxruntime and openvino, and `write_int8` beside `hyps`.
"""
import argparse
import contextlib
import itertools
import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
import timeit
from collections import defaultdict
from pathlib import Path
from statistics import median

import accuracy
import numpy as np

sys.path.append(str(Path(__file__).resolve().parents[1] / "gateway"))
from ports import free_port  # noqa: E402

BIN = Path(os.environ.get("HYPS_BIN", Path(__file__).parents[2] / "build/release/bin")).resolve()
ASSETS = Path(os.environ["HYPS_ASSETS"])
PHOTOS = sorted((ASSETS / "coco").glob("*.jpg"))
HALVES = PHOTOS[:len(PHOTOS) // 2], PHOTOS[len(PHOTOS) // 2:]
NETWORKS = {"ViT-B": ["hf:google/vit-base-patch16-224"], "DINOv2": ["hf:facebook/dinov2-small"],
            "SigLIP": ["hf:google/siglip-base-patch16-224"],
            "MobileNetV3": ["hf:timm/mobilenetv3_small_100.lamb_in1k"],
            "EfficientNet": ["hf:timm/efficientnet_b0.ra_in1k"],
            "ConvNeXt": ["hf:timm/convnext_atto.d2_in1k"],
            "ResNet-50": ["hf:microsoft/resnet-50"],
            "DETR": ["hf:facebook/detr-resnet-50", "--input", "1x3x480x864"],
            "YOLOX-nano": [ASSETS / "detectors/yolox_nano.onnx"]}
CONVOLUTIONAL = ("ResNet-50", "DETR", "YOLOX-nano")
DETECTORS = {"DETR": "score: 0.001\n", "YOLOX-nano": accuracy.SETTINGS}


def output_of(*command):
    return subprocess.check_output([*map(str, command)], text=True)


def print_row(*cells):
    print("|", " | ".join(map(str, cells)), "|", flush=True)


def folder_of(name, photos):
    Path(name).mkdir(exist_ok=True)
    for photo in photos:
        shutil.copyfile(photo, Path(name, photo.name))
    return Path(name).resolve()


def float_file(name):
    """The graph that hyps builds, which the peers get too."""
    if not Path(f"{name}.onnx").exists():
        import onnx
        output_of(BIN / "hyps", "partition", *NETWORKS[name], "-o", name)
        onnx.save(onnx.load(f"{name}/v01/model.onnx"), f"{name}.onnx")
        shutil.rmtree(name)
    return f"{name}.onnx"


def int8_file(name, suffix, *options):
    if not Path(file := f"{name}_int8{suffix}.onnx").exists():
        output_of(BIN / "write_int8", NETWORKS[name][0], file, *NETWORKS[name][1:], *options)
    return file


def noise_for(file):
    import onnx
    image = onnx.load(file, load_external_data=False).graph.input[0]
    shape = [axis.dim_value for axis in image.type.tensor_type.shape.dim]
    return {image.name: np.random.default_rng(1).normal(size=shape).astype(np.float32)}


def peers_file(name):
    """Convolutions get fixed ranges, and products dynamic ones. Noise serves for timing."""
    from onnxruntime import quantization as q

    if Path(file := f"{name}_peers.onnx").exists():
        return file
    inputs = iter([noise_for(float_file(name))])

    class Noise(q.CalibrationDataReader):
        def get_next(self):
            return next(inputs, None)

    q.quant_pre_process(float_file(name), file, skip_symbolic_shape=True)
    if name != "ResNet-50":
        q.quantize_dynamic(file, file, ["MatMul"], extra_options={"MatMulConstBOnly": True})
    if name in CONVOLUTIONAL:
        import onnx
        nodes = [node.name for node in onnx.load(file).graph.node]
        end = nodes.index("model.input_projection") + 1 if name == "DETR" else len(nodes)
        q.quantize_static(file, file, Noise(), per_channel=True, nodes_to_quantize=nodes[:end],
                          activation_type=q.QuantType.QUInt8)
    return file


def peers_of(name, is_float):
    import onnxruntime
    sys.modules["openvino_telemetry"] = None  # Otherwise importing OpenVINO reports to its makers.
    import openvino

    def in_openvino(file, precision):
        return openvino.compile_model(file, "CPU", {"INFERENCE_NUM_THREADS": 1,
                                                    "INFERENCE_PRECISION_HINT": precision})

    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1
    file = (float_file if is_float else peers_file)(name)
    session = onnxruntime.InferenceSession(file, options)
    peers = {"ONNX Runtime": lambda inputs: session.run(None, inputs),
             "OpenVINO": in_openvino(file, "f32")}
    if not is_float and "BF16" in openvino.Core().get_property("CPU", "OPTIMIZATION_CAPABILITIES"):
        peers["OpenVINO, int8 and bf16"] = in_openvino(peers_file(name), "bf16")
        peers["OpenVINO, bf16"] = in_openvino(float_file(name), "bf16")
    return peers


def speed(names, rounds, has_float_peers):
    """Each figure is the least of all runs, which suffers least from a shared machine."""
    cpus = os.sched_getaffinity(0)
    print_row("ms on one thread", "fp32", "--fast", "With --calibrate", "Fastest peer", "Its name")
    print_row(*["---"] * 6)
    for name in (name for name in names if name != "YOLOX-nano"):
        files = [float_file(name), int8_file(name, "")]
        if name in CONVOLUTIONAL:
            files.append(int8_file(name, "_calibrated", "--calibrate", folder_of("0", HALVES[0])))
        peers, inputs = peers_of(name, has_float_peers), noise_for(files[0])
        times = defaultdict(list)
        # Each turn should last half a second.
        runs = 6 if name in ("ViT-B", "DINOv2", "SigLIP", "DETR") else 40
        for cpu in itertools.islice(itertools.cycle(cpus), rounds):
            os.sched_setaffinity(0, [cpu])  # A virtual machine's processors differ in their load.
            for file in files:
                times[file].append(json.loads(output_of(
                    BIN / "hyps", "bench", file, "--threads", 1, "--runs", runs, "-o", "json",
                    *(["--fast"] if "calibrated" in file else [])))[0]["least_ms"])
            for peer, run in peers.items():
                times[peer] += [1000 * seconds for seconds in
                                timeit.repeat(lambda: run(inputs), number=1, repeat=runs)]
            lead = min(min(times[peer]) for peer in peers)
            peers = {peer: run for peer, run in peers.items() if min(times[peer]) < 2 * lead}
        os.sched_setaffinity(0, cpus)
        least = {side: f"{min(all_ms):.1f}" for side, all_ms in times.items()}
        print(name, least, file=sys.stderr)
        best = min(peers, key=lambda peer: min(times[peer]))
        print_row(name, *([least[file] for file in files] + ["–"])[:3], least[best], best)


@contextlib.contextmanager
def cluster():
    """Gives the command for a local cluster."""
    port = free_port()
    with tempfile.TemporaryDirectory(dir=".") as home, open("up.log", "w") as log:
        up = subprocess.Popen([BIN / "hyps", "up", "--workers", "2", "--memory", "2G", "--port",
                               str(port), "--dir", home], stdout=log, stderr=log)
        try:
            while "The cluster is up" not in Path("up.log").read_text():
                assert up.poll() is None, Path("up.log").read_text()
                time.sleep(0.2)
            yield [BIN / "hyps", "--broker", f"127.0.0.1:{port}"]
        finally:
            up.terminate()
            up.wait()


def results_of(hyps, name, photos, *options):
    if name in DETECTORS:
        Path("settings.yaml").write_text(DETECTORS[name])
        options += ("--preprocess", "settings.yaml")
    output_of(*hyps, "deploy", *NETWORKS[name], "--name", "net", "--reset", "--no-test",
              "--objective", "throughput", *options)
    with tempfile.TemporaryDirectory(dir=".") as folder:
        output_of(*hyps, "infer", "--model", "net", *photos, "--save", f"{folder}/rows.jsonl")
        rows = map(json.loads, Path(folder, "rows.jsonl").read_text().splitlines())
        by_name = {Path(row["image"]).name: row for row in rows}
    return [by_name[photo.name] for photo in photos]


def map_of(name, results):
    classes = (ASSETS / "detectors/coco.labels.txt").read_text().splitlines()
    found = defaultdict(list)
    for photo, result in zip(PHOTOS, results):
        sides = [result["picture"]["width"], result["picture"]["height"]] * 2
        for one in result["detections"][:accuracy.MOST_BOXES]:
            label = one["label"] if name == "DETR" else classes[one["id"]]
            if label in classes:
                corners = [pixels / side for pixels, side in zip(one["box"], sides)]
                found[classes.index(label)].append(accuracy.Box(one["score"], photo.name, corners))
    return accuracy.map_of(found, accuracy.read_labels(ASSETS / "coco", PHOTOS))


def score(name, exact, found):
    if name in DETECTORS:
        return f"{map_of(name, found):.1f}"
    if "embedding" in exact[0]:
        return f"{median(np.dot(a['embedding'], b['embedding']) for a, b in zip(exact, found)):.4f}"
    tops = [(a["top"][0], b["top"][0]) for a, b in zip(exact, found)]
    sure = [a["id"] == b["id"] for a, b in tops if a.get("probability", a["score"]) > 0.5]
    return f"{sum(sure)} of {len(sure)}"


def measure_accuracy(names):
    """Each half of the photos is judged with the other half's calibration."""
    print_row("Network", "fp32", "--fast", "With --calibrate")
    print_row(*["---"] * 4)
    with cluster() as hyps:
        for name in names:
            sides = [results_of(hyps, name, PHOTOS), results_of(hyps, name, PHOTOS, "--fast")]
            if name in CONVOLUTIONAL:
                sides.append([result for i in (0, 1) for result in results_of(
                    hyps, name, HALVES[i], "--fast", "--calibrate",
                    folder_of(str(1 - i), HALVES[1 - i]))])
            print_row(name, *([score(name, sides[0], side) for side in sides] + ["–"])[:3])


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("what", choices=["speed", "float", "accuracy"])
    parser.add_argument("folder", type=Path)
    parser.add_argument("--only", nargs="+", choices=NETWORKS, default=NETWORKS)
    parser.add_argument("--rounds", type=int, default=4)
    options = parser.parse_args()
    options.folder.mkdir(parents=True, exist_ok=True)
    os.chdir(options.folder)
    if options.what != "accuracy":
        speed(options.only, options.rounds, has_float_peers=options.what == "float")
    else:
        measure_accuracy(options.only)


if __name__ == "__main__":
    main()
