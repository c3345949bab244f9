"""Runs the manifests' containers and probes as local processes, beside a stand-in for the API."""

import json
import os
import shutil
import ssl
import subprocess
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import Any

from containers import SHAPES, STAR, UID, Container, Machine

FIELDS = {"spec.nodeName": "pi2", "status.hostIP": "127.0.0.1"}


def serve_api(machine: Machine, account: Path, secret: Path) -> None:
    class Handler(BaseHTTPRequestHandler):
        def do_PATCH(self) -> None:
            assert (self.path, self.headers["Authorization"]) == (
                "/api/v1/namespaces/hyps/secrets/token",
                "Bearer account",
            )
            for key, value in json.loads(self.rfile.read(int(self.headers["Content-Length"])))[
                "stringData"
            ].items():
                (secret / key).write_text(value)
            self.send_response_only(200)
            self.send_header("Content-Length", "0")
            self.end_headers()

    certs = machine.folder / "api"
    subprocess.check_output(
        [
            machine.programs / "hyps",
            "certs",
            "init",
            "--folder",
            certs,
            "--host",
            "kubernetes.default.svc",
        ]
    )
    shutil.copy(certs / "ca.crt", account)
    (account / "token").write_text("account")
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(certs / "broker/broker.crt", certs / "broker/broker.key")
    server = HTTPServer(("127.0.0.1", 443), Handler)
    server.socket = tls.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()


class Pod:
    def __init__(self, machine: Machine, workload: dict[str, Any]) -> None:
        self.machine, self.name, self.spec = (
            machine,
            workload["metadata"]["name"],
            workload["spec"]["template"]["spec"],
        )
        self.settings: dict[str, str] = {}  # The ConfigMap of that name.
        self.containers = {
            one["name"]: one for one in self.spec["initContainers"] + self.spec["containers"]
        }

    def volume(self, name: str) -> Path:
        return self.machine.volume(f"{self.name}-{name}", UID)

    def value_of(self, variable: dict[str, Any]) -> str:
        source = variable.get("valueFrom", {})
        if "fieldRef" in source:
            return FIELDS[source["fieldRef"]["fieldPath"]]
        return (
            self.settings.get(source["configMapKeyRef"]["key"], "")
            if source
            else str(variable["value"])
        )

    def __getitem__(self, name: str) -> Container:
        one = self.containers[name]
        container = Container(
            name,
            one["command"],
            {variable["name"]: self.value_of(variable) for variable in one.get("env", [])},
        )
        for mount in one["volumeMounts"]:
            source = self.volume(mount["name"]) / mount.get("subPath", "")
            if not source.exists():  # The kubelet creates it.
                source.mkdir()
                source.chmod(0o777)
            container.mounts.append((source, mount["mountPath"], mount.get("readOnly", False)))
        return container

    def start(self) -> None:
        """Starts a new pod, which has empty temporary volumes."""
        for volume in self.spec["volumes"]:
            if "emptyDir" in volume:
                shutil.rmtree(self.volume(volume["name"]))
        for one in self.spec["initContainers"]:
            self.machine.output(self[one["name"]])
        for one in self.spec["containers"]:
            container = self[one["name"]]
            probes = [
                one[kind]["exec"]["command"]
                for kind in ("readinessProbe", "livenessProbe")
                if "exec" in one.get(kind, {})
            ]
            self.machine.start(container, probes[0] if probes else [])
            for probe in probes[1:]:
                self.machine.output(container, *probe)


def test(machine: Machine, manifests: list[dict[str, Any]]) -> None:
    first, worker = (
        Pod(machine, one) for one in manifests if one["kind"] in ("StatefulSet", "DaemonSet")
    )
    serve_api(machine, first.volume("account"), worker.volume("token"))

    def run_cluster(port: int) -> None:
        first.start()
        worker.start()
        machine.output(first["manager"], "hyps", "deploy", SHAPES)
        access = machine.output(first["authority"], "hyps", "access", "--image", STAR)
        assert f" -p {port} " in access, access
        machine.run_printed_commands(access, first["authority"])
        machine.stop("manager")
        liveness = first.containers["manager"]["livenessProbe"]["exec"]["command"]
        assert machine.run(first["manager"], *liveness).returncode != 0, (
            "the probe misses a service that is offline"
        )
        machine.stop()
        machine.output(first["manager"], *liveness)  # It passes while the broker is down.

    print("k3s: a closed cluster", flush=True)
    run_cluster(1883)
    for name in "broker", "hub", "manager", "voter", "gateway":
        assert machine.keys_of(first[name]) == {name}, name
    assert machine.keys_of(worker["worker"]) == {"pi2"}

    print("k3s: new pods, with the setting `secure`", flush=True)
    token = (worker.volume("token") / "token").read_text()
    first.settings["secure"] = "true"
    run_cluster(8884)
    assert (worker.volume("token") / "token").read_text() == token

    print("k3s: a cluster whose certificates were on a node", flush=True)
    first.settings.clear()
    shutil.rmtree(first.volume("store"))
    node, earlier = machine.folder / "api", first.volume("earlier")
    shutil.copy(node / "hub/hub.crt", earlier)
    assert "Import the certificates" in machine.run(first["setup"]).stdout
    subprocess.run(["tar", "-C", node, "-cf", earlier / "certs.tar", "."], check=True)
    os.chmod(earlier / "certs.tar", 0o644)
    machine.output(first["setup"])
    assert (first.volume("keys") / "hub/hub/hub.crt").read_text() == (
        node / "hub/hub.crt"
    ).read_text()
    assert "listener 8884" in (first.volume("keys") / "broker/mosquitto.conf").read_text()
