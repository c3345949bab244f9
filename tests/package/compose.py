#!/usr/bin/python3
"""Runs the compose files without an engine: open, closed, with a second machine, and secure.

    tests/package/compose.py build/release/bin

The services have the commands, environment, mounts and health checks that docker-compose reads.
Exit code 77 means that this machine cannot run them.
"""

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

import yaml

sys.dont_write_bytecode = True
from containers import ROOT, SHAPES, STAR, UID, Container, Machine  # noqa: E402
from containers import can_isolate, isolate, wait_for  # noqa: E402

SERVICES = "authority", "mosquitto", "hub", "manager", "voter", "gateway", "worker1"


def say(text: str) -> None:
    print(f"compose: {text}", flush=True)


class Project:
    """Compose files with their settings."""

    def __init__(self, machine: Machine, *files: str, **settings: str) -> None:
        self.machine, self.prefix = machine, Path(files[0]).stem
        words = [word for file in files for word in ("-f", str(machine.folder / file))]
        text = subprocess.check_output(
            ["docker-compose", *words, "--profile", "metrics", "--profile", "cameras", "config"],
            env={"PATH": os.environ["PATH"], **settings},
            text=True,
        )
        self.services: dict[str, Any] = yaml.safe_load(text.replace("$$", "$"))["services"]

    def __getitem__(self, name: str) -> Container:
        service = self.services[name]
        container = Container(
            f"{self.prefix}-{name}",
            service.get("command") or service["entrypoint"],
            {key: str(value) for key, value in service["environment"].items()},
            user=0 if "user" in service else UID,
        )
        for volume in service["volumes"]:
            source, target, mode = (
                volume.split(":") if ":" in volume else (f"{name}-cache", volume, "rw")
            )
            if not source.startswith("/"):
                path = self.machine.volume(
                    f"{self.prefix}-{source}", UID if target.startswith("/var/lib/hyps") else 0
                )
            elif source.startswith(f"{self.machine.folder}/certs"):
                path = self.machine.volume(source)
            else:
                continue
            container.mounts.append((path, target, mode == "ro"))
        return container

    def probe(self, name: str) -> list[str]:
        kind, *words = self.services[name].get("healthcheck", {"test": ["CMD"]})["test"]
        return list(words) if kind == "CMD" else ["sh", "-c", *words]

    def up(self, *names: str) -> None:
        self.machine.output(self["setup"])
        for name in names:
            self.machine.start(self[name], self.probe(name))

    def hyps(self, name: str, *words: str) -> str:
        return self.machine.output(self[name], "hyps", *words)


def check_defaults() -> None:
    text = (ROOT / "deploy/compose.yaml").read_text()
    ports = set(
        re.findall(
            r"\$\{(\w+_PORT):-([^}]*)\}", text + (ROOT / "deploy/compose.secure.yaml").read_text()
        )
    )
    assert ports == set(
        re.findall(r"(?m)^(\w+_PORT)=(\d+)$", (ROOT / "deploy/.env.example").read_text())
    ), ports
    assert len(re.findall(r"HYPS_ZONE: \S*safe", text)) == 4, (
        "the README's cluster needs its workers to vote"
    )


def check_backups(machine: Machine) -> None:
    say("backups leave the hub's volume, and a command cannot save files in /tmp")
    project = Project(machine, "compose.yaml")
    mount = f"{machine.folder}/backups:{project['hub'].environment['HYPS_BACKUP_FOLDER']}:rw"
    assert all(mount in project.services[name]["volumes"] for name in ("setup", "hub"))
    assert not project.services["manager"].get("tmpfs")
    old, backups = machine.volume("old-hub", UID) / "backups", machine.volume("backups")
    setup = project["setup"]
    setup.mounts = [mount for mount in setup.mounts if mount[1] != "/var/lib/hyps/hub"]
    setup.mounts += [(old.parent, "/var/lib/hyps/hub", False), (backups, "/backups", False)]
    for text in "first", "second":
        (old / "monday").mkdir(parents=True)
        (old / "monday/CURRENT").write_text(text)
        machine.output(setup)
        assert not old.exists()
    kept = sorted((file.read_text(), file.stat().st_uid) for file in backups.rglob("CURRENT"))
    assert kept == [("first", UID), ("second", UID)], kept


def check_addresses(machine: Machine) -> None:
    say("only a cluster whose ports are on loopback may be open")
    for bind, is_loopback in {
        "": True,
        "::1": True,
        "0.0.0.0": False,
        "::": False,
        "192.0.2.127": False,
    }.items():
        project = Project(machine, "compose.yaml", "compose.frigate.yaml", BROKER_BIND=bind)
        assert ("needs no credentials" in machine.output(project["setup"])) == is_loopback, bind
        for name in "mosquitto", "hub", "gateway":
            assert (
                "HYPS_LOOPBACK_ONLY=true" in machine.output(project[name], "hyps-start", "env")
            ) == is_loopback, (bind, name)
        assert project.services["prometheus"]["ports"] == ["127.0.0.1:9090:9090/tcp"]
        password = (machine.volume("compose-grafana-password") / "password").read_text().strip()
        grafana = machine.output(
            project["grafana"],
            *(word.replace("/run.sh", "env") for word in project["grafana"].command),
        )
        assert len(password) == 32 and f"GF_SECURITY_ADMIN_PASSWORD={password}\n" in grafana
        assert ("GF_AUTH_ANONYMOUS_ENABLED" in grafana) == (bind == ""), bind
        shutil.rmtree(machine.folder / "volumes")
    failover = Project(machine, "compose.failover.yaml", BROKER_BIND="0.0.0.0")
    assert all(
        port.startswith("127.0.0.1:")
        for service in failover.services.values()
        for port in service.get("ports", [])
    )


def check_second_machine(machine: Machine, first: Project) -> None:
    say("a second machine joins with a token, and its gateway starts only in the safe zone")
    assert (
        "needs a token"
        in machine.run(
            Project(machine, "compose.worker.yaml", BROKER_HOST="mosquitto")["setup"]
        ).stdout
    )
    for zone in "open", "safe":
        token = json.loads(
            first.hyps("authority", "token", "create", "--zone", zone, "-o", "json")
        )["token"]
        second = Project(machine, "compose.worker.yaml", BROKER_HOST="mosquitto", JOIN_TOKEN=token)
        second.up("worker2")
        wait_for(
            f"a worker in the {zone} zone",
            lambda: any(
                (one["id"], one["zone"], one["online"]) == ("second-2", zone, True)
                for one in json.loads(first.hyps("manager", "get", "workers", "-o", "json"))[
                    "workers"
                ]
            ),
        )
        machine.stop(second["worker2"].name)
        if zone == "open":
            assert "safe zone" in machine.run(second["gateway"]).stdout
    first.hyps("authority", "token", "revoke", "all")
    second.up("gateway")  # A token that has been used is not needed again.
    assert [machine.keys_of(second[name]) for name in ("worker1", "gateway")] == [
        {"second-1"},
        {"second-gateway"},
    ]


def test(machine: Machine) -> None:
    for file in ROOT.glob("deploy/compose*.yaml"):
        (machine.folder / file.name).write_text(
            file.read_text().replace("context: ..", "context: .")
        )
    check_defaults()
    check_addresses(machine)

    say("an open cluster")
    project = Project(machine, "compose.yaml")
    project.up(*SERVICES)
    project.hyps("manager", "deploy", SHAPES)
    assert " star " in project.hyps("manager", "infer", STAR)
    machine.stop()

    say("the same cluster, closed")
    project = Project(machine, "compose.yaml", CLOSED="true")
    project.up(*SERVICES)
    machine.run_printed_commands(
        project.hyps("authority", "access", "--image", STAR), project["authority"]
    )
    password = json.loads(project.hyps("authority", "access", "-o", "json"))["password"]
    project.hyps("manager", "deploy", SHAPES, "--name", "other")
    for name in SERVICES[1:]:
        assert machine.keys_of(project[name]) == {name.replace("mosquitto", "broker")}, name
    check_second_machine(machine, project)
    machine.stop()
    assert "is closed" in machine.output(Project(machine, "compose.yaml")["setup"])

    say("the same cluster, secure")
    settings = {"BROKER_SETTINGS": "/etc/hyps/certs/mosquitto.conf"}
    assert "without -f" in machine.run(Project(machine, "compose.yaml", **settings)["setup"]).stdout
    project = Project(machine, "compose.yaml", "compose.secure.yaml", **settings)
    project.up(*SERVICES)
    access = project.hyps("authority", "access", "--image", STAR)
    assert f"-p 8884 --cafile /etc/hyps/certs/ca.crt -u app -P {password}" in access, access
    machine.run_printed_commands(access, project["authority"])
    Project(machine, "compose.worker.yaml", BROKER_HOST="mosquitto").up("worker1")
    for key in machine.folder.rglob("*.key"):
        assert key.stat().st_mode & 0o007 == 0, f"anybody can read {key}"
    check_backups(machine)
    say("passed")


if __name__ == "__main__":
    if not can_isolate() or not shutil.which("docker-compose"):
        say("SKIPPED: needs root, docker-compose, mosquitto-clients, curl and unshare")
        sys.exit(77)
    sys.exit(isolate(test, Path(sys.argv[1]).resolve()))
