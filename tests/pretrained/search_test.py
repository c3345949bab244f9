"""A small SigLIP takes classes in words, and `hyps search` finds the photos that it has saved."""
import json
import shutil
import sys
import unittest
from pathlib import Path

import numpy as np
from cases import RECORDED, files_of, safetensors, save, shape_of, tensors_of, values
from PIL import Image

sys.path.append(str(Path(__file__).resolve().parents[1] / "recovery"))
from sites import SHAPES, Installation, start  # noqa: E402

CASES = json.loads(RECORDED.read_text())
SIGLIP = CASES["siglip"]
PROCESSOR = {"preprocessor_config.json": b'{"size": {"height": 16, "width": 16}}'}
NAMES = "a.png", "b <i>&.png", 'c "é".png', "d.png"
USAGE, NOT_FOUND, BAD_INPUT = 2, 3, 4


class Classes(unittest.TestCase):
    def setUp(self):
        self.site = self.enterContext(Installation())
        self.model = save(files_of(SIGLIP) | PROCESSOR, self.site.home / "siglip")
        np.save(self.site.home / "x.npy", values("input", shape_of(SIGLIP["input"])))

    def test_they_get_the_logits_and_probabilities_of_the_library(self):
        logits = SIGLIP["logits"]
        for names in list(logits), list(logits)[:1]:
            top = self.site.json("run", self.model, "x.npy", "--classes", " , ".join(names))["top"]
            self.assertEqual({one["label"] for one in top}, set(names))
            for one in top:
                self.assertAlmostEqual(one["score"], logits[one["label"]], delta=1e-4)
                self.assertAlmostEqual(one["probability"], 1 / (1 + np.exp(-one["score"])), 3)

    def test_bad_ones_are_refused(self):
        vit = save(files_of(CASES["vit"]), self.site.home / "vit")
        broken = save(files_of(SIGLIP) | {"spiece.model": b"?"}, self.site.home / "broken")
        lacking = shutil.copytree(self.model, self.site.home / "lacking")
        (lacking / "spiece.model").unlink()
        for model, classes, words in (
                (self.model, " , ", "needs names"), (self.model, "a,b,a", "twice"),
                (self.model, "a\nb", "control"), (self.model, "a cat " * 64, "at most 64"),
                (self.model, ",".join(map(str, range(1001))), "at most 1000"),
                (vit, "a", "reads no text"), (SHAPES, "a", "--labels"),
                (broken, "a", "cannot read"), (lacking, "a", "no spiece.model")):
            with self.subTest(words):
                self.assertIn(words, self.site.hyps("inspect", model, "--classes", classes,
                                                    code=BAD_INPUT))


class Search(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        site = cls.site = start(cls.enterClassContext(Installation()))
        save(files_of(SIGLIP) | PROCESSOR, site.home / "siglip")
        (site.home / "photos").mkdir()
        for seed, name in enumerate(NAMES):
            noise = np.random.RandomState(seed).randint(0, 256, (4, 4, 3), np.uint8)
            Image.fromarray(noise).save(site.home / "photos" / name)
        (site.home / "photos/empty.png").touch()
        site.hyps("deploy", "siglip")
        site.hyps("infer", "--model", "siglip", "photos", "--save", "index.jsonl", code=1)
        site.hyps("deploy", "siglip", "--name", "porch", "--classes", "a cat,two dogs")
        cls.redeployed = site.hyps("deploy", "siglip", "--name", "porch") + site.hyps("export")
        site.hyps("infer", "--model", "porch", "photos/a.png", "--save", "classes.jsonl")
        site.kill("broker")
        cls.lines = (site.home / "index.jsonl").read_text().splitlines()
        cls.rows = [row for row in map(json.loads, cls.lines) if row["state"] == "done"]

    def search(self, *words, text=None, code=0):
        if text is not None:
            (self.site.home / "edited.jsonl").write_text(text)
        words = "search", "index.jsonl" if text is None else "edited.jsonl", *words
        return self.site.hyps(*words, code=code) if code else self.site.json(*words)

    def check(self, found, query, without=None):
        right = sorted(((np.dot(row["embedding"], query), row["image"]) for row in self.rows
                        if row["image"] != without), reverse=True)
        self.assertEqual([one["image"] for one in found], [image for _, image in right])
        np.testing.assert_allclose([one["score"] for one in found], [s for s, _ in right],
                                   atol=1e-4)

    def test_a_deployment_keeps_its_classes(self):
        self.assertIn("a cat,two dogs", self.redeployed)
        row = json.loads((self.site.home / "classes.jsonl").read_text())
        self.assertEqual({one["label"] for one in row["top"]}, {"a cat", "two dogs"})

    def test_words_rank_the_photos_by_the_librarys_embedding(self):
        for name, embedding in SIGLIP["texts"].items():
            self.check(self.search(f"This is a photo of {name}."), embedding)
        self.assertEqual(self.search("a cat", "--top", "2"), self.search("a cat")[:2])

    def test_a_saved_photo_finds_the_others_and_a_new_one_finds_all(self):
        row = self.rows[0]
        self.check(self.search("--like", row["image"]), row["embedding"], without=row["image"])
        shutil.copy(self.site.home / row["image"], self.site.home / "new.png")
        self.check(self.search("--like", "new.png"), row["embedding"])

    def test_the_page_has_thumbnails_and_keeps_names_as_text(self):
        self.search("a <b>cat", "--page", "found.html")
        page = (self.site.home / "found.html").read_text()
        self.assertEqual(page.count("data:image/jpeg;base64,/9j/"), len(NAMES))
        for text in "b &lt;i&gt;&amp;.png", "<h1>a &lt;b&gt;cat</h1>":
            self.assertIn(text, page)

    def test_a_file_that_was_edited_or_is_being_written_gives_the_same(self):
        older = json.dumps(self.rows[0] | {"embedding": self.rows[1]["embedding"]})
        for text in ("\ufeff" + "\r\n\r\n".join(self.lines), "\n".join(map(json.dumps, self.rows)),
                     "\n".join([*self.lines, self.lines[-1][:150]]),
                     "\n".join([older, *self.lines])):
            self.assertEqual(self.search("a cat", text=text), self.search("a cat"))

    def test_another_model_or_revision_is_refused(self):
        moved = shutil.copytree(self.site.home / "siglip", self.site.home / "moved")
        self.assertEqual(self.search("a cat", "--model", moved), self.search("a cat"))
        tensors = tensors_of(SIGLIP)
        tensors["text_model.head.bias"] += 1
        (moved / "model.safetensors").write_bytes(safetensors(tensors))
        self.assertIn("another revision", self.search("a cat", "--model", moved, code=BAD_INPUT))
        text = "\n".join(self.lines)
        self.assertIn("another revision", self.search(
            "a cat", text=text.replace('/siglip"', '/moved"'), code=BAD_INPUT))
        self.assertIn("--model", self.search("a cat", text=text.replace('/siglip"', '/gone"'),
                                             code=NOT_FOUND))
        mixed = text + "\n" + json.dumps(self.rows[0] | {"revision": "0" * 32})
        self.assertIn("line 6", self.search("a cat", text=mixed, code=BAD_INPUT))

    def test_an_earlier_releases_file_needs_the_models_name(self):
        text = "\n".join(json.dumps({key: row[key] for key in row if key != "made_by"})
                         for row in self.rows)
        self.assertIn("--model", self.search("a cat", text=text, code=BAD_INPUT))
        self.assertEqual(self.search("a cat", "--model", "siglip", text=text), self.search("a cat"))

    def test_bad_input_gets_its_cause(self):
        short = json.dumps(self.rows[0] | {"embedding": [1, 0]})
        for text, words in (("", "no embeddings"), ("key,state\n", "line 1"),
                            ((self.site.home / "classes.jsonl").read_text(), "no embeddings"),
                            ("\n".join([*self.lines, "{", ""]), "line 6"),
                            ("\n".join([*self.lines, short]), "16 numbers")):
            self.assertIn(words, self.search("a cat", text=text, code=BAD_INPUT))
        self.assertIn("has no words", self.search("?!", code=BAD_INPUT))
        self.assertIn("either words or --like", self.search(code=USAGE))
        self.assertIn(".html", self.search("a cat", "--page", "index.jsonl", code=USAGE))
