"""Records stores with the programs of a release. compatibility_test.py opens them again."""
import json
import subprocess
import sys

from releases import ROOT

sys.path.insert(0, str(ROOT / "tests/gateway"))
from installation import Installation, eventually  # noqa: E402

SHAPES = ROOT / "models/shapes.onnx"
IMAGES = {name: ROOT / f"models/images/{name}.jpg"
          for name in ("star", "heart", "triangle", "circle")}
WORKERS = "w1", "w2", "w3"


class Cluster(Installation):
    def __init__(self, programs, encrypted=False):
        super().__init__(programs)
        self.environment |= {"HYPS_METRICS_PORT": "0", "HYPS_STORE_EVENT_PICTURES": "true"}
        if encrypted:
            key = self.home / "key"
            key.touch(0o600)
            key.write_bytes(bytes(range(32)))
            self.environment["HYPS_STORE_KEY_FILE"] = str(key)

    def start(self):
        self.broker("broker", self.port)
        self.service("hub", data_folder=self.home / "hub")
        for kind in "manager", "voter":
            self.service(kind)
        for name in WORKERS:
            self.service("worker", name, zone="safe", memory="64M", threads=1)
        eventually(lambda: self.online_workers() == set(WORKERS))
        return self

    def hyps(self, *words, check=True):
        done = subprocess.run([self.programs / "hyps", *words], env=self.environment,
                              cwd=self.home, capture_output=True, text=True, timeout=180)
        assert done.returncode == 0 or not check, done
        return done.stdout

    def online_workers(self):
        reply = json.loads(self.hyps("get", "workers", "-o", "json", check=False) or "{}")
        return {worker["id"] for worker in reply.get("workers", []) if worker["online"]}

    def listed(self, what):
        return self.json("get", what)[what]

    def unpack(self, archive):
        subprocess.run(["tar", "-C", self.home, "--zstd", "-xf", archive], check=True)
        return self

    def crash_and_pack(self, archive):
        self.kill("hub")
        subprocess.run(["tar", "-C", self.home, "--zstd", "-cf", archive, "hub"], check=True)


def record_jobs(cluster):
    """Leaves two models, finished jobs, and the accepted jobs waits-*, which no worker has seen."""
    cluster.hyps("deploy", SHAPES, "--memory", "6M")
    cluster.hyps("deploy", SHAPES, "--name", "voted", "--replicas", "3")
    for model in "shapes", "voted":
        cluster.hyps("infer", "--model", model, *IMAGES.values())
    for name in WORKERS:
        cluster.kill(name)
    eventually(lambda: not cluster.online_workers())
    for (name, image), model in zip(IMAGES.items(), ["shapes", "voted"] * 2):
        subprocess.run(["mosquitto_pub", "-h", "127.0.0.1", "-p", str(cluster.port), "-V", "5",
                        "-q", "1", "-t", f"hyps/{model}/input", "-f", image,
                        "-D", "publish", "user-property", "job-id", f"waits-{name}"], check=True)
    eventually(lambda: {f"waits-{name}" for name in IMAGES} <=
               {job["job"] for job in cluster.listed("jobs")})


def record_events(cluster):
    """Leaves a camera with a line, and its events with their thumbnails."""
    cluster.service("gateway", http_port=0)
    cluster.hyps("deploy", ROOT / "models/traffic.onnx")
    cluster.hyps("camera", "add", "street", ROOT / "models/traffic.mp4", "--model", "traffic",
                 "--line", "gate=0.5,0,0.5,1", "--on", "gateway", "--no-wait")
    eventually(lambda: any(event["event"] == "cross" for event in cluster.listed("events")), 180)
    cluster.kill("gateway")


def record(release):
    said = release.folder / "said"
    said.mkdir(exist_ok=True)
    with Cluster(release.bin) as cluster:
        record_jobs(cluster.start())
        for what in "jobs", "models":
            (said / f"{what}.json").write_text(cluster.hyps("get", what, "-o", "json"))
        cluster.crash_and_pack(release.folder / "hub.tar.zst")
    if release.version >= (0, 2):
        with Cluster(release.bin, encrypted=True) as cluster:
            record_jobs(cluster.start())
            cluster.crash_and_pack(release.folder / "hub-encrypted.tar.zst")
    if release.version >= (0, 4):
        with Cluster(release.bin) as cluster:
            record_events(cluster.start())
            (said / "events.json").write_text(cluster.hyps("get", "events", "-o", "json"))
            cluster.crash_and_pack(release.folder / "hub-events.tar.zst")
