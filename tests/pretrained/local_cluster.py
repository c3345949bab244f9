"""A private cluster of `hyps up`, used through the command line."""
import json
import os
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

HYPS = Path(os.environ.get("HYPS_BIN", Path(__file__).parents[2] / "build/release/bin"), "hyps")
PATIENCE = "--timeout", 1200  # Seconds, for a busy machine.


class Cluster:
    def __init__(self, home: Path) -> None:
        self.home = home
        own = {key: value for key, value in os.environ.items() if not key.startswith("HYPS_")}
        self.environment = {"XDG_CACHE_HOME": str(Path.home() / ".cache"), **own, "HOME": str(home)}

    def run(self, *words: object) -> str:
        done = subprocess.run([HYPS, *map(str, words)], env=self.environment, text=True,
                              capture_output=True)
        if done.returncode != 0:
            raise RuntimeError(f"hyps {words[0]} failed: {done.stderr}")
        return done.stdout

    def deploy(self, name: str, *words: object) -> None:
        self.run("deploy", *words, "--name", name, *PATIENCE)

    def count_parts(self, name: str) -> int:
        """The number of partitions that compute layers of the network."""
        plan = json.loads(self.run("describe", "model", name, "-o", "json"))["plan_json"]
        return sum(bool(partition["layers"]) for partition in plan["partitions"])

    def infer(self, name: str, paths: list[Path]) -> list[Any]:
        return json.loads(self.run("infer", "--model", name, *paths, "-o", "json", *PATIENCE))


@contextmanager
def local_cluster(workers: int, memory: str) -> Iterator[Cluster]:
    ports = [f"--{name}=0" for name in ("port", "page-port", "metrics-port", "http-port")]
    with tempfile.TemporaryDirectory(dir="/var/tmp") as home:
        cluster = Cluster(Path(home))
        with subprocess.Popen(["setpriv", "--pdeathsig=KILL", HYPS, "up", f"--workers={workers}",
                               f"--memory={memory}", *ports],
                              env=cluster.environment, text=True, stdout=subprocess.PIPE) as up:
            try:
                if not any("The cluster is up" in line for line in up.stdout or ()):
                    raise RuntimeError("hyps up failed")
                yield cluster
            finally:
                up.terminate()
                up.communicate()
