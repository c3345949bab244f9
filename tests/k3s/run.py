#!/usr/bin/python3
"""Are deploy/k3s' manifests what Kubernetes takes, and do they fit the programs? Without a cluster: the types are those of
Debian's python3-kubernetes.

    tests/k3s/run.py build/release/bin     exit code 77: python3-kubernetes is missing
"""

import base64
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

import yaml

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
    for needed in ("readinessProbe", "livenessProbe"):
        assert needed in container, f"{name} has no {needed}"
    assert container["resources"]["limits"].keys() == {"cpu", "memory"}, f"{name} is not limited"
    assert {mount["name"] for mount in container.get("volumeMounts", [])} <= volumes, f"{name} mounts what is not there"
    program = container["command"][0]
    if program in ("hyps-hub", "hyps-manager", "hyps-gateway", "hyps-worker"):
        assert "/var/tmp" in (mount["mountPath"] for mount in container["volumeMounts"]), f"{name} cannot write temporary files"
    if program == "hyps-gateway":
        has_tls = any(variable["name"] == "HYPS_BROKER_CERTIFICATE" for variable in container["env"])
        for probe in ("readinessProbe", "livenessProbe"):
            assert (container[probe]["httpGet"].get("scheme") == "HTTPS") == has_tls, f"the gateway's {probe} has the wrong scheme"
    if program.startswith("hyps-"):
        known = subprocess.run([programs / program, "--print-config"], capture_output=True, text=True, check=True).stdout
        for variable in container["env"]:
            if variable["name"].startswith("HYPS_HEALTH_"):
                continue  # of docker/health
            assert f"Environment: {variable['name']}\n" in known, f"{program} does not know {variable['name']}"


def secured(programs: Path) -> list[dict[str, Any]]:
    """What docs/install.md makes of the manifests for a broker that asks for certificates."""
    with tempfile.TemporaryDirectory(prefix="hyps-k3s.") as name:
        certificates = Path(name) / "certs"
        for words in (["init", "--broker-settings", ROOT / "deploy/mosquitto.conf"], ["issue", "health", "--as", "guest"]):
            subprocess.run([programs / "hyps", "certs", *words, "--folder", certificates], check=True, stdout=subprocess.DEVNULL)
        shutil.copytree(ROOT / "deploy/k3s", Path(name) / "k3s")
        settings = Path(name) / "k3s/secure/kustomization.yaml"
        settings.write_text(settings.read_text().replace("/etc/hyps/certs", str(certificates)))
        made = subprocess.run(["kubectl", "kustomize", "--load-restrictor", "LoadRestrictionsNone", settings.parent],
                              capture_output=True, text=True, check=True)
        manifests = list(yaml.safe_load_all(made.stdout))
        secret = next(manifest for manifest in manifests if manifest["kind"] == "Secret" and manifest["metadata"]["name"] == "broker")
        asked = re.findall(rf"^\w+ {certificates}/(\S+)$", base64.b64decode(secret["data"]["mosquitto.conf"]).decode(), re.MULTILINE)
        volumes = next(manifest for manifest in manifests if manifest["kind"] == "StatefulSet")["spec"]["template"]["spec"]["volumes"]
        given = {item["path"] for volume in volumes if volume["name"] == "broker" for item in volume["secret"]["items"]}
        assert asked and set(asked) <= given, f"the broker is not given {set(asked) - given}"
        secret = next(manifest for manifest in manifests if manifest["kind"] == "Secret" and manifest["metadata"]["name"] == "gateway")
        assert secret["data"].keys() == {"ca.crt", "gateway.crt", "gateway.key", "broker.crt", "broker.key",
                                         "gateway-guest.crt", "gateway-guest.key",
                                         "gateway-operator.crt", "gateway-operator.key"}
        return manifests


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
        for container in spec["template"]["spec"]["containers"]:
            check_container(container, volumes, programs)
    print(f"k3s: {len(manifests)} manifests are right")


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    programs = Path(sys.argv[1]).resolve()
    check_all([manifest for file in sorted((ROOT / "deploy/k3s").glob("*.yaml")) for manifest in yaml.safe_load_all(file.read_text())], programs)
    if shutil.which("kubectl"):
        check_all(secured(programs), programs)
    else:
        print("SKIPPED: k3s with certificates; there is no kubectl")


if __name__ == "__main__":
    main()
