"""Three machines in network namespaces, each with its own disk and real processes."""
import fcntl
import json
import os
import shutil
import signal
import struct
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "gateway"))
from children import start_child  # noqa: E402

ROOT = Path(__file__).resolve().parents[2]
BIN = Path(os.environ.get("HYPS_BIN", ROOT / "build/release/bin"))
OBSERVER = "10.77.0.100"
EXT4_SHUTDOWN, WITHOUT_FLUSH = 0x8004587D, 2


def run(*words):
    subprocess.run([str(word) for word in words], check=True)


def wait_until(condition, what, seconds=60):
    end = time.monotonic() + seconds
    while not (value := condition()):
        assert time.monotonic() < end, f"waited {seconds} s for {what}"
        time.sleep(0.05)
    return value


def isolate():
    """Restarts this program in namespaces that take all processes, mounts and links with them."""
    if os.getpid() == 1:
        run("mount", "-t", "tmpfs", "none", "/run")
        run("ip", "link", "set", "lo", "up")
        run("ip", "link", "add", "switch", "type", "bridge")
        run("ip", "address", "add", f"{OBSERVER}/24", "dev", "switch")
        run("ip", "link", "set", "switch", "up")
        return
    if os.geteuid() != 0 or not Path("/dev/loop-control").exists():
        print("SKIPPED: failover; network namespaces and loop devices need root")
        sys.exit(77)
    with tempfile.TemporaryDirectory(prefix="hyps-failover.", dir="/var/tmp") as folder:
        sys.exit(subprocess.run(
            ["unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc",
             sys.executable, "-B", *sys.argv],
            env={**os.environ, "TMPDIR": folder, "HOME": folder, "XDG_CACHE_HOME": folder}
        ).returncode)


class Machine:
    def __init__(self, site, number):
        self.site = site
        self.name = f"c{number}"
        self.address = f"10.77.0.{number}"
        self.disk = site.folder / self.name
        self.image = site.image_folder / f"{self.name}.img"
        # `ip netns exec` would copy the mounts, and keep other machines' disks open.
        self.inside = ["nsenter", f"--net=/run/netns/{self.name}"]
        self.processes = {}
        self.settings = {"hub": {}}
        self.join = ""
        self.disk.mkdir()
        run("ip", "netns", "add", self.name)
        run("ip", "link", "add", self.name, "type", "veth", "peer", "eth0", "netns", self.name)
        run("ip", "link", "set", self.name, "master", "switch", "up")
        self.run("ip", "address", "add", f"{self.address}/24", "dev", "eth0")
        for link in "lo", "eth0":
            self.run("ip", "link", "set", link, "up")
        self._new_disk()

    def run(self, *words):
        run(*self.inside, *words)

    def spawn(self, name, *words, **environment):
        with open(self.site.folder / f"{self.name}-{name}.log", "a") as log:
            self.processes[name] = start_child(
                [*self.inside, *map(str, words)], stdout=log, stderr=log,
                env={**os.environ, "XDG_CACHE_HOME": str(self.disk), **environment},
                start_new_session=True)

    def start_service(self, service, **settings):
        own = {"hub": {"data_folder": self.disk / "hub", "control_name": self.name,
                       "control_join": self.join},
               "worker": {"id": self.name, "zone": "safe", "threads": 1, "memory": "256M"},
               "gateway": {"id": self.name, "http_address": self.address,
                           "loopback_only": "true"}}.get(service, {})
        settings = {**own, **self.site.credentials(self, service),
                    **self.settings.get(service, {}), **settings}
        options = [word for key, value in settings.items() for word in ("--set", f"{key}={value}")]
        self.spawn(service, BIN / f"hyps-{service}", *options,
                   HYPS_SESSIONS_FOLDER=str(self.disk / "broker"),
                   **(self.site.hub_environment if service == "hub" else {}))

    def start(self):
        """Starts whatever does not run."""
        for name in "broker", *self.site.services:
            if name in self.processes and self.processes[name].poll() is None:
                continue
            if name == "broker":
                closed = self.site.folder / f"{self.name}-certs/mosquitto.conf"
                self.spawn(name, BIN / "hyps-gateway", "--launch-broker",
                           closed if self.site.certs else self.site.broker_settings,
                           self.site.folder / f"{self.name}-run", "mosquitto",
                           HYPS_SESSIONS_FOLDER=str(self.disk / "broker"))
            else:
                self.start_service(name)

    def signal(self, number, *names):
        """Signals the named processes, or all of them with their children."""
        for name, process in self.processes.items():
            if process.poll() is None and (name in names or not names):
                (os.kill if names else os.killpg)(process.pid, number)

    def kill(self, *names):
        self.signal(signal.SIGKILL, *names)
        for name in names or self.processes:
            self.processes[name].wait()

    def unplug(self):
        run("ip", "link", "set", self.name, "nomaster")

    def drop_from(self, other):
        self.run("iptables", "-A", "INPUT", "-s", other.address, "-j", "DROP")

    def reconnect(self):
        run("ip", "link", "set", self.name, "master", "switch")
        self.run("iptables", "-F")

    def cut_power(self):
        """The disk loses everything that was not synced. Call restore_power() next."""
        self.unplug()
        self.signal(signal.SIGSTOP)
        disk = os.open(self.disk, os.O_RDONLY)
        fcntl.ioctl(disk, EXT4_SHUTDOWN, struct.pack("I", WITHOUT_FLUSH))
        os.close(disk)

    def restore_power(self):
        self._unmount()
        run("mount", "-o", "loop", self.image, self.disk)
        self.reconnect()

    def wipe(self):
        self._unmount()
        self._new_disk()

    def slow_syncs(self, milliseconds):
        """Delays the syncs of the hub and of etcd until the process `strace` is stopped."""
        pids = self.pids("hub")
        self.spawn("strace", "strace", "-f", "-o", "/dev/null", "-e", "trace=fsync,fdatasync", "-e",
                   f"inject=fsync,fdatasync:delay_enter={milliseconds}ms",
                   *(f"--attach={pid}" for pid in pids))
        wait_until(lambda: all("TracerPid:\t0\n" not in Path(f"/proc/{pid}/status").read_text()
                               for pid in pids), "strace to attach")

    def pids(self, name):
        listed = subprocess.run(["pgrep", "--session", str(self.processes[name].pid)],
                                capture_output=True, text=True)
        return listed.stdout.split()

    def resident_mb(self):
        """Of the hub with its etcd."""
        return sum(int(line.split()[1]) / 1024 for pid in self.pids("hub")
                   for line in Path(f"/proc/{pid}/status").read_text().splitlines()
                   if line.startswith("VmRSS"))

    def remove(self):
        self._unmount()
        self.image.unlink()
        run("ip", "link", "delete", self.name)
        run("ip", "netns", "delete", self.name)

    def _unmount(self):
        self.kill()
        wait_until(lambda: subprocess.run(["umount", "--quiet", self.disk],
                                          stderr=subprocess.DEVNULL).returncode == 0, "umount")

    def _new_disk(self):
        self.image.unlink(missing_ok=True)
        run("truncate", "--size", "4G", self.image)
        run("mkfs.ext4", "-q", self.image)
        run("mount", "-o", "loop", self.image, self.disk)


class Site:
    """The first machine starts as a single hub, and the others join it. Disks in memory do not
    wait for what other programs write to the host's disk."""

    def __init__(self, services=("hub", "manager", "voter", "worker"), disks_in_memory=False):
        self._folder = tempfile.TemporaryDirectory()
        self.folder = Path(self._folder.name)
        self.image_folder = Path("/run") if disks_in_memory else self.folder
        self.services = services
        self.hub_environment = {}
        self.cli_environment = {}
        self.credentials = lambda machine, service: {}
        self.broker_settings = self.folder / "mosquitto.conf"
        settings = (ROOT / "deploy/mosquitto.conf").read_text().partition("listener 8080")[0]
        self.broker_settings.write_text("user root\n" + settings.replace("1883", "1883 0.0.0.0"))
        self.certs, self.login = None, None
        self.machines = [Machine(self, number) for number in (1, 2, 3)]
        self.broker = ",".join(f"{machine.address}:1883" for machine in self.machines)
        for machine in self.machines[1:]:
            machine.join = self.broker

    def close_to_strangers(self, passwords="plain"):
        """Closes the cluster, as an installation does. Only the first machine has the key."""
        self.certs = self.folder / "c1-certs"
        self.hyps("certs", "init", "--folder", self.certs, "--passwords", passwords,
                  "--broker-settings", self.broker_settings)
        for machine in self.machines:
            self.hyps("certs", "issue", machine.name, "--as", "worker", "--folder", self.certs)
        for machine in self.machines[1:]:
            copy = shutil.copytree(self.certs, self.folder / f"{machine.name}-certs",
                                   ignore=shutil.ignore_patterns("ca.key", "*.json"))
            self.hyps("certs", "upgrade", "--folder", copy)
            machine.join = machine.join.replace("1883", "8883")

        def credentials(machine, service):
            name = machine.name if service == "worker" else service
            return {"broker_port": 8883,
                    "broker_certificate": self.folder / f"{machine.name}-certs/{name}/{name}.crt"}
        self.credentials = credentials
        self.cli_environment = {"HYPS_BROKER_CERTIFICATE": f"{self.certs}/operator/operator.crt"}
        self.broker = "mqtts://" + self.broker.replace("1883", "8883")
        passwords = json.loads((self.certs / "passwords.json").read_text())
        self.login = "app", passwords["app"]["password"]

    def __enter__(self):
        return self

    def __exit__(self, error, *_):
        for log in sorted(self.folder.glob("*.log")) if error else ():
            lines = [line for line in log.read_text().splitlines() if " job.acc" not in line
                     and " job.fin" not in line and " job.res" not in line]
            print(f"== {log.name}", *lines[-(25 if "hub" in log.name else 5):], sep="\n")
        for machine in self.machines:
            machine.remove()
        self._folder.cleanup()

    def hyps(self, *words, broker=None, check=True):
        done = subprocess.run([BIN / "hyps", "--broker", broker or self.broker, *map(str, words)],
                              capture_output=True, text=True, timeout=120,
                              env={**os.environ, **self.cli_environment})
        assert done.returncode == 0 or not check, f"hyps {words}: {done.stdout}{done.stderr}"
        return done

    def status(self):
        done = self.hyps("get", "status", "-o", "json", check=False)
        return json.loads(done.stdout) if done.returncode == 0 else {}

    def deploy(self, *options):
        return self.hyps("deploy", ROOT / "models/shapes.onnx", *options)

    def wait_until_redundant(self):
        """Returns the leader, followed by the other machines."""
        def find_leader():
            time.sleep(0.2)
            control = self.status().get("control", {})
            return control.get("survives_failure") and control["leader"]
        leader = wait_until(find_leader, "three healthy control nodes", 90)
        return sorted(self.machines, key=lambda machine: machine.name != leader)

    def heal(self):
        for machine in self.machines:
            machine.reconnect()
            machine.signal(signal.SIGKILL, "strace")  # It can hang while it detaches itself.
            machine.signal(signal.SIGCONT)
            machine.start()
        return self.wait_until_redundant()
