"""Prints what the playbooks need to know about this machine, as JSON. It changes nothing."""
import json
import os
import re
import shutil
import socket
import subprocess
from pathlib import Path

PACKAGES = ["apparmor", "etcd-server", "ffmpeg", "hyps", "keepalived", "mosquitto-clients"]


def text_of(path: str) -> str:
    return Path(path).read_text() if os.path.exists(path) else ""


def output_of(command: str) -> str:
    return subprocess.run(command, shell=True, capture_output=True, text=True).stdout.strip()


def listening_ports() -> list[int]:
    rows = [line.split() for name in ("tcp", "tcp6")
            for line in text_of(f"/proc/net/{name}").splitlines()[1:]]
    return sorted({int(row[1].split(":")[1], 16) for row in rows if row[3] == "0A"})


def compose_command() -> str:
    return next((command for command in ("docker compose", "docker-compose")
                 if output_of(f"{command} version --short")), "")


def authority() -> str:
    """What kind of cluster this machine's authority serves. It is empty if there is none."""
    if not os.path.exists("/etc/hyps/certs/identities.json"):
        return ""
    policy = text_of("/etc/hyps/certs/hyps-access/policy").splitlines()
    if policy:
        return "closed" if json.loads(policy[1])["passwords"] == "plain" else "secure"
    return "secure" if os.path.isfile("/etc/hyps/certs/acl") else "closed"


def images() -> list[str]:
    """The image in the settings, and those of the containers."""
    return re.findall(r"(?m)^IMAGE=(.*)", text_of("/opt/hyps/.env")) + output_of(
        "docker ps --all --filter label=com.docker.compose.project=hyps "
        "--filter 'name=^hyps-(broker|hub|manager|voter|gateway|worker)$' --quiet | "
        "xargs --no-run-if-empty docker inspect --format {{.Config.Image}}").split()


def main() -> None:
    system = dict(line.replace('"', "").split("=", 1)
                  for line in text_of("/etc/os-release").splitlines() if "=" in line)
    folders = ["/opt", "/var/lib", "/var/lib/docker", "/var/lib/hyps", "/var/tmp"]
    print(json.dumps({
        "hostname": socket.gethostname().split(".")[0],
        "routed_address": "".join(
            output_of("ip -4 route show default").partition(" src ")[2].split()[:1]),
        "subnets": re.findall(r"(?m)^[\d.]+/\d+", output_of("ip -4 route show scope link")),
        "keepalived_addresses": re.findall(r"(?m)^[^#!\n]*?\b(\d+(?:\.\d+){3})", output_of(
            "cat /etc/keepalived/keepalived.conf")),
        "runs_floating_address": output_of("systemctl is-active hyps-floating-address") == "active",
        "architecture": output_of("dpkg --print-architecture"),
        "system": system.get("ID", "unknown"),
        "release": system.get("VERSION_ID", ""),
        "memory_mb": int(text_of("/proc/meminfo").split()[1]) // 1024,
        "free_mb": min(shutil.disk_usage(f).free for f in folders if os.path.isdir(f)) >> 20,
        "has_memory_cgroup": "memory" in text_of("/sys/fs/cgroup/cgroup.controllers").split()
        or os.path.exists("/sys/fs/cgroup/memory/memory.limit_in_bytes"),
        # Debian's own kernel ignores the option, and then another reboot would not help.
        "has_kernel_options": os.path.exists("/boot/firmware/cmdline.txt")
        and "cgroup_enable=memory" not in text_of("/proc/cmdline"),
        "has_docker": shutil.which("dockerd") is not None,
        "authority": authority(),
        "runs_package": os.path.exists("/etc/hyps/broker"),
        "runs_hub": output_of("systemctl is-active hyps-hub") == "active",
        "images": images(),
        "package_digest": "".join(file.name.removeprefix("installed-")
                                  for file in Path("/opt/hyps").glob("installed-*")),
        "compose": compose_command(),
        "installed": [name for name in PACKAGES if "installed" == output_of(
            f"dpkg-query --show --showformat='${{db:Status-Status}}' {name}")],
        "ports": listening_ports(),
        "record": json.loads(text_of("/opt/hyps/machine.json") or "{}"),
    }))


main()
