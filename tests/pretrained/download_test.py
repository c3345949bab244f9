"""`hf:OWNER/NAME`, against a server that replies as Hugging Face does."""
import hashlib
import http.server
import json
import subprocess
import sys
import threading
import unittest
from pathlib import Path

import onnx
from cases import RECORDED, files_of, save

sys.path.append(str(Path(__file__).resolve().parents[1] / "recovery"))
from sites import BIN, SHAPES, STAR, Installation, start  # noqa: E402

VIT = json.loads(RECORDED.read_text())["vit"]
MAIN, OLDER = "a" * 40, "b" * 40


class Handler(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def reply(self, status, body=b"", **headers):
        self.send_response(status)
        for name, value in (headers | {"Content-Length": len(body)}).items():
            self.send_header(name.replace("_", "-"), value)
        self.end_headers()
        if self.command == "GET":
            self.wfile.write(body[:self.server.breaks_after if "cdn" in self.path else None])

    def do_HEAD(self):
        self.do_GET()

    def do_GET(self):
        hub, parts = self.server, self.path.split("/")[1:]
        hub.requests.append((self.command, self.path, self.headers["Range"]))
        if hub.interruptions:
            status, headers = hub.interruptions.pop()
            return self.reply(status, b"<html>", **headers)
        if hub.token and self.headers["Authorization"] != f"Bearer {hub.token}":
            return self.reply(401)
        if parts[0] == "api":
            commit = {"main": hub.main, "refs%2Fpr%2F1": OLDER}.get(parts[5])
            listing = {"sha": commit, "tags": ["license:mit"],
                       "siblings": [{"rfilename": name} for name in hub.files]}
            return self.reply(200, json.dumps(listing).encode()) if commit else self.reply(404)
        if parts[0] == "cdn" and self.command == "HEAD":
            return self.reply(403)  # A storage's address may be signed only for GET.
        if parts[0] == "cdn":
            content = hub.damage(hub.files["/".join(parts[1:])])
            begin = int(self.headers.get("Range", "bytes=0-")[6:-1]) if hub.has_ranges else 0
            span = {"Content_Range": f"bytes {begin}-{len(content) - 1}/{len(content)}"}
            return self.reply(206, content[begin:], **span) if begin else self.reply(200, content)
        name = "/".join(parts[4:])
        content = hub.files[name]
        if name.endswith(".json"):
            digest = hashlib.sha1(b"blob %d\0" % len(content) + content).hexdigest()
            return self.reply(200, content, ETag=f'W/"{digest}"')
        return self.reply(302, Location=f"/cdn/{name}", X_Linked_Size=hub.size or len(content),
                          X_Linked_Etag=f'"{hashlib.sha256(content).hexdigest()}"')


class Download(unittest.TestCase):
    def setUp(self):
        hub = self.hub = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        hub.files, hub.requests, hub.main = files_of(VIT), [], MAIN
        hub.files["preprocessor_config.json"] = b'{"size": 16, "image_mean": 0, "image_std": 1}'
        hub.interruptions, hub.size = [], None
        hub.token, hub.breaks_after, hub.has_ranges, hub.damage = None, None, True, bytes
        threading.Thread(target=hub.serve_forever, args=(0.05,)).start()
        self.addCleanup(hub.server_close)
        self.addCleanup(hub.shutdown)
        self.site = self.enterContext(Installation())
        self.site.environment["HF_ENDPOINT"] = f"http://127.0.0.1:{hub.server_port}/"

    def said(self, *words, fails=False, **environment):
        done = subprocess.run([BIN / "hyps", *words], env=self.site.environment | environment,
                              cwd=self.site.home, capture_output=True, text=True, timeout=120)
        self.assertEqual(done.returncode != 0, fails, done)
        return done.stdout + done.stderr

    def inspect(self, model="hf:me/tiny.v1", **how):
        return self.said("inspect", model, **how)

    def downloads(self):
        return [(path, span) for method, path, span in self.hub.requests
                if method == "GET" and path.startswith("/cdn")]

    def test_it_downloads_once_and_then_needs_no_network(self):
        self.assertIn("HF_HUB_OFFLINE", self.inspect(fails=True, HF_HUB_OFFLINE="1"))
        self.assertEqual(self.hub.requests, [])
        self.assertIn(f"at commit {MAIN}; its licence is mit", self.inspect())
        self.inspect()
        self.assertEqual(len(self.downloads()), 1)
        self.hub.requests.clear()
        self.inspect(HF_HUB_OFFLINE="1")
        self.inspect(f"hf:me/tiny.v1@{MAIN}")
        self.assertEqual(self.hub.requests, [])
        self.hub.shutdown()
        self.hub.server_close()
        self.assertIn("using the cached copy", self.inspect())

    def test_a_web_filter_does_not_hide_the_cache(self):
        self.inspect()
        for status in 200, 403:
            self.hub.interruptions = [(status, {})]
            self.assertIn("using the cached copy", self.inspect())

    def test_a_new_commit_reuses_the_weights_and_their_conversion(self):
        self.inspect()
        self.hub.main = OLDER
        self.assertIn(OLDER, self.inspect())
        self.assertEqual(len(self.downloads()), 1)
        self.assertEqual(len(list(self.site.home.rglob("weights.bin"))), 1)

    def test_the_libraries_cache_and_login_are_used(self):
        library = self.site.home / ".cache/huggingface"
        folder = library / "hub/models--me--tiny.v1"
        for name in "refs", "blobs", f"snapshots/{OLDER}":
            (folder / name).mkdir(parents=True)
        (folder / "refs/main").write_text(OLDER)
        for name, content in self.hub.files.items():
            blob = f"blobs/{hashlib.sha256(content).hexdigest()}"
            (folder / blob).write_bytes(content)
            (folder / "snapshots" / OLDER / name).symlink_to("../../" + blob)
        self.assertIn(OLDER, self.inspect(HF_HUB_OFFLINE="1"))
        self.hub.token = "secret"
        (library / "token").write_text("secret\n")
        self.assertIn(MAIN, self.inspect())
        self.assertEqual(self.downloads(), [])
        self.inspect("hf:me/other", fails=True, HF_HUB_DISABLE_IMPLICIT_TOKEN="1")

    def test_only_blobs_may_hold_a_snapshots_external_data(self):
        for name in "blobs", "other":
            (folder := self.site.home / name).mkdir()
            onnx.save(onnx.load(SHAPES), str(folder / "model.onnx"), save_as_external_data=True,
                      location="data")
            (snapshot := self.site.home / f"to-{name}").mkdir()
            for file in folder.iterdir():
                (snapshot / file.name).symlink_to(file)
        self.inspect("to-blobs")
        self.assertIn("outside the model's folder", self.inspect("to-other", fails=True))

    def test_a_refusal_names_its_cause(self):
        for status, headers, words in (
                (403, {"X_Error_Code": "GatedRepo"}, "accept its terms"),
                (401, {"X_Error_Message": "Expired."}, "(Expired.); check the name, and that your"),
                (429, {"Retry_After": 3600}, "rate limit")):
            self.hub.interruptions = [(status, headers)]
            self.assertIn(words, self.inspect(fails=True, HF_TOKEN="secret"))

    def test_a_rate_limit_is_waited_out(self):
        self.hub.interruptions = [(429, {"RateLimit": '"api";r=0;t=2'})]
        self.assertIn("rate limit; trying again in 2 s", self.inspect())

    def test_a_file_that_cannot_fit_is_not_downloaded(self):
        self.hub.size = 1 << 60
        self.assertIn("free; make room", self.inspect(fails=True))
        self.assertEqual(self.downloads(), [])

    def test_a_pasted_name_gets_the_right_form(self):
        for prefix in "", "https://huggingface.co/", "hf.co/", "hf-hub:":
            for command in "inspect", "run":
                self.assertIn("write hf:me/a", self.said(command, prefix + "me/a", fails=True))

    def test_revisions_and_tokens(self):
        self.hub.token = "secret"
        self.assertIn("set HF_TOKEN", self.inspect(fails=True))
        self.assertIn(OLDER, self.inspect("hf:me/tiny@refs/pr/1", HF_TOKEN="secret"))
        self.assertIn("404", self.inspect("hf:me/tiny@none", fails=True, HF_TOKEN="secret"))
        for name in "hf:tiny", "hf:me/../tiny", "hf:me/tiny@../x", "hf:":
            self.assertIn("write hf:OWNER/NAME", self.inspect(name, fails=True))

    def test_a_broken_download_continues_by_itself(self):
        self.hub.breaks_after = 10000
        self.inspect()
        size = len(self.hub.files["model.safetensors"])
        self.assertEqual([span for _, span in self.downloads()],
                         [None, *(f"bytes={begin}-" for begin in range(10000, size, 10000))])

    def test_a_download_without_progress_ends_and_the_next_command_starts_again(self):
        self.hub.breaks_after, self.hub.has_ranges = 1000, False
        self.assertIn("repeat the command", self.inspect(fails=True))
        self.hub.breaks_after = None
        self.hub.requests.clear()
        self.inspect()
        self.assertEqual([span for _, span in self.downloads()], ["bytes=1000-", None])

    def test_a_broken_update_leaves_the_offline_copy(self):
        self.inspect()
        self.hub.files |= files_of(VIT, dtype="F16")
        self.hub.main, self.hub.damage = OLDER, lambda content: content[::-1]
        self.inspect(fails=True)
        self.assertIn(MAIN, self.inspect(HF_HUB_OFFLINE="1"))

    def test_a_damaged_download_is_not_kept(self):
        self.hub.damage = lambda content: content[:-1] + bytes([content[-1] ^ 1])
        self.assertIn("checksum", self.inspect(fails=True))
        self.assertEqual(list(self.site.home.rglob("model.safetensors*")), [])
        self.hub.damage = bytes
        self.inspect()

    def test_shards_cannot_lead_out_of_the_cache(self):
        self.hub.files = files_of(VIT, shards=2)
        self.inspect()
        self.hub.files["model.safetensors.index.json"] = b'{"weight_map": {"a": "../../a"}}'
        self.hub.files["../../a"] = b"a"
        self.assertIn("its own folder", self.inspect("hf:me/other", fails=True))

    def test_an_unknown_architecture_is_refused_before_its_weights_are_downloaded(self):
        self.hub.files = files_of(VIT, architectures=["SwinModel"])
        self.assertIn("optimum-cli export onnx --model me/tiny.v1 --task feature-extraction",
                      self.inspect(fails=True))
        self.assertEqual(self.downloads(), [])

    def test_an_export_is_used_only_if_it_is_named_or_the_network_cannot_be_built(self):
        onnx.save(onnx.load(SHAPES), str(self.site.home / "a.onnx"), save_as_external_data=True,
                  location="a.data")
        self.hub.files |= {"onnx/model.onnx": (self.site.home / "a.onnx").read_bytes(),
                           "onnx/a.data": (self.site.home / "a.data").read_bytes(),
                           "onnx/other.onnx": SHAPES.read_bytes()}
        self.assertIn("for the export, append /onnx/model.onnx", self.inspect())
        self.inspect("hf:me/tiny.v1/model.safetensors")
        self.inspect("hf:me/tiny.v1/onnx/other.onnx")
        self.hub.files |= files_of(VIT, architectures=["SwinForImageClassification"])
        self.assertIn("using the export onnx/model.onnx", self.inspect("hf:me/swin"))
        self.assertEqual([path for path, _ in self.downloads()],
                         ["/cdn/model.safetensors", "/cdn/onnx/other.onnx", "/cdn/onnx/model.onnx",
                          "/cdn/onnx/a.data"])

    def test_it_is_the_second_model_of_run(self):
        detector = SHAPES.with_name("traffic.onnx")
        for labels in "", ":car":
            result = self.site.json("run", detector, STAR, "--then", "hf:me/tiny.v1" + labels)
            self.assertEqual(list(result["crops"]), ["tiny.v1"])
        self.assertIn("nothing", self.said("run", detector, STAR, "--then", "hf:me/tiny.v1:nothing",
                                           fails=True))

    def test_it_is_deployed_under_its_name_and_voted_on(self):
        site = start(self.site, 2)
        site.service("voter")
        self.said("deploy", "hf:me/tiny.v1", "--replicas", "2")
        self.assertIn("keeping --replicas 2", self.said("deploy", "hf:me/tiny.v1@main"))
        alone = site.json("run", "hf:me/tiny.v1", "--input", STAR)["top"]
        result, = site.json("infer", "--model", "tiny.v1", STAR)
        self.assertEqual([one["id"] for one in result["top"]], [one["id"] for one in alone])
        self.assertAlmostEqual(result["top"][0]["probability"], alone[0]["probability"], 3)
        self.assertIn("PROBABILITY", site.hyps("infer", "--model", "tiny.v1", STAR))
        folder = save(files_of(VIT), site.home / "tiny.v1")
        self.assertIn("came from hf:me/tiny.v1@main. To replace it, add --name tiny.v1",
                      self.said("deploy", folder, fails=True))
        self.said("deploy", folder, "--name", "tiny.v1")
        self.assertIn("keeping --replicas 2", self.said("deploy", folder / "model.safetensors"))
        (site.home / "setup.yaml").write_text("models:\n  mine:\n    file: hf:me/tiny.v1\n")
        self.assertIn("deploy the model mine", self.said("apply", "setup.yaml"))
        self.assertNotIn("the model mine", self.said("apply", "setup.yaml"))
