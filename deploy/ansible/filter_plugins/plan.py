"""Decides what each machine runs, from the options and from what the machines report.

The functions are pure. A machine's record holds the options of the last run, so an option that is
left out keeps its value. Releases before 0.8.0 wrote no `closed`, and had certificates only if
`secure` is true.
"""
import json
import re
from ipaddress import IPv4Address, IPv4Network
from pathlib import PurePosixPath
from typing import Any, Callable

Json = dict[str, Any]

SERVICES = ["hub", "manager", "voter", "gateway", "worker"]
# A certificate cannot have one of these names.
RESERVED_NAMES = {*SERVICES, "broker", "operator", "guest", "in", "out", "beat", "status",
                  "acl", "passwords", "guest-password", "app", "anonymous"}
# The name goes into commands on the first machine, and an open machine may report any name.
VALID_HOSTNAME = r"[A-Za-z0-9][A-Za-z0-9_-]{0,47}(?<!-gateway)(?<!-pulse)"
SYSTEM_MEMORY_MB = 160  # The operating system and Docker.
MIN_MEMORY_MB = {"control": 800, "worker": 400}
MIN_FREE_MB = {"new": 2048, "installed": 512}
HUB_RESERVE_MB = 256
MIN_BROKER_MB = 96  # Mosquitto copies an image of up to 16 MB for each receiver.
# Each container's percentage of the remaining memory. With three control nodes, the hub's container
# also runs etcd.
MEMORY_SHARES = {
    "open": {"worker": 100},
    "safe": {"gateway": 40, "worker": 60},
    "single": {"broker": 8, "hub": 26, "manager": 14, "voter": 5, "gateway": 26, "worker": 21},
    "replicated": {"broker": 8, "hub": 36, "manager": 12, "voter": 4, "gateway": 22, "worker": 18},
}


def worker_name(hostname: str) -> str:
    is_reserved = hostname in RESERVED_NAMES or hostname.startswith("hyps-")
    return f"pi-{hostname}" if is_reserved else hostname


def is_closed(record: Json) -> bool:
    return bool(record.get("closed") or record.get("secure"))


def cluster_options(given: Json, records: list[Json], authority: str) -> Json:
    """The first machine is changed first, so the first control node's record is the latest."""
    last: Json = next((record for record in records if record["control"]), {})
    defaults = {
        "control_nodes": max((record["control_nodes"] for record in records), default=1),
        "secure": authority == "secure" or any(record["secure"] or "securing" in record
                                               for record in records),
        "package": last.get("package", False),
        "source": last.get("source", ""),
        "floating_address": last.get("floating_address", ""),
    }
    options = {key: value if given.get(key) is None else given[key]
               for key, value in defaults.items()}
    settings = {key: str(value).lower() if isinstance(value, bool) else str(value)
                for key, value in given.get("settings", {}).items()}
    open_hosts = {*last.get("open", []), *given.get("open", [])} - {*given.get("safe", [])}
    return options | {"control_nodes": {"1": 1, "3": 3}.get(str(options["control_nodes"]), 0),
                      "open": sorted(open_hosts),
                      "settings": last.get("settings", {}) | settings}


def option_problems(given: Json, options: Json, hosts: list[str]) -> list[str]:
    problems = []
    control = hosts[:options["control_nodes"]]
    if options["control_nodes"] == 0:
        problems.append("The number of control nodes must be 1 or 3.")
    if len(hosts) < options["control_nodes"]:
        problems.append("Three control nodes need three machines. List the control nodes first.")
    for host in given.get("open", []) + given.get("safe", []):
        if host not in hosts:
            problems.append(f"{host} has a zone, but is not in the list of machines.")
    for host in given.get("open", []):
        if host in control:
            problems.append(f"{host} cannot be open, because control nodes see all images.")
        elif host in given.get("safe", []):
            problems.append(f"{host} cannot be both open and safe.")
    for key in options["settings"]:
        if not re.fullmatch(rf"({'|'.join(SERVICES)})\.[a-z_]+", key):
            problems.append(f"The setting '{key}' is not SERVICE.KEY. The services are "
                            f"{', '.join(SERVICES)}.")
    has_zmq = options["settings"].get("gateway.zmq_port", "") not in ("", "0")
    if has_zmq and not options["settings"].get("gateway.zmq_allow"):
        problems.append("The cluster admits Frigate only by its address. Add "
                        "--set gateway.zmq_allow=ADDRESS.")
    return problems


def floating_address_problems(options: Json, probes: dict[str, Json]) -> list[str]:
    text = options["floating_address"]
    if not text:
        return []
    try:
        address = IPv4Address(text)
    except ValueError:
        return [f"The floating address {text!r} is not an IPv4 address, such as 192.168.1.50."]
    if options["control_nodes"] != 3:
        return ["A floating address needs --control-nodes 3."]
    problems = [f"{host} has the address {text}. Choose a spare one as the floating address."
                for host, probe in probes.items() if probe["address"] == text]
    for host, probe in list(probes.items())[:3]:
        subnets = map(IPv4Network, probe["subnets"])
        if not any(subnet[0] < address < subnet[-1] for subnet in subnets):
            problems.append(f"{host} cannot hold {text}. Choose a spare address in its subnet: "
                            f"{', '.join(probe['subnets'])}.")
        if text in probe["keepalived_addresses"]:
            problems.append(f"{host} already has {text} in /etc/keepalived/keepalived.conf. "
                            "Remove it there, or choose another floating address.")
    return problems


def system_problems(machine: Json, probe: Json) -> list[str]:
    problems = []
    if probe["architecture"] in ("armhf", "armel", "i386"):
        problems.append("runs a 32-bit system. Install Raspberry Pi OS (64-bit)")
    elif (probe["system"] != "debian" or probe["release"] not in ("12", "13")
          or probe["architecture"] not in ("arm64", "amd64")):
        problems.append(f"runs {probe['system']} {probe['release']} on {probe['architecture']}, "
                        "but hyps needs Debian or Raspberry Pi OS 12 or 13 on arm64 or amd64")
    needed = MIN_FREE_MB["installed" if probe["record"] else "new"]
    if probe["free_mb"] < needed:
        problems.append(f"has only {probe['free_mb']} MB of free disk space. Free {needed} MB")
    role = "control" if machine["control"] else "worker"
    if probe["memory_mb"] < MIN_MEMORY_MB[role]:
        problems.append(f"has {probe['memory_mb']} MB of memory, but a {role} node needs "
                        f"{MIN_MEMORY_MB[role]} MB")
    if not re.fullmatch(VALID_HOSTNAME, probe["hostname"]):
        problems.append(f"has the host name {probe['hostname']!r}. Use up to 48 letters, digits "
                        "and hyphens that do not end in -gateway or -pulse")
    if not machine["address"]:
        problems.append("has no known IPv4 address. Connect to it by IPv4, or set hyps_address")
    if probe["runs_package"] and not machine["package"] and not probe["record"]:
        problems.append("runs the hyps package. Use --package, or run `sudo hyps leave` there")
    return problems + [f"has another program on port {port}. Stop it; `sudo ss -ltnp` names it"
                       for port in new_ports(machine, probe) if port in probe["ports"]]


def new_ports(machine: Json, probe: Json) -> list[int]:
    """The ports that the machine needs, and that hyps cannot be using already."""
    if not machine["control"]:
        return []
    if probe["record"].get("control") or (machine["package"] and probe["runs_package"]):
        is_open = not probe["authority"] and machine["first"]
        return [8883] * is_open + [8884] * (is_open and machine["secure"])
    return ([machine["port"], 8080, 8883, 9184, 32168] + [8884] * machine["secure"]
            + [2390, 2391, 2392] * (machine["control_nodes"] == 3))


def has_open_secrets(record: Json) -> bool:
    """Control nodes that have joined over an open broker must join again."""
    return bool(record.get("control") and record["control_nodes"] == 3 and not is_closed(record))


def change_problems(host: str, machine: Json, record: Json) -> list[str]:
    """Refuses changes that would lose data, split the cluster or remove its protection."""
    if not record:
        return []
    reset = f"`deploy/cluster.sh down --delete-data {host}`"
    was_replicated = record["control"] and record["control_nodes"] == 3
    rules = [
        (record["package"] != machine["package"],
         f"runs {'the package' if record['package'] else 'containers'}, and cannot switch. "
         f"To start again without its data, run {reset}"),
        (record["control"] and not was_replicated and not machine["first"],
         f"is the first machine of a cluster. List it first, or delete that cluster with {reset}"),
        (was_replicated and (not machine["control"] or machine["control_nodes"] != 3),
         "is one of three control nodes. List those first, and keep --control-nodes 3"),
        (not record["control"] and machine["first"],
         f"is a worker of {record['brokers'][0]}. List that cluster's first machine first"),
        (record["secure"] and not machine["secure"], "is secure, and cannot do without TLS again"),
        (("closing" in record or "securing" in record) and not machine["first"],
         "is being closed, and may have the only copy of the data. List it first"),
        (was_replicated and record["address"] != machine["address"],
         f"is a control node whose address was {record['address']}. Restore that address"
         + ("" if machine["first"]  # It has the only authority.
            else f", or let it join again after {reset}")),
    ]
    return [text for applies, text in rules if applies]


def missing_packages(machine: Json, probe: Json) -> list[str]:
    wanted = ["mosquitto-clients"]
    wanted += ["keepalived"] * bool(machine["control"] and machine["floating_address"])
    if machine["package"]:
        wanted += ["ffmpeg"] * (machine["zone"] == "safe")
        wanted += ["etcd-server"] * (machine["control"] and machine["control_nodes"] == 3)
    else:
        if not probe["has_docker"]:
            wanted += ["apparmor", "docker.io"] + ["docker-cli"] * (probe["release"] == "13")
        wanted += ["docker-compose"] * (not probe["compose"])
    return [name for name in wanted if name not in probe["installed"]]


def memory_shares(machine: Json) -> dict[str, int]:
    if not machine["control"]:
        return MEMORY_SHARES[machine["zone"]]
    return MEMORY_SHARES["replicated" if machine["control_nodes"] == 3 else "single"]


def memory_limits_mb(machine: Json, memory_mb: int) -> dict[str, int]:
    shares = memory_shares(machine)
    total = memory_mb - SYSTEM_MEMORY_MB
    limits = {service: total * share // 100 for service, share in shares.items()}
    if limits.get("broker", MIN_BROKER_MB) >= MIN_BROKER_MB:
        return limits
    # The hub keeps its share, and the other services divide the rest in their usual proportions.
    others = {service: shares[service] for service in shares if service not in ("broker", "hub")}
    rest = total - MIN_BROKER_MB - limits["hub"]
    return limits | {"broker": MIN_BROKER_MB} | {
        service: rest * share // sum(others.values()) for service, share in others.items()}


def certificates_of(machine: Json) -> list[str]:
    """The parts of the authority's folder whose change restarts the machine's services."""
    names = [machine["name"]] + [machine["name"] + "-gateway"] * (machine["zone"] == "safe")
    if machine["control"]:
        names += ["broker", "hub", "manager", "voter", "operator", "ca.crt"]
        names += ["mosquitto.conf"] * (not machine["package"])
    return names


def describe(host: str, given: Json, options: Json, probes: dict[str, Json]) -> Json:
    """The machine's record: everything that later runs compare or remember."""
    probe, record = probes[host], probes[host]["record"]
    control = list(probes)[:options["control_nodes"]]
    is_open = host in options["open"] or (
        record.get("zone") == "open" and host not in given.get("safe", []))
    # Only a new cluster's first machine starts without joining the others.
    is_replacement = not record and any(probes[other]["record"].get("control") for other in control)
    joins = record["joins"] if record.get("control") else host != control[0] or is_replacement
    if has_open_secrets(record):
        joins = host != control[0]
    machine = options | {
        "closed": True,
        "cluster": worker_name(probes[control[0]]["hostname"]),
        "name": worker_name(probe["hostname"]),
        "address": probe["address"],
        "zone": "open" if is_open else "safe",
        "first": host == control[0],
        "control": host in control,
        "joins": host in control and joins,
        "brokers": [probes[other]["address"] for other in control],
        "port": 1884 if options["package"] else 1883,
    }
    return machine | {"services": list(memory_shares(machine))}


def build_of(options: Json, probe: Json, prefix: str) -> list[str]:
    """The arguments of deploy/package.sh, and the file that it writes."""
    release = probe["release"] if options["package"] else "13"
    suffix = "deb" if options["package"] else "image.tar.gz"
    architecture = probe["architecture"]
    return [architecture, release, f"{prefix}+deb{release}_{architecture}.{suffix}"]


def make_plan(given: Json, probed: list[tuple[str, Json]], build_prefix: str) -> Json:
    """`probed` has each host with its probe, in order. The plan has either problems or machines."""
    probes = dict(probed)
    failed = [f"{host} {probe['error']}" for host, probe in probes.items() if "error" in probe]
    records = [probe["record"] for probe in probes.values() if probe.get("record")]
    hosts = list(probes)
    first = probes[hosts[0]]
    options = cluster_options(given, records, first.get("authority", ""))
    problems = (failed or option_problems(given, options, hosts)
                or floating_address_problems(options, probes))
    if problems:
        return {"problems": problems}
    machines = {host: describe(host, given, options, probes) for host in hosts}
    control = hosts[:options["control_nodes"]]
    serving = [host for host in control if probes[host]["record"].get("control")]
    to_close = [host for host in control if has_open_secrets(probes[host]["record"])]
    owners: dict[str, str] = {}
    for host, machine in machines.items():
        found = system_problems(machine, probes[host])
        found += change_problems(host, machine, probes[host]["record"])
        if machine["control"] and machine["zone"] == "open":
            found.append(f"is open, but control nodes see all images. Add --safe {host}")
        cluster = probes[host]["record"].get("cluster", machine["cluster"])
        if not serving and cluster != machine["cluster"] and not machine["first"]:
            found.append(f"belongs to the cluster of {cluster}. List that machine first, or run "
                         f"`deploy/cluster.sh down --delete-data {host}` to start a new cluster")
        if to_close and machine["control"] and host not in serving:
            found.append("is not a control node yet, and the upgrade needs all three. Let it join "
                         "with the deploy/cluster.sh of the cluster's release first")
        owner = owners.setdefault(machine["name"], host)
        if owner != host:
            found.append(f"has the same host name as {owner}: {probes[host]['hostname']}. "
                         "Rename it with `sudo raspi-config`")
        problems += [f"{host} {text}." for text in found]
    closed = next(filter(is_closed, records), None)
    if closed and not first["authority"]:
        problems.append(
            f"{hosts[0]} does not have the cluster's certificate authority. List the machine that "
            "has it first, or restore the copy from the last `up`: "
            f"scp ~/.hyps/clusters/{closed['cluster']}/authority.tar {hosts[0]}: && ssh -t "
            f"{hosts[0]} 'sudo tar -C /etc -xf authority.tar && rm authority.tar'")
    if problems:
        return {"problems": problems}

    builds = {host: build_of(options, probes[host], build_prefix) for host in hosts}
    return {
        "problems": [],
        "builds": [] if options["source"] else sorted({" ".join(b) for b in builds.values()}),
        "reboots": [host for host in hosts if not options["package"]
                    and probes[host]["has_kernel_options"]
                    and not probes[host]["has_memory_cgroup"]],
        "machines": {host: machine | {
            "record": machine,
            "gateway": machine["name"] + "-gateway",
            "peers": [address for address in machine["brokers"] if address != machine["address"]],
            "artifact": options["source"] or builds[host][2],
            "missing_packages": missing_packages(machine, probes[host]),
            "limits_mb": memory_limits_mb(machine, probes[host]["memory_mb"]),
            "certificates": certificates_of(machine),
            "was_open": bool(probes[host]["record"]) and not is_closed(probes[host]["record"]),
            "has_open_secrets": host in to_close,
            "dissolves": hosts[0] in to_close and host in to_close
            and first["record"].get("closing") != "dissolved",
            # The cluster cannot be redundant while a later control node has yet to join.
            "waits_for_redundancy": len(control) == 3 and machine["control"] and all(
                later in serving and later not in to_close
                for later in control[control.index(host) + 1:]),
        } for host, machine in machines.items()},
    }


def loading_mb(archive: str) -> int:
    """`docker load` needs room for the archive, for its unpacked copy, and for the layers."""
    with open(archive, "rb") as file:
        is_compressed = file.read(2) == b"\x1f\x8b"
        size = file.seek(0, 2)
        file.seek(max(size - 4, 0))  # gzip ends with the size of its content.
        unpacked = int.from_bytes(file.read(), "little") if is_compressed else size
    return ((size + 2 * unpacked) >> 20) + HUB_RESERVE_MB


def host_path(path: str, mounts: list[Json]) -> str:
    """Where the host sees a container's path. `mounts` is from `docker inspect`."""
    inside = PurePosixPath("/var/lib/hyps", path)  # The services run in that folder.
    for mount in sorted(mounts, key=lambda mount: -len(mount["Destination"])):
        if inside.is_relative_to(mount["Destination"]):
            return str(mount["Source"] / inside.relative_to(mount["Destination"]))
    return str(inside)


def yaml_string(text: str) -> str:
    """Quotes the text for YAML, which cannot read JSON's escapes for emoji."""
    return re.sub("[^ -~]", lambda found: f"\\U{ord(found[0]):08x}",
                  json.dumps(text, ensure_ascii=False))


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {"hyps_plan": make_plan, "hyps_loading_mb": loading_mb,
                "hyps_yaml_string": yaml_string, "hyps_host_path": host_path}
