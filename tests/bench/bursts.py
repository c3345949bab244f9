#!/usr/bin/python3
"""Measures bursts from a plain publisher, with a 1 GB Pi's limits (README.md, "Bursts")."""
import contextlib
import io
import os
import signal
import statistics
import subprocess
import sys
import time
from pathlib import Path

import numpy as np
from pi_cluster import cpu_seconds
from PIL import Image

ROOT = Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "tests/recovery"), str(ROOT / "tests/material")]
from plain import Publisher, Subscriber, count  # noqa: E402
from releases import releases  # noqa: E402
from sites import BIN, SHAPES, Installation, eventually, status  # noqa: E402

# What deploy/cluster.sh gives these containers on a 1 GB Pi.
LIMITS_MB = {"broker": int(os.environ.get("BROKER_MB", 96)), "hub": 193}
SPLIT = "--memory", "4M", "--objective", "throughput"


def print_row(name, text):
    print(f"| {name} | {text} |", flush=True)


def photo():
    """A real photo, enlarged to 12 MP, with enough noise for a file of 3 MB."""
    real = Image.open(Path(os.environ["HYPS_ASSETS"]) / "coco/000000000139.jpg")
    pixels = np.asarray(real.resize((4000, 3000), Image.BICUBIC), np.int16)
    noisy = pixels + np.random.default_rng(1).integers(-12, 13, (3000, 4000, 1))
    for quality in range(95, 50, -1):
        file = io.BytesIO()
        Image.fromarray(noisy.clip(0, 255).astype(np.uint8)).save(file, "JPEG", quality=quality)
        if file.tell() < 3_100_000:
            return file.getvalue()


@contextlib.contextmanager
def card():
    testbed = [ROOT / "tests/testbed/testbed", "--name", "bursts"]
    subprocess.run([*testbed, "up", "--devices", "1", "--card", "20000000"], check=True,
                   stdout=subprocess.DEVNULL)
    try:
        yield Path("/var/tmp/hyps-bursts-card")
    finally:
        subprocess.run([*testbed, "down"], check=True, stdout=subprocess.DEVNULL)


class Pi(Installation):
    def __init__(self, programs=BIN, disk=None):
        super().__init__(programs)
        self.address = "127.0.0.1", self.port
        settings = (ROOT / "deploy/mosquitto.conf").read_text().partition("listener 8080")[0]
        (self.home / "broker.conf").write_text(
            "user root\n" + settings.replace("1883", f"{self.port} 127.0.0.1").replace(
                "134217728", str((LIMITS_MB["broker"] << 20) // 3)))
        self.spawn("broker", *self.limited("broker"), programs / "hyps-gateway", "--launch-broker",
                   "broker.conf", "run", os.environ.get("MOSQUITTO", "/usr/sbin/mosquitto"))
        self.service("hub", prefix=self.limited("hub"), metrics_port=0,
                     data_folder=(disk or self.home) / "hub")
        self.service("manager")
        for name in "w1", "w2":
            self.service("worker", name, zone="safe", memory="256M", threads=1, cache_dir=name)
        eventually(lambda: status(self)["workers_online"] == 2)
        self.hyps("deploy", SHAPES, *SPLIT)
        self.subscriber = self.enter_context(contextlib.closing(Subscriber(self.address)))
        self.publisher = self.enter_context(contextlib.closing(Publisher(self.address)))
        time.sleep(1)

    def limited(self, name):
        group = Path(f"/sys/fs/cgroup/memory/hyps-bursts-{os.getpid()}-{name}")
        group.mkdir()
        self.callback(group.rmdir)
        (group / "memory.limit_in_bytes").write_text(str(LIMITS_MB[name] << 20))
        (group / "memory.swappiness").write_text("0")
        return "sh", "-c", f'echo $$ >{group}/cgroup.procs && exec "$@"', "sh"

    def peak_mb(self, name):
        assert self.processes[name].poll() is None, f"the {name} has died"
        text = Path(f"/proc/{self.processes[name].pid}/status").read_text()
        return int(text.partition("VmHWM:")[2].split()[0]) / 1024

    def cpu_ms(self):
        """Returns the CPU time of the hub and the broker together."""
        return 1000 * sum(cpu_seconds(self.processes[name]) for name in ("hub", "broker"))

    def stream(self, rate, images, **how):
        total = len(self.publisher.digests) + images
        self.publisher.stream(rate, lambda: len(self.publisher.digests) < total, **how)
        eventually(self.publisher.is_idle, 600)

    def report(self, name, more=""):
        with contextlib.suppress(AssertionError):
            eventually(lambda: time.sleep(1) or
                       self.subscriber.digests() >= set(self.publisher.digests), 900)
        counts = count(self.publisher, self.subscriber)
        assert not counts["wrong"]
        print_row(name, "{missing} missing, {refused:,} refused by name, {repeats:,} twice; "
                  .format(**counts) + f"hub {self.peak_mb('hub'):.0f} MB, "
                  f"broker {self.peak_mb('broker'):.0f} MB{more}")


def small():
    with Pi() as pi:
        for name in "w1", "w2":  # A model that takes seconds would compute almost none meanwhile.
            pi.processes[name].send_signal(signal.SIGSTOP)
        start = time.monotonic()
        pi.stream(500, 20_000)
        rate = 20_000 / (time.monotonic() - start)
        for name in "w1", "w2":
            pi.processes[name].send_signal(signal.SIGCONT)
        pi.report(f"20,000 small images at {rate:.0f} per second, while the workers are stopped")


def away():
    with Pi() as pi:
        pi.subscriber.close()
        pi.stream(250, 12_000)
        eventually(lambda: time.sleep(1) or status(pi)["jobs_done"] == 12_000, 300)
        for name in "hub", "broker":
            pi.restart(name)
        eventually(lambda: pi.subscriber.connect() is None)
        pi.report("12,000 results for an absent subscriber, and then a kill of the hub and broker")


def photos():
    image = photo()
    for name, rate in ("at full speed", 1e6), ("at 4 per second, as 100 Mbit/s allow", 4):
        with card() as disk, Pi(disk=disk) as pi:
            pi.stream(rate, 200, image=image)
            pi.report(f"200 photos of 3 MB {name}, with a card of 20 MB/s")


def largest():
    with Pi() as pi:
        pi.processes["hub"].send_signal(signal.SIGSTOP)
        pi.stream(1e6, 5, padding=bytes(16_700_000))
        pi.processes["hub"].send_signal(signal.SIGCONT)
        pi.report("5 images of 16.7 MB, while the hub is stopped")


def cpu():
    for name, rate, images, how in (("small image", 20, 200, {}),
                                    ("photo of 3 MB", 2, 20, {"image": photo()})):
        samples = {releases()[-1].bin: [], BIN: []}
        for _ in range(5):
            for programs, times in samples.items():
                with Pi(programs) as pi:
                    pi.stream(rate, images // 10, **how)
                    eventually(lambda: len(pi.subscriber.outcomes) >= images // 10)
                    before = pi.cpu_ms()
                    pi.stream(rate, images, **how)
                    eventually(lambda: len(pi.subscriber.outcomes) >= images + images // 10)
                    times.append((pi.cpu_ms() - before) / images)
        old, new = map(statistics.median, samples.values())
        print(*samples.values(), file=sys.stderr)
        print_row(f"CPU time of the hub and the broker per {name}",
                  f"{new:.1f} ms, against {old:.1f} ms in the previous release")


if __name__ == "__main__":
    print("| Case | Measured |\n|---|---|")
    for part in sys.argv[1:] or ("small", "away", "photos", "largest", "cpu"):
        globals()[part]()
