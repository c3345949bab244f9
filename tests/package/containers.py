"""Runs containers without an engine, as processes with their own user, root folder and mounts.

They share one private network, in which every name of a service stands for 127.0.0.1.
"""

import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Callable

ROOT = Path(__file__).resolve().parents[2]
INSIDE = "HYPS_CONTAINERS_INSIDE"
PATIENCE_S = 90
UID = 10001
STAR = "/usr/local/share/hyps/models/images/star.jpg"
SHAPES = "/usr/local/share/hyps/models/shapes.onnx"


def can_isolate() -> bool:
    return os.geteuid() == 0 and all(map(shutil.which, ("mosquitto_sub", "curl", "unshare")))


def isolate(test: Callable[["Machine"], None], programs: Path) -> int:
    """Restarts this script in its own namespaces, and runs `test`. No process outlives that."""
    if INSIDE in os.environ:
        test(Machine(Path(os.environ[INSIDE]), programs))
        return 0
    with tempfile.TemporaryDirectory(prefix="hyps-containers.") as folder:
        return subprocess.run(
            [
                "unshare",
                "--net",
                "--mount",
                "--pid",
                "--fork",
                "--kill-child",
                "--mount-proc",
                sys.executable,
                "-B",
                *sys.argv,
            ],
            env=os.environ | {INSIDE: folder},
        ).returncode


def wait_for(what: str, condition: Callable[[], Any]) -> None:
    end = time.monotonic() + PATIENCE_S
    while not condition():
        assert time.monotonic() < end, f"waited for {what}"
        time.sleep(0.2)


@dataclass
class Container:
    name: str
    command: list[str]
    environment: dict[str, str] = field(default_factory=dict)
    mounts: list[tuple[Path, str, bool]] = field(
        default_factory=list
    )  # The source, the target, and whether it is read-only.
    user: int = UID


class Machine:
    def __init__(self, folder: Path, programs: Path) -> None:
        self.folder, self.programs, self.image = folder, programs, folder / "image"
        self.running: dict[str, "subprocess.Popen[bytes]"] = {}
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        for name in (
            "dev",
            "proc",
            "usr",
            "tmp",
            "etc/hyps",
            "local/bin",
            "local/sbin",
            "local/share/hyps/page",
        ):
            (self.image / name).mkdir(parents=True)
        for name in "bin", "sbin", "lib", "lib64":
            (self.image / name).symlink_to(f"usr/{name}")
        shutil.copytree("/etc/alternatives", self.image / "etc/alternatives", symlinks=True)
        shutil.copy("/etc/ld.so.cache", self.image / "etc")
        shutil.copy(ROOT / "deploy/mosquitto.conf", self.image / "etc/hyps")
        shutil.copytree(
            ROOT / "models",
            self.image / "local/share/hyps/models",
            ignore=lambda _, names: [
                name for name in names if name.endswith(".onnx") and name != "shapes.onnx"
            ],
        )
        (self.image / "etc/passwd").write_text(
            f"root:x:0:0::/:/bin/sh\nhyps:x:{UID}:{UID}::/var/lib/hyps:/bin/sh\n"
        )
        (self.image / "etc/hosts").write_text(
            "127.0.0.1 localhost mosquitto broker kubernetes.default.svc\n"
        )
        dockerfile = (ROOT / "docker/Dockerfile").read_text()
        for sources, name in re.findall(
            r"(?m)^COPY (docker/.*) /usr/local/s?bin/(.*)$", dockerfile
        ):
            for source in sources.split():
                shutil.copy(ROOT / source, self.image / "local/sbin" / name)
        self.environment = dict(
            word.split("=") for word in re.findall(r"(?m)^ENV (.*)", dockerfile)[0].split()
        )

    def volume(self, name: str, user: int = 0) -> Path:
        path = self.folder / "volumes" / name
        if not path.exists():
            path.mkdir(parents=True)
            os.chown(path, user, user)
        return path

    def words_for(self, container: Container, command: list[str]) -> list[str]:
        root = self.image
        lines = [f"mount --rbind /{name} {root}/{name}" for name in ("dev", "proc", "usr")]
        lines += [f"mount -t tmpfs tmpfs {root}/{name}" for name in ("tmp", "dev/shm")]
        lines += [
            f"mount --bind {root}/local {root}/usr/local",
            f"mount --bind {self.programs} {root}/usr/local/bin",
        ]
        for source, target, is_read_only in sorted(container.mounts, key=lambda mount: mount[1]):
            lines += [
                f"mkdir -p {root}{target}",
                f"mount --bind -o {'ro' if is_read_only else 'rw'} {source} {root}{target}",
            ]
        environment = {
            "PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin",
            "HOME": "/var/lib/hyps",
            **self.environment,
            **container.environment,
        }
        lines.append(
            shlex.join(
                [
                    "exec",
                    "chroot",
                    f"--userspec=+{container.user}:+{container.user}",
                    "--groups=",
                    str(root),
                    "env",
                    "-i",
                    *map("=".join, environment.items()),
                    *command,
                ]
            )
        )
        return ["unshare", "--mount", "sh", "-ec", "\n".join(lines)]

    def run(self, container: Container, *command: str) -> "subprocess.CompletedProcess[str]":
        """Runs a command as `docker exec` does, or else the container's own to its end."""
        return subprocess.run(
            self.words_for(container, list(command) or container.command),
            text=True,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            timeout=PATIENCE_S,
        )

    def output(self, container: Container, *command: str) -> str:
        outcome = self.run(container, *command)
        assert outcome.returncode == 0, f"{container.name} {command}: {outcome.stdout}"
        return outcome.stdout

    def start(self, container: Container, probe: list[str]) -> None:
        log = self.folder / f"{container.name}.log"
        with log.open("wb") as file:
            process = subprocess.Popen(
                self.words_for(container, container.command), stdout=file, stderr=file
            )
        self.running[container.name] = process

        def is_ready() -> bool:
            assert process.poll() is None, f"{container.name} has ended:\n{log.read_text()[-2000:]}"
            return not probe or self.run(container, *probe).returncode == 0

        wait_for(f"{container.name} to pass {probe}", is_ready)

    def stop(self, *names: str) -> None:
        for name in names or reversed(list(self.running)):
            process = self.running.pop(name)
            process.terminate()
            process.wait()

    def keys_of(self, container: Container) -> set[str]:
        """The holders whose private keys are anywhere in the container's mounts."""
        return {
            key.parent.name for source, _, _ in container.mounts for key in source.rglob("*.key")
        }

    def run_printed_commands(self, access: str, authority: Container) -> None:
        """Checks that the commands from `hyps access` get results, but only with the password."""
        client = Container(
            "client", [], mounts=authority.mounts, user=authority.user
        )  # It may need ca.crt.
        sub, pub, curl = (
            re.findall(rf"(?m)^  ({name} .*)", access)[0]
            for name in ("mosquitto_sub", "mosquitto_pub", "curl")
        )
        for line in f"{sub} -E && {pub} && {sub} -C 1 -W 60", f"{curl} --silent --retry 9":
            assert '"label":"star"' in self.output(client, "sh", "-c", line), line
        assert (
            "ot authori" in self.run(client, "sh", "-c", re.sub(r" -u app -P \S+", "", pub)).stdout
        )
        assert self.output(
            client, "sh", "-c", re.sub(r"-u app:\S+", "-s -w %{http_code}", curl)
        ).endswith("401")
