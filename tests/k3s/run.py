#!/usr/bin/python3
"""Checks the manifests in deploy/k3s without a cluster, against the types of Debian's python3-kubernetes and the
programs' settings. As root, it also runs their commands and probes as local processes (pods.py).

    tests/k3s/run.py build/release/bin     exit code 77: python3-kubernetes is missing
"""

import os
import re
import subprocess
import sys
from pathlib import Path
from typing import Any

import yaml

sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).resolve().parents[1] / "package"))
import containers  # noqa: E402
import pods  # noqa: E402

try:
    from kubernetes import client
except ImportError:
    print("SKIPPED: k3s' manifests; there is no python3-kubernetes: deploy/install.sh test")
    sys.exit(77)

ROOT = Path(__file__).resolve().parent.parent.parent
PLAIN = {"str": str, "int": int, "bool": bool}


def check(value: Any, kind: str, where: str) -> None:
    """That `value` is a `kind` as Kubernetes' API describes it, and that nothing it needs is missing."""
    inner = re.fullmatch(r"list\[(.*)\]|dict\(str, (.*)\)", kind)
    if inner and inner[1]:
        assert isinstance(value, list), f"{where}: not a list"
        for index, entry in enumerate(value):
            check(entry, inner[1], f"{where}[{index}]")
    elif inner:
        for key, entry in value.items():
            check(entry, inner[2], f"{where}.{key}")
    elif kind in PLAIN:
        assert type(value) is PLAIN[kind], f"{where}: {value!r} is no {kind}"
    elif kind != "object":
        model = getattr(client, kind)
        attributes = {written: name for name, written in model.attribute_map.items()}
        assert isinstance(value, dict), f"{where}: {value!r} is no {kind}"
        assert value.keys() <= attributes.keys(), f"{where}: {kind} has no {value.keys() - attributes.keys()}"
        for key, entry in value.items():
            check(entry, model.openapi_types[attributes[key]], f"{where}.{key}")
        model(**{attributes[key]: entry for key, entry in value.items()})  # raises if one is missing


def check_container(container: dict[str, Any], volumes: set[str], programs: Path) -> None:
    name = container["name"]
    is_service = container["command"][0] == "hyps-start"
    for needed in ("readinessProbe", "livenessProbe"):
        assert needed in container or not is_service, f"{name} has no {needed}"
    assert container["resources"]["limits"].keys() == {"cpu", "memory"}, f"{name} is not limited"
    assert {mount["name"] for mount in container.get("volumeMounts", [])} <= volumes, f"{name} mounts what is not there"
    program = container["command"][1]
    if program in ("hyps-hub", "hyps-manager", "hyps-gateway", "hyps-worker"):
        assert "/var/tmp" in (mount["mountPath"] for mount in container["volumeMounts"]), f"{name} cannot write temporary files"
    if program.startswith("hyps-"):
        known = subprocess.run([programs / program, "--print-config"], capture_output=True, text=True, check=True).stdout
        for variable in container["env"]:
            assert f"Environment: {variable['name']}\n" in known, f"{program} does not know {variable['name']}"


def check_all(manifests: list[dict[str, Any]], programs: Path) -> None:
    for manifest in manifests:
        check(manifest, f"V1{manifest['kind']}", manifest["kind"])
    workloads = [manifest for manifest in manifests if "template" in manifest.get("spec", {})]
    labels = [workload["spec"]["template"]["metadata"]["labels"] for workload in workloads]
    for manifest in manifests:
        if manifest["kind"] == "Service":
            assert manifest["spec"]["selector"] in labels, "the service leads nowhere"
    for workload, own in zip(workloads, labels):
        spec = workload["spec"]
        assert spec["selector"]["matchLabels"] == own, f"{workload['metadata']['name']} does not know its own pods"
        volumes = {volume["name"] for volume in spec["template"]["spec"]["volumes"]}
        volumes |= {claim["metadata"]["name"] for claim in spec.get("volumeClaimTemplates", [])}
        for container in spec["template"]["spec"]["initContainers"] + spec["template"]["spec"]["containers"]:
            check_container(container, volumes, programs)
    print(f"k3s: {len(manifests)} manifests are right")


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    programs = Path(sys.argv[1]).resolve()
    manifests = [manifest for file in sorted((ROOT / "deploy/k3s").glob("*.yaml")) for manifest in yaml.safe_load_all(file.read_text())]
    if containers.INSIDE not in os.environ:
        check_all(manifests, programs)
    if containers.can_isolate():
        sys.exit(containers.isolate(lambda machine: pods.test(machine, manifests), programs))
    print("SKIPPED: the commands of k3s' manifests; they need root, mosquitto-clients, curl and unshare")


if __name__ == "__main__":
    main()
