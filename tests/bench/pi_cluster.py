"""A cluster of emulated Pis, whose first device also runs the broker, the hub and the manager."""
import contextlib
import ctypes
import functools
import itertools
import json
import os
import queue
import subprocess
import tempfile
import threading
import time
from pathlib import Path

import paho.mqtt.client as mqtt
from writeback import Writeback

ROOT = Path(__file__).resolve().parents[2]
BIN = Path(os.environ.get("HYPS_BIN", ROOT / "build/release/bin"))
BROKER, METRICS_PORT = "10.77.0.2", 9184
# sbc-bench publishes these ratings of 7-Zip on one core.
PI_MIPS, PI_CORES = {"pi4": 1903, "pi5": 3196}, 4
# With equal periods, a device would always run beside the same others, and so at its own speed.
PERIODS_MS = itertools.cycle(f"{10 + step / 20:.2f}" for step in range(20))


def output_of(*command):
    return subprocess.check_output([*map(str, command)], text=True)


@functools.cache
def host_mips():
    return int(output_of("7zr", "b", "-mmt1").split()[-1])


def cpu_seconds(process):
    """The process's clock also counts the threads that have ended."""
    return time.clock_gettime(~process.pid << 3 | 2)


def enter_network(file):
    assert ctypes.CDLL(None).setns(file.fileno(), 0) == 0


class PiCluster(contextlib.ExitStack):
    """The calling thread enters the cluster's network, so each cluster needs its own thread."""

    def start(self, devices, memory, profile, cores, rate="1gbit", workers=None,
              limits_services=True):
        """A single device is the baseline, so it gets a fast disk."""
        self.name = f"pis{threading.get_native_id()}"
        self.testbed = [ROOT / "tests/testbed/testbed", "--name", self.name]
        self.home = Path(self.enter_context(tempfile.TemporaryDirectory(dir="/var/tmp")))
        self.processes = []
        self.callback(lambda: [process.wait() for process in self.processes])
        self.callback(output_of, *self.testbed, "down")
        facts = dict(line.split("=") for line in output_of(
            *self.testbed, "up", "--devices", devices, "--rate", rate, "--cpu", cores,
            "--period-ms", 10 if cores >= 0.1 else 50,
            "--profile", profile, "--card", 30_000_000 if devices > 1 else 10**10).split())
        self.card, self.slowdown = facts["TESTBED_CARD"], float(facts["TESTBED_SLOWDOWN"])
        self.link_rate, self.card_rate = facts["TESTBED_RATE"], facts["TESTBED_CARD_RATE"]
        self.callback(enter_network, self.enter_context(open("/proc/thread-self/ns/net")))
        with open(f"/run/netns/hyps-{self.name}-hub") as network:
            enter_network(network)
        self.service_cores = os.cpu_count()
        if limits_services:
            self.service_cores = PI_CORES * PI_MIPS[profile[:3]] / host_mips() / self.slowdown
        self.period_ms = {device: next(PERIODS_MS) for device in ["hub", *range(1, devices + 1)]}
        for device in self.period_ms:
            self.set_quota(device, self.service_cores if device == "hub" else cores)
        settings = (ROOT / "deploy/mosquitto.conf").read_text().partition("listener 8080")[0]
        (self.home / "broker.conf").write_text("user root\n" + settings)
        self.spawn(1, "/usr/sbin/mosquitto", "-c", "broker.conf", quota_of="hub")
        self.writeback = Writeback(f"{self.card}/hub/recent", self.slowdown)
        self.writeback.start()
        self.callback(self.writeback.stop)
        self.service(1, "hub", f"data_folder={self.card}/hub", f"metrics_address={BROKER}",
                     "loopback_only=true", f"checkpoint_sync_ms={30_000 * self.slowdown:.0f}")
        self.service(1, "manager", "cache_dir=manager")
        self.manager = self.processes[-1]
        self.service(1, "voter")
        self.hub_command = self.processes[1].args
        for device in range(1, (workers or devices) + 1):
            self.add_worker(device, memory)
        self.connect(workers or devices)
        if limits_services:
            stop = threading.Event()
            sharing = threading.Thread(target=self.share_first_device, args=(cores, stop))
            sharing.start()
            self.callback(sharing.join)
            self.callback(stop.set)

    def set_quota(self, device, cores):
        output_of(*self.testbed, "cpu", device, f"{cores:.3f}", self.period_ms[device])

    @contextlib.contextmanager
    def quick_setup(self):
        """Lifts the limits of the first device's link and card, which delay a deployment."""
        def limit(link, card):
            output_of(*self.testbed, "rate", 1, link)
            output_of(*self.testbed, "card", card)

        limit("2gbit", 0)
        yield
        output_of("sync", "--file-system", self.card)
        limit(self.link_rate, self.card_rate)

    def service_seconds(self):
        """Returns the CPU time of the broker, the hub, the manager and the voter."""
        with contextlib.suppress(OSError):
            return [cpu_seconds(one) if one.poll() is None else 0 for one in self.processes[:4]]
        return self.service_seconds()  # One has just ended.

    def worker_seconds(self):
        return [cpu_seconds(worker) for worker in self.processes[4:]]

    def share_first_device(self, cores, stop, period=2):
        """The first worker gets the part of its Pi that the services have left over."""
        before = self.service_seconds()
        while not stop.wait(period):
            now = self.service_seconds()
            used = sum(max(0, new - old) for new, old in zip(now, before)) / period
            self.set_quota(1, cores * max(1 / PI_CORES, 1 - used / self.service_cores))
            before = now

    def add_worker(self, device, memory):
        self.service(device, "worker", f"id=w{device}", f"memory={memory}", "zone=safe",
                     f"cache_dir=w{device}")

    def kill_hub(self, *options):
        """Starts it again at once."""
        hub = self.processes[1]
        hub.kill()
        hub.wait()
        with open(self.home / "log", "a") as log:
            self.processes[1] = subprocess.Popen([*self.hub_command, *options], cwd=self.home,
                                                 stdout=log, stderr=log)

    def spawn(self, device, *command, quota_of=None):
        """hyps tells machines apart by their boot IDs, so each device gets its own."""
        if not (boot_id := self.home / f"boot{device}").exists():
            boot_id.write_text(f"{self.name}-{device}\n")
        command = ["nsenter", f"--net=/run/netns/hyps-{self.name}-{device}",
                   "unshare", "--mount", "sh", "-c",
                   'mount --bind "$0" /proc/sys/kernel/random/boot_id && exec "$@"', boot_id,
                   *command]
        with open(self.home / "log", "a") as log:
            self.processes.append(subprocess.Popen(
                [*self.testbed, "run", str(quota_of or device), "--", *command],
                cwd=self.home, stdout=log, stderr=log))

    def service(self, device, role, *settings):
        self.spawn(device, BIN / f"hyps-{role}",
                   *(word for one in (f"broker_host={BROKER}", *settings)
                     for word in ("--set", one)), quota_of=None if role == "worker" else "hub")

    def connect(self, devices):
        self.results, statuses = queue.Queue(), queue.Queue()
        self.client = mqtt.Client()
        self.client.on_connect = lambda *_: self.client.subscribe("hyps/status")
        self.client.on_message = lambda _c, _d, message: (
            statuses if message.topic == "hyps/status" else self.results).put(
                (time.monotonic(), json.loads(message.payload)))
        self.client.connect_async(BROKER)
        self.client.loop_start()
        self.callback(self.client.loop_stop)
        self.callback(self.client.disconnect)
        while statuses.get(timeout=120)[1].get("workers_online") != devices:
            pass
        self.client.unsubscribe("hyps/status")
        self.client.subscribe("hyps/net/output", 1)

    def hyps(self, *arguments):
        return output_of(BIN / "hyps", "--broker", f"{BROKER}:1883", *arguments)

    def deploy(self, *arguments):
        self.hyps("deploy", "--name", "net", "--no-test", "--timeout", 900, *arguments)

    def written_bytes(self):
        """The card's own count, which includes the file system's journal."""
        device = os.stat(self.card).st_dev
        stat = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat").read_text()
        return 512 * int(stat.split()[6])

    def stream(self, images, in_flight):
        """Yields the time of each result, and replaces its image by the next."""
        for sent, image in enumerate(itertools.cycle(images), 1):
            self.client.publish("hyps/net/input", image, 1)
            if sent >= in_flight:
                when, result = self.results.get(timeout=600)
                assert result["state"] == "done", result
                yield when
