#!/usr/bin/env python3
"""Unpacks Debian's packages and their dependencies into a folder, without root, apt or dpkg.

No maintainer script runs. Programs for this PC's architecture are made to run from the folder on
any Linux. A folder that already has the packages is left alone.
"""
from __future__ import annotations

import argparse
import hashlib
import http.client
import io
import lzma
import os
import platform
import re
import shlex
import shutil
import subprocess
import sys
import tarfile
import tempfile
import time
import urllib.request
from collections.abc import Iterable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

Package = dict[str, str]  # The fields of its entry in the index, and "URL".

MIRROR = os.environ.get("DEBIAN_MIRROR", "https://deb.debian.org")
# The keys of Debian 12's and 13's archives and security archives.
FINGERPRINTS = {
    "B8B80B5B623EAB6AD8775C45B7C5D7D6350947F8", "05AB90340C0C5E797F44A8C8254CF3B5AEC0A8F0",
    "04B54C3CDCA79751B16BC6B5225629DF75B188BD", "5E04A1E3223A19A20706E20F9904613D4CCE68C6"}
SUITES = {"12": "bookworm", "13": "trixie"}
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "hyps-debian")
MERGED_FOLDERS = ("bin", "lib", "lib64", "sbin")  # They are links into /usr.
THIS_ARCHITECTURE = {"x86_64": "amd64", "aarch64": "arm64"}.get(platform.machine(), "")


class Failure(Exception):
    """The message says what happened and what to do."""


def download(url: str) -> bytes:
    for delay_s in 0, 1, 5:
        time.sleep(delay_s)
        try:
            with urllib.request.urlopen(url, timeout=60) as reply:
                return bytes(reply.read())
        except (OSError, http.client.HTTPException) as error:
            reason = error
    raise Failure(f"cannot download {url}: {reason}. Check the network, and try again")


def cached(url: str, sha256: str) -> Path:
    path = CACHE / sha256
    if not path.exists() or hashlib.sha256(path.read_bytes()).hexdigest() != sha256:
        data = download(url)
        if hashlib.sha256(data).hexdigest() != sha256:
            raise Failure(f"{url} has the wrong checksum. Try again in a few minutes")
        CACHE.mkdir(parents=True, exist_ok=True)
        part = path.with_suffix(f".{os.getpid()}")
        part.write_bytes(data)
        part.replace(path)
    return path


def version_key(version: str) -> list[object]:
    """Sorts versions as section 5.6.12 of Debian's policy does."""
    def weights(text: str) -> list[int]:
        return [-1 if c == "~" else ord(c) + 256 * (not c.isalpha()) for c in text] + [0]

    def key(part: str) -> list[tuple[list[int], int]]:
        return [(weights(text), int(number or 0))
                for text, number in re.findall(r"(\D*)(\d*)", part or "0")]

    epoch, rest = version.split(":", 1) if ":" in version else ("0", version)
    upstream, revision = rest.rsplit("-", 1) if "-" in rest else (rest, "")
    return [int(epoch), key(upstream), key(revision)]


def keyring_in(index: dict[str, Package]) -> bytes:
    """This PC may lack Debian's keys. The fingerprints decide which of these are trusted."""
    [package] = resolve(index, ["debian-archive-keyring"])
    return b"".join(data for member, data in members_of(cached(package["URL"], package["SHA256"]))
                    if member.name.startswith("usr/share/keyrings/debian-archive-keyring."))


def signed_text(document: bytes, keyring: bytes) -> str:
    """What one of Debian's keys has signed in the document. It is empty if none has."""
    if shutil.which("gpgv"):
        command, signers = ["gpgv", "--status-fd", "1"], r"(?m)^\[GNUPG:\] VALIDSIG .* (\w+)$"
    elif shutil.which("sqv"):
        command, signers = ["sqv", "--cleartext"], r"(?m)^\w+$"
    elif not MIRROR.startswith("https:"):
        raise Failure(f"{MIRROR} cannot be verified. Install gpgv")
    else:
        print("Debian's index is not verified, because gpgv is not installed.", file=sys.stderr)
        return document.decode(errors="replace")
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "keys").write_bytes(keyring)
        Path(folder, "signed").write_bytes(document)
        # A further signature with an unknown key makes gpgv fail, so its report decides.
        report = subprocess.run([*command, "--keyring", "./keys", "--output", "text", "signed"],
                                cwd=folder, capture_output=True).stdout.decode(errors="replace")
        if FINGERPRINTS.isdisjoint(re.findall(signers, report)) or "[GNUPG:] ERROR" in report:
            return ""
        return Path(folder, "text").read_text(errors="replace")


def read_index(release: str, architecture: str) -> dict[str, Package]:
    """The newest version of each package, including security updates."""
    index: dict[str, Package] = {}
    listing = f"main/binary-{architecture}/Packages.xz"
    for archive, suffix in ("debian", ""), ("debian-security", "-security"):
        folder = f"{MIRROR}/{archive}/dists/{SUITES[release]}{suffix}"
        signed = download(f"{folder}/InRelease")
        found = re.search(rf"(?m)^ (\w{{64}}) +\d+ {listing}$", signed.decode(errors="replace"))
        if not found:
            raise Failure(f"{folder}/InRelease does not list {listing}")
        text = lzma.decompress(cached(f"{folder}/{listing}", found[1]).read_bytes()).decode()
        for entry in filter(str.strip, text.split("\n\n")):
            package = dict(re.findall(r"(?m)^([\w-]+): (.*)", entry))
            package["URL"] = f"{MIRROR}/{archive}/{package['Filename']}"
            known = index.get(package["Package"])
            if not known or version_key(known["Version"]) < version_key(package["Version"]):
                index[package["Package"]] = package
        if not {found[0], f"Codename: {SUITES[release]}{suffix}"}.issubset(
                signed_text(signed, keyring_in(index)).splitlines()):
            raise Failure(f"{folder}/InRelease lacks Debian's signature. Check this PC's clock, "
                          "or set DEBIAN_MIRROR to another mirror")
    return index


def names_in(field: str) -> list[list[str]]:
    """Turns "a (>= 1) | b:any, c" into [["a", "b"], ["c"]]."""
    return [[re.split(r"[ :(]", choice.strip())[0] for choice in term.split("|")]
            for term in field.split(",") if term.strip()]


def resolve(index: dict[str, Package], wanted: Sequence[str],
            without: Sequence[str] = ()) -> list[Package]:
    """Versions are not compared, because the packages of one stable release fit together."""
    providers = {name: package for package in index.values()
                 for [name] in names_in(package.get("Provides", ""))} | index
    chosen: dict[str, Package] = {}
    provided = set(without)
    pending = [[name] for name in wanted]
    while pending:
        # A choice waits until all certain packages are known, since one of them may satisfy it.
        choices = min(pending, key=lambda names: len(names) > 1 or names[0] not in index)
        pending.remove(choices)
        if provided.intersection(choices):
            continue
        package = next((providers[name] for name in choices if name in providers), None)
        if package is None:
            raise Failure(f"Debian has no package {' or '.join(choices)}")
        chosen[package["Package"]] = package
        provided.add(package["Package"])
        provided.update(name for [name] in names_in(package.get("Provides", ""))
                        if name not in index)
        pending += names_in(f"{package.get('Pre-Depends', '')},{package.get('Depends', '')}")
    return [chosen[name] for name in sorted(chosen)]


def fetch(packages: list[Package]) -> Iterator[tuple[Package, Path]]:
    """Downloads several packages at a time, and shows the progress."""
    total_mb = sum(int(package["Size"]) for package in packages) >> 20
    print(f"  {len(packages)} packages, {total_mb} MB:", end="", file=sys.stderr, flush=True)
    pool = ThreadPoolExecutor(4)
    try:
        paths = pool.map(lambda package: cached(package["URL"], package["SHA256"]), packages)
        for done, pair in enumerate(zip(packages, paths)):
            yield pair
            if (tenths := (done + 1) * 10 // len(packages)) > done * 10 // len(packages):
                print(f" {tenths}0%", end="", file=sys.stderr, flush=True)
    finally:
        pool.shutdown(cancel_futures=True)
        print(file=sys.stderr)


def archive_in(deb: Path, name: str) -> tarfile.TarFile:
    """A package is an ar file with the archives `control` and `data`."""
    with deb.open("rb") as file:
        file.seek(8)
        while header := file.read(60):
            size = int(header[48:58])
            data = file.read(size + size % 2)[:size]
            if header.startswith(f"{name}.tar".encode()):
                return tarfile.open(fileobj=io.BytesIO(data), mode="r|*", bufsize=1 << 16)
    raise Failure(f"{deb} is not a Debian package")


def members_of(deb: Path, name: str = "data") -> Iterator[tuple[tarfile.TarInfo, bytes]]:
    """The files of a package, with relative names, and with /usr merged."""
    def merged(path: str) -> str:
        path = os.path.normpath("/" + path).lstrip("/")
        return f"usr/{path}" if path.split("/")[0] in MERGED_FOLDERS else path

    with archive_in(deb, name) as archive:
        for member in archive:
            if os.path.normpath(member.name) in (".", *MERGED_FOLDERS):
                continue
            file = archive.extractfile(member) if member.isfile() else None
            member.name, member.pax_headers = merged(member.name), {}
            if member.islnk():
                member.linkname = merged(member.linkname)
            yield member, file.read() if file else b""


def status_of(packages: Iterable[Package]) -> str:
    """The database of dpkg, from which the bill of materials and scanners read the versions."""
    fields = "Package", "Source", "Version", "Architecture", "Maintainer", "Description"
    return "".join("".join(f"{key}: {package[key]}\n" for key in fields if key in package)
                   + "Status: install ok installed\n\n" for package in packages)


def extract(package: Package, deb: Path, root: Path) -> None:
    for member, data in members_of(deb):
        path = root / member.name
        if member.isdir():
            path.mkdir(parents=True, exist_ok=True)
        elif os.path.lexists(path):
            continue
        elif member.issym():
            # An absolute link would lead to this PC's own files.
            target = os.path.normpath(os.path.join("/", member.name, "..", member.linkname))
            path.symlink_to(os.path.relpath(root / target.lstrip("/"), path.parent))
        elif member.islnk():
            shutil.copy(root / member.linkname, path)
        elif member.isfile():
            path.write_bytes(data)
            path.chmod(member.mode & 0o755 | 0o600)
    for member, data in members_of(deb, "control"):
        if member.name == "shlibs":
            (root / f"var/lib/dpkg/info/{package['Package']}.shlibs").write_bytes(data)


def wrap_programs(root: Path) -> None:
    """Replaces each program with a script that starts it with the folder's own C library."""
    loader = next(root.glob("usr/lib/*-linux-gnu/ld-linux*.so.?"), None)
    if loader is None:
        return
    for path in list(root.rglob("*")):
        if path.is_symlink() or not path.is_file() or not os.access(path, os.X_OK):
            continue
        with path.open("rb") as file:
            start = file.read(4096)
        if start.startswith(b"\x7fELF") and loader.name.encode() in start \
                and ".so" not in path.name:
            program = path.rename(path.with_name(f".{path.name}.elf"))
            start_loader = shlex.join([str(loader), "--library-path", str(loader.parent)])
            path.write_text(f'#!/bin/sh\nexec {start_loader} --argv0 "$0" '
                            f'{shlex.quote(str(program))} "$@"\n')
            path.chmod(0o755)


def unpack(release: str, architecture: str, root: Path, wanted: Sequence[str],
           without: Sequence[str] = ()) -> None:
    stamp = root / ".unpacked"  # It is empty until the folder is complete.
    request = repr([release, architecture, str(root), sorted(wanted), sorted(without)])
    if stamp.exists() and stamp.read_text() == request:
        return
    if not stamp.exists() and root.exists() and any(root.iterdir()):
        raise Failure(f"{root} has other files. Delete that folder, or choose another one")
    print(f"Unpacking Debian {release} for {architecture} into {root}", file=sys.stderr)
    packages = resolve(read_index(release, architecture), wanted, without)
    if root.exists():
        shutil.rmtree(root)
    root.mkdir(parents=True)
    stamp.touch()
    (root / "var/lib/dpkg/info").mkdir(parents=True)
    for name in MERGED_FOLDERS:
        (root / "usr" / name).mkdir(parents=True)
        (root / name).symlink_to(f"usr/{name}")
    for package, deb in fetch(packages):
        extract(package, deb, root)
    (root / "var/lib/dpkg/status").write_text(status_of(packages), encoding="utf-8")
    if architecture == THIS_ARCHITECTURE:
        wrap_programs(root)
    stamp.write_text(request)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("action", choices=["unpack"])
    parser.add_argument("release", choices=SUITES)
    parser.add_argument("folder", type=Path)
    parser.add_argument("packages", nargs="+")
    parser.add_argument("--architecture", default=THIS_ARCHITECTURE)
    parser.add_argument("--without", action="append", default=[], help="omits this dependency")
    given = parser.parse_args()
    try:
        unpack(given.release, given.architecture, given.folder.resolve(), given.packages,
               given.without)
    except (Failure, OSError) as error:
        sys.exit(f"debian.py: {error}")


if __name__ == "__main__":
    main()
