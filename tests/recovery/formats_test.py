"""Photos that need much memory, have large files or are in other formats, on a real cluster."""
import base64
import csv
import shutil
import subprocess
import unittest

from PIL import Image

from plain import Subscriber
from sites import ROOT, SHAPES, STAR, Installation, eventually, save_street, start

TRAFFIC = ROOT / "models/traffic.onnx"


class Formats(unittest.TestCase):
    def start(self, *model, memory="64M"):
        site = start(self.enterContext(Installation()), 1, memory)
        site.hyps("deploy", *model)
        return site

    def test_a_folder_of_other_formats_gets_a_row_for_each_file(self):
        site = self.start(SHAPES)
        (photos := site.home / "photos").mkdir()
        for name in "a.tif", "b.bmp", "c.gif":
            Image.open(STAR).save(photos / name)
        Image.open(STAR).save(photos / "d.dng", "TIFF", tiffinfo={50706: b"\1\4\0\0"})
        (photos / "motion.jpg").write_bytes(STAR.read_bytes() + bytes(18_000_000))
        with (photos / "too-large.jpg").open("wb") as file:
            file.write(STAR.read_bytes())
            file.truncate(257 << 20)
        site.hyps("infer", "photos", "--save", "all.csv", code=1)
        rows = csv.DictReader((site.home / "all.csv").read_text().splitlines())
        found = {row["image"].removeprefix("photos/"): row["error"] or row["label"] for row in rows}
        self.assertIn("camera RAW", found.pop("d.dng"))
        self.assertIn("more than", found.pop("too-large.jpg"))
        self.assertEqual(found, dict.fromkeys(["a.tif", "b.bmp", "c.gif", "motion.jpg"], "star"))

    def test_a_large_file_of_twelve_bits_is_compressed_with_the_models_depth(self):
        site = self.start(SHAPES)
        grey = Image.open(STAR).convert("L").resize((3000, 3000), Image.NEAREST)
        grey.convert("I").point(lambda level: level * 16).convert("I;16").save(site.home / "a.tif")
        self.assertIn("`bits: 12`", site.hyps("infer", "a.tif", code=1))
        for file in SHAPES.parent.glob("shapes.*"):
            shutil.copy(file, site.home)
        with (site.home / "shapes.yaml").open("a") as settings:
            settings.write("bits: 12\n")
        site.hyps("remove", "shapes")
        site.hyps("deploy", "shapes.onnx")
        self.assertEqual(site.json("infer", "a.tif")[0]["top"][0]["label"], "star")

    def test_a_plain_publisher_may_send_them_also_as_base64(self):
        site = self.start(SHAPES)
        subscriber = Subscriber(("127.0.0.1", site.port))
        self.addCleanup(subscriber.close)
        for name in "a.tif", "b.bmp", "c.gif":
            Image.open(STAR).save(file := site.home / name)
            for payload in file.read_bytes(), base64.b64encode(file.read_bytes()):
                subprocess.run(["mosquitto_pub", "-h", "127.0.0.1", "-p", str(site.port), "-q", "1",
                                "-t", "hyps/shapes/input", "-s"], input=payload, check=True)
        eventually(lambda: len(subscriber.outcomes) == 6)
        self.assertEqual([one["top"][0]["label"] for one in subscriber.outcomes], ["star"] * 6)

    def test_an_image_that_is_decoded_whole_borrows_memory(self):
        site = self.start(TRAFFIC, memory="256M")
        # Like a phone's HEIC, it needs more than a quarter of the budget, but PIL can write it.
        for name, size in ("fits.webp", (4032, 3024)), ("huge.webp", (8064, 6048)):
            Image.new("RGB", size, "grey").save(site.home / name, lossless=True, method=0)
        for options in [], ["--windows", "2x1"]:
            site.hyps("deploy", TRAFFIC, *options)
            self.assertEqual(site.json("infer", "fits.webp")[0]["state"], "done")
            self.assertIn("MB to be decoded", site.hyps("infer", "huge.webp", code=1))

    def test_boxes_and_drawings_of_a_large_file_refer_to_the_original(self):
        site = self.start(TRAFFIC)
        save_street(site.home / "street.png")
        street = Image.open(site.home / "street.png").convert("L")
        scale = int((65e6 / (street.width * street.height)) ** 0.5) + 1
        street.save(site.home / "small.bmp")
        street.resize((street.width * scale, street.height * scale), 0).save(site.home / "big.bmp")
        small, big = site.json("infer", "small.bmp", "big.bmp", "--draw", "drawn")
        self.assertEqual(big["picture"]["width"], street.width * scale)
        for original, scaled in zip(small["detections"][0]["box"], big["detections"][0]["box"]):
            self.assertAlmostEqual(original, scaled / scale, delta=3)
        with Image.open(site.home / "drawn/big.jpg") as drawn:
            self.assertEqual(drawn.width, 4096)
