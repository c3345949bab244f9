#!/usr/bin/python3
"""Runs the containers' cluster without an engine, and has deploy/secure.sh turn it secure.

    tests/package/compose.py build/release/bin

The services of deploy/compose.yaml run as docker-compose reads them (commands, environment, health checks), as processes in
a network and a view of the files of their own. Exit code 77, with the reason: this machine cannot.
"""

import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any, Dict, List

ROOT = Path(__file__).resolve().parent.parent.parent
INSIDE = "HYPS_COMPOSE_INSIDE"
SKIPPED = 77
PATIENCE_S = 90
Services = Dict[str, Any]


def say(text: str) -> None:
    print(f"compose: {text}", flush=True)


def config(files: List[str], folder: Path) -> Services:
    """What docker-compose makes of the files."""
    words = [word for file in files for word in ("-f", str(folder / file))]
    text = subprocess.run(["docker-compose", *words, "--profile", "authority", "--profile", "cameras", "config"], capture_output=True, text=True, check=True, cwd=folder).stdout
    import yaml  # only where the test runs
    services: Services = yaml.safe_load(text)["services"]
    return services


class Engine:
    """Starts and ends what secure.sh asks docker-compose for; it is called by its stand-in, too."""

    def __init__(self, deploy: Path) -> None:
        self.deploy = deploy
        self.running: Dict[str, "subprocess.Popen[bytes]"] = {}

    def environment(self, service: Any) -> Dict[str, str]:
        own = {name: str(value) for name, value in service.get("environment", {}).items()}
        return {"PATH": os.environ["PATH"], "HOME": "/tmp", "HYPS_DATA_FOLDER": "/var/lib/hyps/hub"} | own

    def up(self, services: Services) -> None:
        for process in self.running.values():
            process.terminate()
        for process in self.running.values():
            process.wait()
        for name in ("mosquitto", "hub", "manager", "voter", "gateway", "worker1", "worker2", "worker3", "worker4"):
            self.start(name, services[name])

    def start(self, name: str, service: Any) -> None:
        command = [word.replace("$$", "$") for word in service["command"]]
        log = open(f"/tmp/{name}.log", "ab")
        self.running[name] = subprocess.Popen(command, env=self.environment(service) | {"HYPS_CACHE_DIR": f"/tmp/{name}"}, stdout=log, stderr=log)
        self.wait_healthy(name, service)

    def wait_healthy(self, name: str, service: Any) -> None:
        test = [word.replace("$$", "$") for word in service["healthcheck"]["test"]]
        command = test[1:] if test[0] == "CMD" else ["sh", "-c", test[1]]
        end = time.monotonic() + PATIENCE_S
        while subprocess.run(command, env=self.environment(service), capture_output=True).returncode != 0:
            if time.monotonic() > end or self.running[name].poll() is not None:
                sys.exit(f"compose: {name} is not healthy:\n" + Path(f"/tmp/{name}.log").read_text()[-2000:])
            time.sleep(0.2)


def ask(broker: str, certificate: str = "") -> str:
    environment = {"PATH": os.environ["PATH"], "HOME": "/tmp", "HYPS_BROKER": broker, "HYPS_BROKER_CERTIFICATE": certificate}
    outcome = subprocess.run(["hyps", "infer", str(ROOT / "models/images/star.jpg")], env=environment, capture_output=True, text=True)
    return outcome.stdout + outcome.stderr


def expect_http(status: int, scheme: str, *options: str) -> None:
    said = subprocess.run(["curl", "--silent", "--retry", "5", "--write-out", "%{http_code}", "--data-binary", f"@{ROOT}/models/images/star.jpg",
                           *options, f"{scheme}://127.0.0.1:32168/v1/models/shapes/infer"], capture_output=True, text=True).stdout
    assert said.endswith(str(status)), said
    assert status != 200 or json.loads(said.splitlines()[-2])["top"][0]["label"] == "star", said


def inside(folder: Path) -> None:
    deploy = folder / "deploy"
    engine = Engine(deploy)
    say("a cluster without certificates")
    engine.up(config(["compose.yaml"], deploy))
    subprocess.run(["hyps", "--broker", "127.0.0.1:1883", "deploy", str(ROOT / "models/shapes.onnx")], check=True, env={"PATH": os.environ["PATH"], "HOME": "/tmp"})
    assert " star " in ask("127.0.0.1:1883")
    expect_http(200, "http")
    key = subprocess.check_output(["hyps", "--broker", "127.0.0.1:1883", "key", "add", "test"], text=True).strip()

    say("with a user name for the broker, the gateway asks for a key")
    (deploy / ".env").write_text("BROKER_USERNAME=hyps\n")
    engine.up(config(["compose.yaml"], deploy))
    expect_http(200, "http", "--oauth2-bearer", key)
    expect_http(401, "http")
    (deploy / ".env").unlink()

    say("secure.sh")
    # `run` does its work here; of what else is asked, this test does the same.
    stand_in = folder / "engine/docker-compose"
    stand_in.write_text('#!/bin/bash\nwhile [[ $1 == -f ]]; do shift 2; done\n'
                        f'echo "$*" >>{folder}/asked\n[[ $1 != run ]] || {{ while [[ $1 != authority ]]; do shift; done; shift; exec "$@"; }}\n')
    stand_in.chmod(0o755)
    subprocess.run([deploy / "secure.sh"], check=True, env=os.environ | {"PATH": f"{folder}/engine:{os.environ['PATH']}"})
    assert "up --detach" in (folder / "asked").read_text()
    for private in deploy.glob("certs/**/*.key"):
        assert private.stat().st_mode & 0o007 == 0, f"anybody can read {private}"

    say("the same cluster with certificates")
    engine.up(config(["compose.yaml", "compose.secure.yaml"], deploy))
    operator = str(deploy / "certs/operator/operator.crt")
    said = ask("mqtts://127.0.0.1:8883", operator)
    assert " star " in said, said
    https = ("https", "--cacert", str(deploy / "certs/ca.crt"))
    expect_http(200, *https, "--oauth2-bearer", key)
    expect_http(401, *https)
    assert "no MQTT broker" in ask("127.0.0.1:1883")
    subprocess.run([deploy / "secure.sh", "issue", "alice"], check=True, env=os.environ | {"PATH": f"{folder}/engine:{os.environ['PATH']}"})
    engine.running["mosquitto"].send_signal(signal.SIGHUP)  # as secure.sh has asked the engine
    python = f"import hyps\nwith hyps.Cluster() as cluster: print(cluster.infer('{ROOT}/models/images/star.jpg', 'shapes')['top'][0]['label'])"
    said = subprocess.run(["/usr/bin/python3", "-c", python], capture_output=True, text=True, env={
        "PYTHONPATH": str(ROOT / "deploy/clients/python"), "HYPS_BROKER": "mqtts://127.0.0.1:8883", "PYTHONDONTWRITEBYTECODE": "1",
        "HYPS_BROKER_CERTIFICATE": str(deploy / "certs/alice/alice.crt")})
    assert said.stdout == "star\n", said.stderr

    say("workers of another machine")
    os.environ["BROKER_HOST"] = "mosquitto"
    others = config(["compose.worker.yaml", "compose.worker.secure.yaml"], deploy)
    for name, worker in (("second-1", "worker1"), ("second-2", "worker2")):
        subprocess.run([deploy / "secure.sh", "issue", name, "--as", "worker"], check=True, env=os.environ | {"PATH": f"{folder}/engine:{os.environ['PATH']}"})
        engine.running["mosquitto"].send_signal(signal.SIGHUP)
        engine.start(name, others[worker])
    workers = subprocess.run(["hyps", "get", "workers"], capture_output=True, text=True, env={
        "PATH": os.environ["PATH"], "HOME": "/tmp", "HYPS_BROKER": "mqtts://127.0.0.1:8883", "HYPS_BROKER_CERTIFICATE": operator}).stdout
    assert "second-2  online" in workers, workers

    say("that machine's gateway starts only in the safe zone")
    gateway = others["gateway"]
    refused = subprocess.run([word.replace("$$", "$") for word in gateway["command"]], env=engine.environment(gateway),
                             capture_output=True, text=True, timeout=PATIENCE_S)
    assert "WORKER_ZONE=safe" in refused.stderr, refused.stderr
    subprocess.run([deploy / "secure.sh", "issue", "second-gateway", "--as", "gateway"], check=True, env=os.environ | {"PATH": f"{folder}/engine:{os.environ['PATH']}"})
    engine.running["mosquitto"].send_signal(signal.SIGHUP)
    os.environ["WORKER_ZONE"] = "safe"
    engine.start("second-gateway", config(["compose.worker.yaml", "compose.worker.secure.yaml"], deploy)["gateway"])
    for process in engine.running.values():
        process.terminate()
    say("passed")


def main() -> int:
    programs = Path(sys.argv[1]).resolve()
    if os.environ.get(INSIDE):
        inside(Path(os.environ[INSIDE]))
        return 0
    missing = [name for name in ("docker-compose", "mosquitto_sub", "unshare") if not shutil.which(name)]
    if os.geteuid() != 0 or missing:
        say(f"SKIPPED: needs root, docker-compose, mosquitto-clients, unshare; missing: {missing}")
        return SKIPPED
    with tempfile.TemporaryDirectory(prefix="hyps-compose.") as name:
        folder = Path(name)
        shutil.copytree(ROOT / "deploy", folder / "deploy")
        shutil.rmtree(folder / "deploy/certs", ignore_errors=True)
        (folder / "deploy/.env").unlink(missing_ok=True)
        for entry in ("bin", "engine", "etc", "lib", "tmp", "run"):
            (folder / entry).mkdir()
        shutil.copy(ROOT / "docker/health", folder / "bin/hyps-health")
        shutil.copy(ROOT / "docker/start", folder / "bin/hyps-start")
        settings = (ROOT / "deploy/mosquitto.conf").read_text().partition("listener 8080")[0]
        (folder / "etc/mosquitto.conf").write_text(settings + "user root\n")
        (folder / "etc/hosts").write_text("127.0.0.1 localhost mosquitto\n")
        (folder / "run/broker_password").touch()
        # What containers see where.
        script = f"""set -e
ip link set lo up
mount --bind {folder}/etc/hosts /etc/hosts
mkdir -p {folder}/deploy/certs
mount -t tmpfs tmpfs /run && mkdir -p /run/secrets && cp {folder}/run/broker_password /run/secrets/
mkdir -p /etc/hyps /var/lib/hyps
mount -t tmpfs tmpfs /etc/hyps && mount -t tmpfs tmpfs /var/lib/hyps
cp {folder}/etc/mosquitto.conf /etc/hyps/ && mkdir /etc/hyps/certs && mount --bind {folder}/deploy/certs /etc/hyps/certs
exec "$@"
"""
        environment = os.environ | {INSIDE: name, "PATH": f"{folder}/bin:{programs}:/usr/sbin:{os.environ['PATH']}"}
        return subprocess.run(["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", "bash", "-c", script, "inside",
                               sys.executable, __file__, str(programs)], env=environment).returncode


if __name__ == "__main__":
    sys.exit(main())
