"""hyps export and hyps apply."""
import codecs
import unittest

from installation import ROOT, Installation, jpeg, save_detector
from sources import start_webcam

HOME = """\
models:
  det:
    file: det.onnx
cameras:
  door:
    address: rtsp://admin:${PW}@127.0.0.1:1/stream
    display_name: Haustür
    only: [person, sofa]
    motion: off
    zones:
      steps: [[0, 0.5], [1, 0.5], [1, 1]]
"""


class Setup(unittest.TestCase):
    def setUp(self):
        self.site = self.enterContext(Installation()).start()

    def apply(self, text, *words, site=None, **more):
        site = site or self.site
        (site.home / "home.yaml").write_bytes(text if isinstance(text, bytes) else text.encode())
        return site.hyps("apply", "home.yaml", *words, **more)

    def test_an_export_rebuilds_the_cluster(self):
        site = self.site
        url = start_webcam(site).url + "/t0ken/snapshot.jpg"
        site.hyps("deploy", ROOT / "models/shapes.onnx", "--weights", "half", "--objective",
                  "memory")
        site.hyps("deploy", ROOT / "models/traffic.onnx", "--name", "far", "--windows", "2X2",
                  "--then", "shapes", "--keep", "newest")
        site.hyps("camera", "add", "yard", url, "--model", "det", "--recheck", "far", "--fps",
                  "0.5", "--line", "a: b=0.5,0,0.5,1", "--threshold", "Person=0.6", "--size", "640",
                  "--webhook", "http://127.0.0.1:1/t0pic", "--no-wait")
        site.hyps("camera", "add", "door", "rtsp://me:p%40ss@127.0.0.1:1/live", "--model", "far",
                  "--display-name", "no", "--rotate", "90", "--no-wait")
        site.hyps("camera", "set", "door", "--enabled", "off")
        for path in "/live?Key=t0ken", "/t0ken3456789abcdef":
            site.hyps("camera", "add", "key", "rtsp://me:pw@127.0.0.1:1" + path, "--model", "det",
                      "--no-wait")
            self.assertNotIn("t0ken", site.hyps("export"))
        site.hyps("camera", "remove", "key")
        text = site.hyps("export")
        self.assertNotRegex(text, "t0ken|t0pic|p%40ss")
        self.assertEqual(self.apply(text), "Nothing is changed\n")

        empty = self.enterContext(Installation()).start()
        empty.hyps("remove", "det")
        self.assertRegex(self.apply(text, site=empty, code=4),
                         r"line \d+: set the environment variable CAMERA_DOOR_PASSWORD")
        self.assertEqual(empty.json("get", "models")["models"], [])
        secrets = {"CAMERA_DOOR_PASSWORD": "p@ss", "CAMERA_YARD_ADDRESS": url,
                   "CAMERA_YARD_WEBHOOK": "http://127.0.0.1:1/t0pic"}
        self.apply(text, site=empty, **secrets)
        self.assertEqual(empty.hyps("export"), text)
        for cluster in site, empty:
            self.assertEqual(self.apply(text, site=cluster, **secrets), "Nothing is changed\n")
        first, second = ([{key: model.get(key) for key in ("name", "weights", "keep", "then")}
                          for model in cluster.json("get", "models")["models"]]
                         for cluster in (site, empty))
        self.assertEqual(first, second)

        self.assertIn("door needs a model", self.apply(HOME, PW="x", code=4))
        self.assertIn("--prune would remove the model far",
                      self.apply(HOME + "    model: det\n", PW="x"))
        self.assertEqual(len(site.json("get", "models")["models"]), 3)
        self.apply(HOME, "--prune", PW="x")
        self.assertNotRegex(site.hyps("export"), "yard|far|shapes")

    def test_changes_are_shown(self):
        self.assertEqual(self.apply(HOME, "--dry-run", PW="x"), "Would add the camera door\n")
        self.assertIn("Will add the camera door\n", self.apply(HOME, PW="x"))
        self.assertIn("change the camera door: address, only\n",
                      self.apply(HOME.replace(", sofa", ""), PW="y"))
        self.site.hyps("camera", "set", "door", "--enabled", "off")
        self.assertEqual(self.apply(HOME.replace(", sofa", ""), PW="y"), "Nothing is changed\n")
        (self.site.home / "det.yaml").write_text("score: 0.4\n")
        self.assertIn("Will replace the model det\n", self.apply(HOME, PW="y"))
        self.assertEqual(self.apply(HOME, PW="y"), "Nothing is changed\n")

    def test_the_file_is_compared_with_what_is_deployed(self):
        site = self.site
        (site.home / "day").mkdir()
        text = "models:\n  det: {file: det.onnx, fast: on, calibrate: day}\n"
        self.assertIn("no images", self.apply(text, "--dry-run", code=3))
        for name in "a.jpg", "b.jpg":
            (site.home / "day" / name).write_bytes(jpeg())
            self.assertIn("Will replace the model det", self.apply(text))
            self.assertEqual(self.apply(text), "Nothing is changed\n")
        site.hyps("deploy", "det.onnx", "--name", "wide", "--replicas", "9", "--no-wait")
        self.assertEqual(self.apply(site.hyps("export"), "--dry-run"),
                         "Would get the model wide ready\n")
        many = "".join(f"  c{i}: {{address: 'rtsp://127.0.0.1:1', model: det}}\n"
                       for i in range(256))
        self.assertIn("at most 256", self.apply("cameras:\n" + many, "--dry-run", code=6))

    def test_the_file_as_people_save_and_type_it(self):
        self.apply(HOME, PW="x")
        typed = (HOME.replace("cameras", "Cameras").replace("display_name", "Display-Name")
                 .replace("off", "False").replace("rtsp", "RTSP")
                 .replace("[person, sofa]", "Person, Sofa")
                 .replace("[[0, 0.5], [1, 0.5], [1, 1]]", "0,.5  1,0.5; 1, 1"))
        windows = HOME.replace("\n", "\r\n")
        for text in (typed, windows, HOME.replace("\n", "\r"), "---\n" + HOME.rstrip(),
                     codecs.BOM_UTF8 + windows.encode(), windows.encode("utf-16")):
            self.assertEqual(self.apply(text, PW="x"), "Nothing is changed\n", text)
        self.assertIn("line 7 is not UTF-8", self.apply(windows.encode("cp1252"), PW="x", code=4))

    def test_a_bad_file_changes_nothing(self):
        site = self.site
        save_detector(site.home / "new.onnx")
        before = site.hyps("export")
        good = HOME.replace("models:", "models:\n  new: {file: new.onnx}") + "    model: det\n"
        for old, new, error in (("motion: off", "moton: off", "line 10: door has no key 'moton'"),
                                ("motion: off", "motion: of", "line 10: 'of' is neither"),
                                ("motion: off", "fps: 100", "line 10: --fps must be"),
                                ("motion: off", "only: car", "line 10: 'only' occurs twice"),
                                ("motion: off", "recheck: big", "line 10: there is no model"),
                                ("    motion", "\tmotion", "line 10: "),
                                ("sofa]", "soda]", "line 9: --only: the model has no label"),
                                ("[1, 1]]", "[0.5, 0.5]]", "line 12: --zone"),
                                ("door:", "front door:", "line 6: a camera's name"),
                                ("  door:", "- door:", "line 5: cameras needs"),
                                ("file: det.onnx", "keep: last", "line 4: 'last' is not one of"),
                                ("    model: det\n", "", "line 6: door needs a model")):
            self.assertIn(error, self.apply(good.replace(old, new), code=4, PW="x"))
        self.assertIn("line 3: ", self.apply(good.replace("det.onnx", "x.onnx\n    keep: newest"),
                                             code=3, PW="x"))
        self.assertIn("is empty", self.apply("", "--prune", code=4))
        self.assertEqual(site.hyps("export"), before)
