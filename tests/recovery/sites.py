"""Clusters without a gateway, whose broker starts as the package's does."""
import os
import socket
import sys
from pathlib import Path

sys.path += [str(Path(__file__).resolve().parents[2] / one) for one in ("tests/gateway", "models")]
import clip  # noqa: E402
from installation import BIN, ROOT, Installation, eventually  # noqa: E402
from secured import SecuredInstallation  # noqa: E402

__all__ = ["BIN", "ROOT", "Installation", "SecuredInstallation", "eventually"]
SHAPES, STAR = ROOT / "models/shapes.onnx", ROOT / "models/images/star.jpg"


def start_broker(site, more="", launcher=BIN):
    if site.tls:
        return site.broker("broker", site.port, more)
    settings = (ROOT / "deploy/mosquitto.conf").read_text().partition("listener 8080")[0]
    (site.home / "broker.conf").write_text(
        "user root\n" + settings.replace("1883", f"{site.port} 127.0.0.1") + more)
    site.spawn("broker", launcher / "hyps-gateway", "--launch-broker", "broker.conf", "run",
               os.environ.get("MOSQUITTO", "/usr/sbin/mosquitto"))
    eventually(lambda: socket.create_connection(("127.0.0.1", site.port)).close() is None)


def start(site, workers=1, memory="64M", broker="", launcher=BIN, **hub):
    start_broker(site, broker, launcher)
    site.service("hub", metrics_port=0, **hub)
    site.service("manager")
    for name in (f"w{i + 1}" for i in range(workers)):
        site.service("worker", name, zone="safe", memory=memory, threads=1, cache_dir=name)
    eventually(lambda: status(site)["workers_online"] == workers)
    return site


def status(site):
    return site.json("get", "status")


def save_street(path):
    actors = [clip.parked_car(9), clip.passing("person", "left", 0, 8)]
    clip.draw_frame(actors, 3, seed=0).save(path)
