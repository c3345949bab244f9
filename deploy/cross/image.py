#!/usr/bin/env python3
"""Assembles the container image as an archive for `docker load`, without an engine or an emulator.

  image.py system RELEASE ARCHITECTURE FOLDER PACKAGE...   writes Debian's layer into FOLDER
  image.py archive ARCHITECTURE FOLDER ARCHIVE             adds the package unpacked in FOLDER

The other files and the settings are those of the stage `runtime` in docker/Dockerfile.
"""
from __future__ import annotations

import fnmatch
import gzip
import hashlib
import io
import json
import os
import shlex
import subprocess
import sys
import tarfile
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import debian

CHECKOUT = Path(__file__).resolve().parents[2]
UID, GID = 10001, 999  # They own the files in existing volumes.
HOME = "var/lib/hyps"
MANUALS = ("usr/share/doc/", "usr/share/info/", "usr/share/locale/", "usr/share/man/")
AUTHORITIES = "usr/share/ca-certificates/mozilla/"


class Layer(tarfile.TarFile):
    """Its files have no timestamps, so equal contents give an equal image."""

    def put(self, name: str, data: bytes = b"", **attributes: Any) -> None:
        member = tarfile.TarInfo(name)
        member.size = len(data)
        for key, value in attributes.items():
            setattr(member, key, value)
        self.addfile(member, io.BytesIO(data))

    def put_folder(self, name: str, **attributes: Any) -> None:
        self.put(name, type=tarfile.DIRTYPE, mode=0o755, **attributes)

    def put_link(self, name: str, target: str) -> None:
        self.put(name, type=tarfile.SYMTYPE, mode=0o777, linkname=target)

    def put_copy(self, name: str, file: Path) -> None:
        self.put(name, file.read_bytes(), mode=0o755 if file.stat().st_mode & 0o100 else 0o644)


def configure(layer: Layer, kept: dict[str, bytes]) -> None:
    """Does the work of the maintainer scripts that the services, ffmpeg and curl depend on."""
    layer.put("etc/passwd", kept["usr/share/base-passwd/passwd.master"]
              + f"hyps:x:{UID}:{GID}::/{HOME}:/bin/sh\n".encode())
    layer.put("etc/group", kept["usr/share/base-passwd/group.master"] + f"hyps:x:{GID}:\n".encode())
    layer.put("etc/nsswitch.conf", kept["usr/share/libc-bin/nsswitch.conf"])
    for folder in "media", "mnt", "opt", "srv":
        layer.put_folder(folder)
    for folder in HOME, f"{HOME}/broker", f"{HOME}/hub", f"{HOME}/cache":
        layer.put_folder(folder, uid=UID, gid=GID)

    links = {"usr/bin/awk": "mawk", "usr/bin/which": "which.debianutils", "var/run": "/run"}
    for name in map(Path, layer.getnames()):
        if name.name in ("libblas.so.3", "liblapack.so.3"):
            links[str(name.parent.parent / name.name)] = f"/{name}"
    for link in sorted(links.keys() - layer.getnames()):
        layer.put_link(link, links[link])

    authorities = {name: data.rstrip() + b"\n" for name, data in sorted(kept.items())
                   if name.startswith(AUTHORITIES)}
    layer.put("etc/ssl/certs/ca-certificates.crt", b"".join(authorities.values()))
    with tempfile.TemporaryDirectory() as folder:
        for path, data in authorities.items():
            Path(folder, Path(path).name).write_bytes(data)
        subprocess.run(["openssl", "rehash", folder], check=True)
        for hashed in sorted(filter(Path.is_symlink, Path(folder).iterdir())):
            layer.put_link(f"etc/ssl/certs/{hashed.name}", f"/{AUTHORITIES}{os.readlink(hashed)}")


def write_system(release: str, architecture: str, folder: Path, wanted: list[str]) -> None:
    index = debian.read_index(release, architecture)
    essential = [name for name, package in index.items() if package.get("Essential") == "yes"]
    packages = debian.resolve(index, [*essential, "mawk", "tzdata", *wanted])
    written: set[str] = set()
    kept: dict[str, bytes] = {}
    with Layer(folder / "system.tar", "w") as layer:
        for name in debian.MERGED_FOLDERS:
            layer.put_link(name, f"usr/{name}")
        for _, deb in debian.fetch(packages):
            for member, data in debian.members_of(deb):
                name = member.name
                is_licence = name.startswith("usr/share/doc/") and (
                    name.endswith("/copyright") or name.count("/") == 3)
                if name in written or (name.startswith(MANUALS) and not is_licence):
                    continue
                written.add(name)
                layer.addfile(member, io.BytesIO(data))
                if data and name.startswith((AUTHORITIES, "usr/share/base-", "usr/share/libc-bin")):
                    kept[name] = data
        layer.put("var/lib/dpkg/status", debian.status_of(packages).encode())
        configure(layer, kept)


def runtime_stage() -> Iterator[tuple[str, str]]:
    """The Dockerfile's instructions, each with its arguments."""
    stage = (CHECKOUT / "docker/Dockerfile").read_text().split("\nFROM ")[1]
    for line in stage.replace("\\\n", "").splitlines():
        instruction, _, arguments = line.partition(" ")
        yield instruction, arguments


def copies(arguments: str) -> Iterator[tuple[str, Path]]:
    """The destinations and sources of a COPY. Files that .dockerignore excludes stay out."""
    lines = (CHECKOUT / ".dockerignore").read_text().splitlines()
    allowed = [line[1:] + tail for line in lines if line.startswith("!") for tail in ("", "/*")]
    *sources, destination = shlex.split(arguments)
    for source in (CHECKOUT / name for name in sources):
        if source.is_file():
            yield destination + source.name * destination.endswith("/"), source
            continue
        for file in sorted(filter(Path.is_file, source.rglob("*"))):
            name = str(file.relative_to(CHECKOUT))
            if any(fnmatch.fnmatchcase(name, pattern) for pattern in allowed):
                yield str(destination / file.relative_to(source)), file


def write_hyps(folder: Path) -> dict[str, Any]:
    """Writes the layer with hyps, and returns the settings of its containers."""
    settings: dict[str, Any] = {
        "Env": ["PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"]}
    with Layer(folder / "hyps.tar", "w") as layer:
        for program in *sorted(folder.glob("usr/bin/*")), folder / "usr/lib/hyps/hyps-broker.so":
            layer.put_copy(f"usr/local/bin/{program.name}", program)
        layer.put_copy("usr/local/share/hyps/hyps.spdx", folder / "usr/share/hyps/hyps.spdx")
        for instruction, arguments in runtime_stage():
            if instruction == "COPY":
                for name, file in copies(arguments):
                    layer.put_copy(name.lstrip("/"), file)
            elif instruction == "ENV":
                settings["Env"] += shlex.split(arguments)
            elif instruction == "CMD":
                settings["Cmd"] = json.loads(arguments)
            elif instruction in ("USER", "WORKDIR"):
                settings["User" if instruction == "USER" else "WorkingDir"] = arguments
    return settings


def digest_of(path: Path) -> str:
    digest = hashlib.sha256()
    with path.open("rb") as file:
        while block := file.read(1 << 20):
            digest.update(block)
    return digest.hexdigest()


def write_archive(architecture: str, folder: Path, archive: Path) -> None:
    settings = write_hyps(folder)
    layers = [folder / "system.tar", folder / "hyps.tar"]
    config = json.dumps({
        "architecture": architecture, "os": "linux", "config": settings,
        "rootfs": {"type": "layers", "diff_ids": [f"sha256:{digest_of(path)}" for path in layers]},
    }).encode()
    config_name = f"{hashlib.sha256(config).hexdigest()}.json"
    manifest = [{"Config": config_name, "RepoTags": [f"hyps:{architecture}"],
                 "Layers": [path.name for path in layers]}]
    part = folder / "image.part"
    with gzip.GzipFile(part, "wb", compresslevel=4, mtime=0) as compressed:
        with Layer(mode="w", fileobj=compressed) as image:
            image.put("manifest.json", json.dumps(manifest).encode())
            image.put(config_name, config)
            for path in layers:
                member = tarfile.TarInfo(path.name)
                member.size = path.stat().st_size
                with path.open("rb") as file:
                    image.addfile(member, file)
    part.replace(archive)


def main(action: str = "", *words: str) -> None:
    try:
        if action == "system" and len(words) > 3:
            write_system(words[0], words[1], Path(words[2]), list(words[3:]))
        elif action == "archive" and len(words) == 3:
            write_archive(words[0], Path(words[1]), Path(words[2]))
        else:
            sys.exit(__doc__)
    except (debian.Failure, OSError) as error:
        sys.exit(f"image.py: {error}")


if __name__ == "__main__":
    main(*sys.argv[1:])
