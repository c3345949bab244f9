"""Backups that `hyps backup` saves on its own machine."""
import os
import re
import shutil
import subprocess
import sys
import time
import unittest
from pathlib import Path

import numpy as np
from onnx import helper

sys.path.append(str(Path(__file__).resolve().parents[1] / "gateway"))
from installation import BIN, Installation, eventually, jpeg, save_model  # noqa: E402


class Backup(unittest.TestCase):
    def start(self, **hub):
        self.site = site = self.enterContext(Installation())
        (site.home / "store.key").write_bytes(os.urandom(32))
        (site.home / "in.jpg").write_bytes(jpeg())
        return site.start("", {"data_folder": "store", **hub}, "256M")

    def peak_mb(self, *words):
        with subprocess.Popen([BIN / "hyps", *words], cwd=self.site.home,
                              env=self.site.environment) as process:
            peaks = []
            while process.poll() is None:
                status = Path(f"/proc/{process.pid}/status").read_text()
                peaks += re.findall(r"VmHWM:\s*(\d+)", status)
                time.sleep(0.005)
        self.assertEqual(process.returncode, 0)
        return int(peaks[-1]) / 1024

    def test_an_encrypted_copy_is_private_and_outlives_the_store(self):
        self.addCleanup(os.umask, os.umask(0))
        site = self.start(store_key_file="store.key")
        job = site.json("infer", "in.jpg")[0]["job"]
        copy = Path(site.json("backup", "2026/it's monday")["folder"])
        self.assertEqual(copy, site.home / "2026/it's monday")
        self.assertEqual(os.listdir(copy.parent), [copy.name])
        self.assertEqual(copy.stat().st_mode & 0o777, 0o700)
        for file in filter(Path.is_file, copy.rglob("*")):
            self.assertEqual(file.stat().st_mode & 0o777, 0o600)
            self.assertNotIn(job.encode(), file.read_bytes())
        site.kill("hub")
        shutil.rmtree(site.home / "store")
        shutil.copytree(copy, site.home / "store")
        site.restart("hub")
        eventually(lambda: job in site.hyps("get", "jobs"))
        site.hyps("infer", "in.jpg")

    def test_it_replaces_nothing_and_leaves_nothing(self):
        site = self.start()
        site.hyps("backup", "monday/")
        (site.home / "link").symlink_to("nowhere")
        before = {path: path.read_bytes() for path in site.home.glob("monday/[A-Z]*")}
        for name in "monday", "in.jpg", "link", ".":
            self.assertIn("already exists", site.hyps("backup", name, code=4))
        self.assertIn("cannot save the backup", site.hyps("backup", "in.jpg/below", code=7))
        self.assertEqual({path: path.read_bytes() for path in before}, before)
        self.assertEqual(list(site.home.glob(".hyps-backup*")), [])
        site.restart("hub")
        site.hyps("infer", "in.jpg")
        self.assertFalse((site.home / "store/outgoing-backup").exists())

    def test_a_name_goes_to_the_backup_folder_and_a_path_stays_here(self):
        site = self.start(backup_folder="usb")
        self.assertEqual(site.json("backup", "monday")["folder"], str(site.home / "usb/monday"))
        self.assertEqual(site.json("backup", "./monday")["folder"], str(site.home / "monday"))

    def test_memory_does_not_grow_with_the_store(self):
        site = self.start()
        small = self.peak_mb("backup", "small")
        weights = np.random.default_rng(1).standard_normal((12, 1024, 1024), np.float32) / 32
        nodes = [helper.make_node("MatMul", [f"x{i}", f"w{i}"], [f"x{i + 1}"]) for i in range(12)]
        save_model(site.home / "large.onnx", nodes, [("x0", 1, [1, 1024])], [("x12", 1, [1, 1024])],
                   {f"w{i}": weight for i, weight in enumerate(weights)})
        site.hyps("deploy", "large.onnx")
        large = self.peak_mb("backup", "large")
        size = sum(file.stat().st_size for file in (site.home / "large").rglob("*")) / 2**20
        print(f"a backup of {size:.0f} MB took {large:.0f} MB, and a small one {small:.0f} MB")
        self.assertGreater(size, 40)
        self.assertLess(large, small + 24)
