#!/usr/bin/python3 -B
"""Runs models from architectures.py on six emulated Pis. Usage: on_devices.py BIN MEMORY FOLDER...

MEMORY is each worker's budget. The hub, the manager and the command have the memory limits of
their containers on a first Pi of 1 GB. Each model is run again while one of its workers is killed.
It needs root.
"""
import contextlib
import json
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import numpy as np

BIN = Path(sys.argv[1]).resolve()
TESTBED = [Path(__file__).resolve().parents[1] / "testbed/testbed", "--name", "large"]
HOST = "10.77.0.1"
# From deploy/ansible/filter_plugins/plan.py. The command has no limit there, and gets the memory of
# the gateway and the worker, which are idle.
LIMITS_MB = {"hub": 196, "manager": 105, "command": 350}
GROUPS = Path("/sys/fs/cgroup/memory")


def testbed(verb, *words):
    return [*TESTBED, verb, *words]


class Cluster(contextlib.ExitStack):
    def __init__(self, memory):
        super().__init__()
        self.memory, self.workers = memory, {}
        self.home = Path(self.enter_context(tempfile.TemporaryDirectory(dir="/var/tmp")))
        for name, megabytes in LIMITS_MB.items():
            (GROUPS / f"hyps-{name}").mkdir(exist_ok=True)
            self.callback((GROUPS / f"hyps-{name}").rmdir)
            (GROUPS / f"hyps-{name}/memory.limit_in_bytes").write_text(f"{megabytes}M")
        subprocess.run(testbed("up", "--devices", "6", "--rate", "1gbit", "--memory", "900M"),
                       check=True, stdout=subprocess.DEVNULL)
        self.callback(subprocess.run, testbed("down"), stdout=subprocess.DEVNULL)

    def start_all(self):
        (self.home / "broker.conf").write_text(
            f"listener 1883 {HOST}\nallow_anonymous true\nset_tcp_nodelay true\n")
        self.start("broker", testbed("run", "hub", "--", "mosquitto", "-c",
                                     self.home / "broker.conf"))
        for name, key in ("hub", "data_folder"), ("manager", "cache_dir"):
            options = "--set", f"broker_host={HOST}", "--set", f"{key}={self.home / name}"
            self.start(name, self.limited(name, BIN / f"hyps-{name}", *options))
        for number in range(1, 7):
            self.start_worker(f"w{number}")

    def limited(self, name, *words):
        join = f'echo $$ >{GROUPS}/hyps-{name}/cgroup.procs && exec "$@"'
        return testbed("run", "hub", "--", "sh", "-c", join, "sh", *words)

    def start(self, name, words):
        with (self.home / f"{name}.log").open("a") as log:
            return subprocess.Popen(words, stdout=log, stderr=log)

    def start_worker(self, name):
        settings = {"id": name, "broker_host": HOST, "zone": "safe", "memory": self.memory,
                    "cache_dir": self.home / name}
        options = [word for key, value in settings.items() for word in ("--set", f"{key}={value}")]
        self.workers[name] = self.start(name, testbed("run", name[1:], "--", BIN / "hyps-worker",
                                                      *options))

    def command(self, *words):
        return self.limited("command", BIN / "hyps", "--broker", f"{HOST}:1883", *words)

    def json(self, *words):
        return json.loads(subprocess.check_output(self.command(*words, "-o", "json")))

    def wait_for_workers(self):
        for _ in range(100):
            with contextlib.suppress(subprocess.CalledProcessError):
                if sum(each["online"] for each in self.json("get", "workers")["workers"]) == 6:
                    return
            time.sleep(0.3)
        raise TimeoutError("the workers have not joined")

    def infer(self, model, files, kills):
        """With `kills`, a worker is killed while it computes, and restarted afterwards."""
        run = subprocess.Popen(self.command("infer", "--model", model, "--timeout", "600", "-o",
                                            "json", *files), stdout=subprocess.PIPE)
        victims = []
        while kills and not victims:
            assert run.poll() is None, "the jobs ended before a worker was seen computing"
            victims = [route["worker"] for route in self.json("get", "partitions")["partitions"]
                       if route["running"] and route["kind"] not in ("ingest", "report")][:1]
        for name in victims:
            self.workers[name].kill()
        results = json.loads(run.communicate()[0])
        assert len(results) == len(files), results
        for name in victims:
            self.workers[name].wait()
            self.start_worker(name)
        return results


def compare(results, expected):
    """Returns a line about the worst difference, or fails."""
    if "embedding" in results[0]:
        cosine = min(np.dot(result["embedding"], want) for result, want in zip(results, expected))
        assert cosine > 0.97, cosine
        return f"lowest cosine {cosine:.4f}"
    if "top" in results[0]:
        assert [[each["id"] for each in result["top"]] for result in results] == expected
        return "the same five classes"
    errors = []
    for result, boxes in zip(results, expected):
        size = [result["picture"]["width"], result["picture"]["height"]] * 2
        assert len(result["detections"]) == len(boxes), (result["detections"], boxes)
        for label, _, *box in boxes:
            errors.append(min(np.abs(np.clip(box, 0, size) - found["box"]).max()
                              for found in result["detections"] if found["id"] == label))
    assert max(errors) < 1, errors
    return f"{len(errors)} boxes within {max(errors):.2f} px"


def check(cluster, folder):
    name, started = folder.name, time.monotonic()
    subprocess.run(cluster.command("deploy", folder / "model.onnx", "--name", name), check=True)
    stored = sum(file.stat().st_size for file in cluster.home.glob("hub/**/*.blob"))
    print(f"{name}: deployed in {time.monotonic() - started:.0f} s; the store's blob files have "
          f"{stored / 1e6:.0f} MB", flush=True)
    for kills in False, True:
        if (folder / "expected.json").exists():
            expected = json.loads((folder / "expected.json").read_text())
            results = cluster.infer(name, list(expected), kills)
            line = compare(results, list(expected.values()))
        else:
            results = cluster.infer(name, [folder / "in.npz"], kills)
            outputs = cluster.home / f"{name}-{kills}"
            subprocess.run(cluster.command("get", "output", results[0]["job"], "--dir", outputs),
                           check=True, stdout=subprocess.DEVNULL)
            error = max(np.abs(np.load(outputs / f"{key}.npy") - want).max() / np.abs(want).max()
                        for key, want in np.load(folder / "out.npz").items())
            assert error < 1e-4, error
            line = f"relative error {error:.1e}"
        print(f"{name}{', with a worker killed' * kills}: {line}", flush=True)
    subprocess.run(cluster.command("remove", name), check=True, stdout=subprocess.DEVNULL)


def main():
    with Cluster(sys.argv[2]) as cluster:
        cluster.start_all()
        for folder in sys.argv[3:]:
            cluster.wait_for_workers()
            check(cluster, Path(folder).resolve())


if __name__ == "__main__":
    main()
