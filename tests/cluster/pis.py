"""Machines that stand in for fresh Pis. Each boots Debian 13 from its own root filesystem."""
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "failover"))
from machines import ROOT, isolate, run, wait_until  # noqa: E402

MEMORY_KB = 926_000  # What Linux leaves of a 1 GB Pi.
KERNEL_OPTIONS = "console=tty1 root=PARTUUID=1234abcd-02 rootwait\n"


def output_of(*words):
    return subprocess.run([str(word) for word in words], check=True, text=True,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE).stdout


def make_system(folder, package=None):
    """A system with SSH. apt finds Docker and the package's dependencies without a network."""
    wanted = ("docker.io, docker-cli, docker-compose, docker-registry, apparmor, curl, ffmpeg, "
              "ca-certificates, etcd-server, keepalived, mosquitto-clients, "
              "avahi-daemon, libnss-mdns, dnsmasq-base"
              + (", " + output_of("dpkg-deb", "-f", package, "Depends") if package else ""))
    download = ("apt-get update -qq && apt-get satisfy -qq --download-only "
                f"--no-install-recommends '{wanted.strip()}' >/dev/null")
    run("mmdebstrap", "--quiet", "--variant=apt",
        "--include=systemd-sysv,dbus,openssh-server,sudo,python3,iproute2,hostname,tzdata",
        f'--customize-hook=chroot "$1" sh -c "{download}"',
        '--customize-hook=cd "$1" && mkdir srv/debs && mv var/cache/apt/archives/*.deb srv/debs',
        "trixie", folder)
    run("sh", "-c", 'cd "$0/srv/debs" && dpkg-scanpackages . >Packages 2>/dev/null', folder)
    (folder / "etc/apt/sources.list").write_text("deb [trusted=yes] file:/srv/debs ./\n")
    (folder / "etc/resolv.conf").write_text("")
    run("chroot", folder, "useradd", "--create-home", "--shell", "/bin/bash", "pi")
    (folder / "etc/sudoers.d/pi").write_text("pi ALL=(ALL) NOPASSWD: ALL\n")


def own_cgroups():
    """This process's folder in each hierarchy."""
    for line in Path("/proc/self/cgroup").read_text().splitlines():
        _, controllers, path = line.split(":", 2)
        for name in [controllers.removeprefix("name=")] if controllers else ["unified", ""]:
            folder = Path("/sys/fs/cgroup", name, path[1:])
            if (folder / "cgroup.procs").exists():
                yield folder
                break


class Pi:
    def __init__(self, name, address, system, folder, public_key):
        self.name, self.address = name, address
        self.ipv6_address = "fd77::" + address.rpartition(".")[2]
        self.root = folder / name
        self._process = None
        self._cgroups = [parent / f"{folder.name}-{name}" for parent in own_cgroups()]
        run("cp", "--archive", system, self.root)
        self.write("etc/hostname", f"{name}\n")
        self.write("etc/hosts", f"127.0.0.1 localhost\n127.0.1.1 {name}\n")
        self.write("etc/machine-id", "")
        self.write("home/pi/.ssh/authorized_keys", public_key)
        self.write("boot/firmware/cmdline.txt", KERNEL_OPTIONS)
        self.write("etc/meminfo", f"MemTotal: {MEMORY_KB} kB\nMemAvailable: {MEMORY_KB} kB\n"
                                  f"MemFree: {MEMORY_KB} kB\nSwapTotal: 0 kB\nSwapFree: 0 kB\n")
        # systemd-nspawn mounts version 1 of the cgroups read-only.
        self.write("etc/rc.local", "#!/bin/sh\nmount --bind /etc/meminfo /proc/meminfo\n"
                   "for group in /sys/fs/cgroup/*/; do mount -o remount,bind,rw $group; done\n")
        (self.root / "etc/rc.local").chmod(0o755)
        self.write("etc/systemd/system/containerd.service.d/test.conf",
                   "[Unit]\nAfter=rc-local.service\n")
        run("ip", "netns", "add", name)
        run("ip", "link", "add", name, "type", "veth", "peer", "eth0", "netns", name)
        run("ip", "link", "set", name, "master", "switch", "up")
        run("ip", "-n", name, "address", "add", f"{address}/24", "dev", "eth0")
        run("ip", "-n", name, "address", "add", f"{self.ipv6_address}/64", "dev", "eth0", "nodad")
        run("ip", "-n", name, "link", "set", "eth0", "up")
        # Docker needs this, and cannot set it under systemd-nspawn.
        run("ip", "netns", "exec", name, "sysctl", "--quiet", "net.ipv4.ip_forward=1")

    def write(self, path, text):
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text)

    def ssh(self, command):
        return output_of("ssh", self.name, command)

    def install(self, packages):
        self.ssh("sudo apt-get update -qq && sudo DEBIAN_FRONTEND=noninteractive "
                 f"apt-get install -qq --no-install-recommends {packages}")

    def plug(self, is_connected):
        port = ["master", "switch"] if is_connected else ["nomaster"]
        run("ip", "link", "set", self.name, *port)
        if is_connected:
            self._wait_for("true")

    def _wait_for(self, command):
        wait_until(lambda: subprocess.run(["ssh", self.name, command],
                                          capture_output=True).returncode == 0,
                   f"{self.name} to respond")

    def boot(self):
        for group in self._cgroups:
            group.mkdir()
            for name in "cpuset.cpus", "cpuset.mems":
                if (group / name).exists():
                    (group / name).write_text((group.parent / name).read_text())
            if (group / "memory.limit_in_bytes").exists():
                (group / "memory.limit_in_bytes").write_text(f"{MEMORY_KB}K")
        enter = "".join(f"echo $$ >{group}/cgroup.procs; " for group in self._cgroups)
        with open(f"{self.root}.log", "a") as log:
            self._process = subprocess.Popen(
                ["sh", "-ec", enter + 'exec "$@"', "sh", "systemd-nspawn", "--boot",
                 "--register=no", "--keep-unit", "--resolv-conf=off", "--link-journal=no",
                 f"--network-namespace-path=/run/netns/{self.name}", f"--directory={self.root}",
                 "--timezone=off", "--capability=CAP_NET_ADMIN",
                 "--system-call-filter=@keyring bpf"],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self._wait_for("test /proc/meminfo -ef /etc/meminfo")

    def follow_reboot(self):
        """systemd-nspawn only exits when its machine reboots, so this starts it again."""
        self._process.wait(timeout=600)
        self.cut_power()
        self.boot()

    def cut_power(self):
        """Kills every process. Unlike a real power cut, it keeps writes that were not synced."""
        if self._process and self._process.poll() is None:
            for init in output_of("pgrep", "--parent", self._process.pid).split():
                os.kill(int(init), signal.SIGKILL)
            self._process.wait()
        for group in self._cgroups:
            for folder, _, _ in os.walk(group, topdown=False):
                os.rmdir(folder)


class Pis(list):
    """Boots pi1, pi2 and so on. It requires machines.isolate(), and lets `ssh pi1` reach them."""

    def __init__(self, system, count):
        self.folder = folder = Path(tempfile.mkdtemp())
        run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", folder / "key")
        (folder / "ssh").mkdir()
        (folder / "ssh/test.conf").write_text(
            f"User pi\nIdentityFile {folder}/key\nUserKnownHostsFile {folder}/known_hosts\n"
            "StrictHostKeyChecking accept-new\nLogLevel error\n")
        # The last name belongs to a machine that is switched off.
        addresses = {f"pi{i}": f"10.77.0.{i}" for i in range(1, count + 2)}
        (folder / "hosts").write_text("127.0.0.1 localhost\n" + "".join(
            f"{address} {name}\n" for name, address in addresses.items()))
        run("mount", "--bind", folder / "ssh", "/etc/ssh/ssh_config.d")
        run("mount", "--bind", folder / "hosts", "/etc/hosts")
        self.extend(Pi(name, addresses[name], system, folder, (folder / "key.pub").read_text())
                    for name in list(addresses)[:count])

    def __enter__(self):
        try:
            for pi in self:
                pi.boot()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for pi in self:
            pi.cut_power()
            run("ip", "link", "delete", pi.name)
            run("ip", "netns", "delete", pi.name)
        run("umount", "/etc/ssh/ssh_config.d", "/etc/hosts")
        shutil.rmtree(self.folder)


def cluster_sh(*words, code=0, clone=ROOT):
    done = subprocess.run([clone / "deploy/cluster.sh", *map(str, words)], text=True,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT)
    assert done.returncode == code, done.stdout
    return done.stdout


def ask(pi, what):
    return json.loads(pi.ssh(f"hyps get {what} -o json"))


def run_tests(package=None):
    """Runs the program's tests in isolation. It makes a system, unless HYPS_SYSTEM names one."""
    if "HYPS_SYSTEM" in os.environ:
        isolate()
        unittest.main(verbosity=2)
    with tempfile.TemporaryDirectory(prefix="hyps-system.", dir="/var/tmp") as folder:
        os.environ["HYPS_SYSTEM"] = f"{folder}/root"
        make_system(Path(folder, "root"), package)
        isolate()
