#!/usr/bin/env python3
"""Runs the ncnn package of PyPI on one thread, with its default options, beside hyps.

    ncnn_peer.py time HYPS NAME...    alternates with `hyps bench`, and prints a table
    ncnn_peer.py trace NAME           runs once between the marks of instructions/trace.cpp

HYPS_NETWORKS names the folder with NAME.onnx, which `pnnx NAME.onnx` has converted there.
"""
import ctypes
import json
import os
import subprocess
import sys
import time
from statistics import median

import ncnn

ROUNDS = 7
RUNS = 10
MARK, BEGIN, STOP, PRINT = 10001, 0, 1, 2  # As in trace.cpp.


def path_of(name):
    return os.path.join(os.environ["HYPS_NETWORKS"], name)


def load(name):
    """Returns a function that runs the network once."""
    net = ncnn.Net()
    net.opt.num_threads = 1
    files = path_of(name + ".ncnn")
    if net.load_param(files + ".param") != 0 or net.load_model(files + ".bin") != 0:
        sys.exit(f"ncnn cannot load {files}.param; run `pnnx {name}.onnx` in that folder")
    image = ncnn.Mat(640, 640, 3)
    image.fill(0.5)

    def run():
        with net.create_extractor() as extractor:
            extractor.input("in0", image)
            if extractor.extract("out0")[0] != 0:
                sys.exit(f"ncnn cannot run {name}")
    return run


def trace(name):
    run = load(name)
    syscall = ctypes.CDLL(None).syscall
    run()  # The first run fills ncnn's memory pools.
    syscall(MARK, BEGIN)
    run()
    syscall(MARK, STOP)
    syscall(MARK, PRINT)


def ncnn_ms(run):
    times = []
    for _ in range(RUNS):
        begin = time.perf_counter()
        run()
        times.append(1000 * (time.perf_counter() - begin))
    return median(times)


def hyps_ms(hyps, name):
    command = [hyps, "bench", path_of(name + ".onnx"), "--threads", "1", "--runs", str(RUNS)]
    return json.loads(subprocess.check_output([*command, "-o", "json"]))[0]["median_ms"]


def compare(hyps, names):
    print(f"| Network | hyps, ms | ncnn {ncnn.__version__}, ms |\n|---|---|---|")
    for name in names:
        run = load(name)
        rounds = [(hyps_ms(hyps, name), ncnn_ms(run)) for _ in range(ROUNDS)]
        ours, theirs = (median(column) for column in zip(*rounds))
        print(f"| {name} | {ours:.1f} | {theirs:.1f} |")


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["trace", network]:
            trace(network)
        case ["time", program, *networks] if networks:
            compare(program, networks)
        case _:
            sys.exit(__doc__)
