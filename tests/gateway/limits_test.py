"""Files that are small on disk, but would be huge or deep in memory."""
import shutil
import struct
import subprocess
import unittest

from installation import ROOT, Installation, save_detector

MAX_DATA = f"--data={200 << 20}"
CONFIG = '{"model_type": "resnet", "architectures": ["ResNetModel"]}'


def filled(size, start, item, end=""):
    return start + item * ((size - len(start) - len(end)) // len(item)) + end


def hostile_json(size):
    yield filled(size, "", "[")
    yield '{"a":' * (size // 6) + "1" + "}" * (size // 6)
    yield filled(size, '{"a":[', "0,", "0]}")
    yield filled(size, '{"a":[', "{},", "0]}")
    yield filled(size, '{"a":[', '"",', "0]}")
    yield "{" + "".join(f'"{key:x}":[],' for key in range(size // 12)) + '"":0}'
    yield filled(size, '{"a":', "\n", "x")
    yield filled(size, '{"a":"', "x")


def hostile_yaml(size):
    yield filled(size, "id: ", "[")
    yield filled(size, "id: ", "{")
    yield filled(size, "", "- ")
    yield filled(size, "", "? ")
    yield filled(size, "id: [", "0,", "]")
    yield filled(size, "[", ",", "]")
    yield filled(size, "id:\n", "-\n")
    yield filled(size, "", "---\n", "[")
    yield filled(size, "x-a: &a " + "x" * (size // 8) + "\ndetector: [", "*a,", "]")
    yield "x-0: &0 [a, a]\n" + "".join(f"x-{i + 1}: &{i + 1} [*{i}, *{i}]\n" for i in range(60))


class Limits(unittest.TestCase):
    def setUp(self):
        self.site = self.enterContext(Installation())

    def refuses(self, file, contents, program, *words):
        for content in contents:
            with self.subTest(file=file, start=content[:24]):
                path = self.site.home / file
                path.write_bytes(content.encode() if isinstance(content, str) else content)
                # The sanitizer reserves far more memory than it uses.
                cap = [] if "ASAN_OPTIONS" in self.site.environment else ["prlimit", MAX_DATA]
                done = subprocess.run([*cap, self.site.programs / program, *words],
                                      cwd=self.site.home, env=self.site.environment,
                                      capture_output=True, timeout=120)
                self.assertIn(done.returncode, (2, 4), done.stderr[:1000])
                self.assertLess(len(done.stderr), 2000)
                self.assertNotIn(b"bad_alloc", done.stderr)

    def test_a_models_folder(self):
        home = self.site.home
        (home / "model.safetensors").write_bytes(struct.pack("<Q", 2) + b"{}")
        self.refuses("config.json", hostile_json(16_000_000), "hyps", "inspect", home)
        (home / "config.json").write_text(CONFIG)
        headers = (struct.pack("<Q", len(text)) + text.encode() for text in hostile_json(8_000_000))
        self.refuses("model.safetensors", headers, "hyps", "inspect", home)

    def test_the_files_beside_a_model(self):
        save_detector(self.site.home / "det.onnx")
        self.refuses("own.yaml", hostile_yaml(65_000), "hyps", "inspect", "det.onnx",
                     "--preprocess", "own.yaml")
        labels = filled(1_000_000, "['a',", "["), filled(1_000_000, "[", "'',", "]")
        self.refuses("own.txt", labels, "hyps", "inspect", "det.onnx", "--labels", "own.txt")
        shutil.copy(ROOT / "models/shapes.onnx", self.site.home)
        self.refuses("preprocessor_config.json", hostile_json(16_000_000), "hyps", "run",
                     "shapes.onnx", ROOT / "models/images/star.jpg")

    def test_a_services_settings(self):
        self.refuses("worker.yaml", hostile_yaml(1_000_000), "hyps-worker", "--config",
                     "worker.yaml", "--print-config")

    def test_a_setup_file(self):
        self.site.start()
        self.refuses("home.yaml", hostile_yaml(1_000_000), "hyps", "apply", "home.yaml")
