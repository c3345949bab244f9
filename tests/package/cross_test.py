#!/usr/bin/python3 -B
"""Tests the unpacking of Debian's packages and the image's assembly, with a mirror in a folder."""
import contextlib
import hashlib
import io
import itertools
import json
import lzma
import os
import subprocess
import sys
import tarfile
import tempfile
import unittest
from pathlib import Path
from unittest import mock

ROOT = Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "deploy/cross"))
import debian  # noqa: E402
import image  # noqa: E402

ARCHITECTURE = debian.THIS_ARCHITECTURE


def output_of(*command):
    return subprocess.check_output(command, text=True)


class Cross(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        home = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.gpg = ["gpg", "--quiet", "--batch", "--homedir", home]
        cls.addClassCleanup(output_of, "gpgconf", "--homedir", home, "--kill", "all")
        cls.fingerprint = output_of(*cls.gpg, "--status-fd", "1", "--passphrase", "",
                                    "--quick-generate-key", "test", "ed25519").split()[-1]

    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="hyps cross")))
        self.root = self.folder / "root"
        self.entries = {"debian": "", "debian-security": ""}
        self.enterContext(mock.patch.multiple(debian, MIRROR=self.folder.as_uri(),
                                              CACHE=self.folder / "cache",
                                              FINGERPRINTS={self.fingerprint}))
        self.enterContext(contextlib.redirect_stderr(io.StringIO()))
        self.publish("debian-archive-keyring", {"usr/share/keyrings/debian-archive-keyring.gpg":
                                                subprocess.check_output([*self.gpg, "--export"])})

    def publish(self, name, files=(), archive="debian", version="1", **fields):
        """A file's value is its bytes, or a link's target as a string."""
        tree = self.folder / f"{name}-{version}"
        fields.update(Package=name, Version=version, Architecture="all", Maintainer="test",
                      Description="test")
        control = "".join(f"{key}: {value}\n" for key, value in fields.items())
        for path, value in {"DEBIAN/control": control.encode(), **dict(files)}.items():
            (tree / path).parent.mkdir(parents=True, exist_ok=True)
            if isinstance(value, str):
                (tree / path).symlink_to(value)
            else:
                (tree / path).write_bytes(value)
                (tree / path).chmod(0o755)
        deb = self.folder / archive / f"{tree.name}.deb"
        deb.parent.mkdir(exist_ok=True)
        output_of("dpkg-deb", "-Zgzip", "-z1", "--root-owner-group", "--build", tree, deb)
        self.entries[archive] += (f"{control}Filename: {deb.name}\nSize: {deb.stat().st_size}\n"
                                  f"SHA256: {hashlib.sha256(deb.read_bytes()).hexdigest()}\n\n")
        for (archive, text), suite in zip(self.entries.items(), ["trixie", "trixie-security"]):
            listing = f"main/binary-{ARCHITECTURE}/Packages.xz"
            path = self.folder / archive / "dists" / suite / listing
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(lzma.compress(text.encode()))
            digest = hashlib.sha256(path.read_bytes()).hexdigest()
            (path.parents[2] / "InRelease").write_text(subprocess.check_output(
                [*self.gpg, "--clearsign"], text=True,
                input=f"Codename: {suite}\nSHA256:\n {digest} 1 {listing}\n"))
        return deb

    def unpack(self, *wanted, without=()):
        debian.unpack("13", ARCHITECTURE, self.root, wanted, without)
        return output_of("dpkg-query", f"--root={self.root}", "--show",
                         "--showformat=${Package}=${Version} ").split()

    def test_only_an_index_with_debians_signature_is_used(self):
        release = self.folder / "debian/dists/trixie/InRelease"
        earlier = release.read_text()
        self.publish("app")
        signed = release.read_text()
        text = signed.partition("\n\n")[2].partition("-----")[0]
        for forged in text, text + earlier, signed.replace("SHA256:\n", "SHA256:\n 0\n"):
            release.write_text(forged)
            self.assertRaisesRegex(debian.Failure, "signature", self.unpack, "app")
        release.write_text(signed)
        with mock.patch.object(debian, "FINGERPRINTS", {"0" * 40}):
            self.assertRaisesRegex(debian.Failure, "signature", self.unpack, "app")
        self.assertEqual(self.unpack("app"), ["app=1"])

    def test_versions_sort_as_in_dpkg(self):
        versions = ["1.0", "1.0-0", "1.0-1", "1.0-1+deb13u1", "1.0-1~deb13u1", "1.0~rc1-2", "1.0a",
                    "1.0+dfsg-1", "1.0.1", "1.10", "1.9-10", "1.9-9", "1:0.1", "1.0-rc-1", "1.0~~"]
        for a, b in itertools.permutations(versions, 2):
            is_less = subprocess.run(["dpkg", "--compare-versions", a, "lt", b]).returncode == 0
            self.assertEqual(debian.version_key(a) < debian.version_key(b), is_less, (a, b))

    def test_dependencies_are_those_that_apt_would_choose(self):
        self.publish("app", Depends="big | small, awk, lib:any (>= 1), own-libc")
        self.publish("lib", version="1-1", Depends="small")
        self.publish("lib", archive="debian-security", version="1-1+deb13u1", Depends="small")
        self.publish("small", version="2")
        self.publish("small", archive="debian-security", version="2~old")
        self.publish("mawk", Provides="awk")
        self.publish("big")
        self.assertEqual(self.unpack("app", without=["own-libc"]),
                         ["app=1", "lib=1-1+deb13u1", "mawk=1", "small=2"])
        with self.assertRaisesRegex(debian.Failure, "no package own-libc"):
            self.unpack("app")

    def test_programs_and_links_stay_inside_the_folder(self):
        libraries = [Path(word) for word in output_of("ldd", "/bin/cat").split() if word[0] == "/"]
        files = {f"lib/test-linux-gnu/{path.name}": path.read_bytes() for path in libraries}
        self.publish("cat", {**files, "bin/cat": Path("/bin/cat").read_bytes(),
                             "usr/sbin/show": "/bin/cat"})
        self.unpack("cat")
        mapped = output_of(self.root / "usr/sbin/show", "/proc/self/maps")
        self.assertIn(f"{self.root}/usr/lib/test-linux-gnu/libc.so.6", mapped)
        self.assertNotRegex(mapped, r" /(usr/)?lib\S*/(libc\.so|ld-linux)")

    def test_a_damaged_download_is_refused_and_the_next_run_completes(self):
        deb = self.publish("app", {"usr/share/app": b"right"})
        whole = deb.read_bytes()
        deb.write_bytes(whole[:-1])
        with self.assertRaisesRegex(debian.Failure, "app-1.deb has the wrong checksum"):
            self.unpack("app")
        deb.write_bytes(whole)
        self.unpack("app")
        self.assertEqual((self.root / "usr/share/app").read_bytes(), b"right")
        with mock.patch.object(debian, "download", side_effect=AssertionError):
            self.unpack("app")

    def test_a_folder_with_other_files_is_not_deleted(self):
        self.root.mkdir()
        (self.root / "mine").touch()
        with self.assertRaisesRegex(debian.Failure, "has other files"):
            self.unpack("app")
        self.assertTrue((self.root / "mine").exists())

    def test_the_image_has_the_dockerfiles_contents_and_is_reproducible(self):
        self.publish("base", Essential="yes", files={
            "usr/share/base-passwd/passwd.master": b"root:*:0:0::/root:/bin/sh\n",
            "usr/share/base-passwd/group.master": b"root:*:0:\n",
            "usr/share/libc-bin/nsswitch.conf": b"hosts: files dns\n",
            "usr/share/doc/base/copyright": b"free", "usr/share/doc/base/changelog": b"long",
            "lib/test-linux-gnu/blas/libblas.so.3": b"sum"})
        self.publish("mawk")
        self.publish("tzdata")
        for name in "usr/bin/hyps", "usr/lib/hyps/hyps-broker.so", "usr/share/hyps/hyps.spdx":
            (self.root / name).parent.mkdir(parents=True)
            (self.root / name).touch(0o700)

        def assemble():
            image.write_system("13", ARCHITECTURE, self.root, [])
            image.write_archive(ARCHITECTURE, self.root, self.folder / "image.tar.gz")
            return (self.folder / "image.tar.gz").read_bytes()

        first = assemble()
        os.utime(self.root / "usr/bin/hyps", (1, 1))
        self.assertEqual(assemble(), first)
        with tarfile.open(fileobj=io.BytesIO(first)) as archive:
            [manifest] = json.load(archive.extractfile("manifest.json"))
            settings = json.load(archive.extractfile(manifest["Config"]))["config"]
            files = {member.name: member for layer in manifest["Layers"]
                     for member in tarfile.open(fileobj=archive.extractfile(layer))}
        self.assertEqual((settings["User"], settings["WorkingDir"]), ("hyps", "/var/lib/hyps"))
        self.assertIn("HYPS_DATA_FOLDER=/var/lib/hyps/hub", settings["Env"])
        for name in "broker", "hub":
            self.assertEqual(files[f"var/lib/hyps/{name}"].uid, 10001)
        self.assertIn("usr/local/bin/hyps-broker.so", files)
        self.assertEqual(files["usr/lib/test-linux-gnu/libblas.so.3"].linkname,
                         "/usr/lib/test-linux-gnu/blas/libblas.so.3")
        for name in "bin/hyps", "bin/hyps-health", "sbin/mosquitto", "share/hyps/models/fetch.sh":
            self.assertEqual(files[f"usr/local/{name}"].mode, 0o755)
        for name in "share/doc/base/copyright", "local/share/hyps/page/index.html":
            self.assertIn(f"usr/{name}", files)
        for name in "share/doc/base/changelog", "local/share/hyps/models/README.md":
            self.assertNotIn(f"usr/{name}", files)


if __name__ == "__main__":
    unittest.main()
