"""Tests download.py against a local server, and the manifest against a folder of assets."""
import contextlib
import http.server
import io
import os
import re
import tempfile
import threading
import unittest
from pathlib import Path
from unittest import mock

import download

FILES = {"a.txt": b"first", "photos/b c.jpg": b"second"}


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        name = self.path.removeprefix("/owner/name/c0ffee/data/").replace("%20", " ")
        self.server.requests.append(name)
        if name not in self.server.files:
            return self.send_error(404)
        body = self.server.files[name]
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.server.truncations -= 1
        self.wfile.write(body if self.server.truncations < 0 else body[:2])

    def log_message(self, *_):
        pass


class Download(unittest.TestCase):
    def setUp(self):
        home = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.folder, self.manifest = home / "material/assets", home / "manifest.tsv"
        self.write_manifest(FILES)
        self.derive = mock.Mock(side_effect=lambda folder: (folder / "derived").write_text("x"))
        self.enterContext(mock.patch.multiple(download, MANIFEST=self.manifest, PAUSES_S=(0, 0),
                                              derive=self.derive))
        self.enterContext(mock.patch.dict(os.environ, no_proxy="127.0.0.1"))
        self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        self.server = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Handler))
        vars(self.server).update(files=dict(FILES), truncations=0)
        threading.Thread(target=self.server.serve_forever, args=(0.01,)).start()
        self.addCleanup(self.server.shutdown)

    def write_manifest(self, files):
        self.manifest.write_text("file\trepository\tcommit\tpath\tlicence\tsha256\n" + "".join(
            f"{name}\towner/name\tc0ffee\tdata/{name}\tCC0\t{download.sha256(body)}\n"
            for name, body in files.items()))

    def requests_of_a_run(self):
        self.server.requests = []
        download.complete(self.folder, f"http://127.0.0.1:{self.server.server_port}")
        for name, body in self.server.files.items():
            self.assertEqual((self.folder / name).read_bytes(), body)
        self.assertTrue((self.folder / "derived").exists())
        return self.server.requests

    def assert_fails(self, message):
        self.assertRaisesRegex(SystemExit, message, self.requests_of_a_run)
        self.assertFalse(self.folder.exists())

    def test_a_second_run_does_nothing(self):
        self.assertEqual(self.requests_of_a_run(), list(FILES))
        self.assertEqual(self.requests_of_a_run(), [])
        self.derive.assert_called_once()

    def test_a_failed_run_is_continued(self):
        del self.server.files["photos/b c.jpg"]
        self.assert_fails("cannot download .*c.jpg.*404")
        self.server.files = FILES
        with mock.patch.object(download, "derive", side_effect=SystemExit("derive.py failed")):
            self.assert_fails("derive.py failed")
        self.assertEqual(self.server.requests, ["photos/b c.jpg"])
        self.assertEqual(self.requests_of_a_run(), [])

    def test_a_truncated_reply_is_requested_again(self):
        self.server.truncations = 1
        self.assertEqual(self.requests_of_a_run(), ["a.txt", *FILES])

    def test_a_wrong_file_is_refused(self):
        self.server.files["a.txt"] = b"other"
        self.assert_fails("a.txt has the SHA-256")
        self.assertEqual(list(self.manifest.parent.rglob("a.txt")), [])

    def test_damage_is_repaired(self):
        self.requests_of_a_run()
        (self.folder / "a.txt").write_text("damaged")
        self.assertEqual(self.requests_of_a_run(), ["a.txt"])
        (self.folder / "derived").unlink()
        self.assertEqual(self.requests_of_a_run(), [])

    def test_a_new_entry_is_added(self):
        self.requests_of_a_run()
        self.server.files["new"] = b"third"
        self.write_manifest(self.server.files)
        self.assertEqual(self.requests_of_a_run(), ["new"])

    def test_a_folder_of_other_files_is_left_alone(self):
        self.folder.mkdir(parents=True)
        (self.folder / "mine").touch()
        self.assertRaisesRegex(SystemExit, "name another folder", self.requests_of_a_run)
        self.assertEqual(os.listdir(self.folder), ["mine"])


class Manifest(unittest.TestCase):
    def test_every_entry_has_a_commit_a_licence_and_a_checksum(self):
        for entry in download.read_manifest():
            self.assertTrue(all(entry.values()), entry)
            self.assertTrue(re.fullmatch("[0-9a-f]{40}", entry["commit"]), entry)
            self.assertTrue(re.fullmatch("[0-9a-f]{64}", entry["sha256"]), entry)

    def test_the_assets_have_its_checksums(self):
        if not os.environ.get("HYPS_ASSETS"):
            self.skipTest("HYPS_ASSETS names no folder")
        assets = Path(os.environ["HYPS_ASSETS"])
        for entry in download.read_manifest():
            # Only derive.py reads the sources, so a folder from elsewhere may lack them.
            if (assets / "sources").exists() or not entry["file"].startswith("sources/"):
                self.assertEqual(download.sha256((assets / entry["file"]).read_bytes()),
                                 entry["sha256"], entry["file"])
