import signal
import subprocess
import unittest
from pathlib import Path

from installation import Installation, children_of, eventually, is_running, jpeg
from sources import make_video, start_rtsp, start_webcam


class Cameras(unittest.TestCase):
    def setUp(self):
        self.site = self.enterContext(Installation()).start(camera_timeout_ms=3000)
        self.state = self.site.subscribe("hyps/camera/door/state")
        self.results = self.site.subscribe("hyps/camera/door/result")

    def add(self, *words, code=0):
        return self.site.hyps("camera", "add", "door", *words, code=code)

    def decoders(self, gateway="gateway"):
        return children_of(self.site.processes[gateway].pid)

    def test_rtsp_failures_are_reported_by_cause_and_retried(self):
        site = self.site
        make_video(site.home / "long.mkv", 120)
        url = start_rtsp(site, "long.mkv")
        self.assertIn("password", self.add(url.replace("s3cret", "s3cret'2"), code=1))
        self.assertIn("no stream at this path", self.add(url[:-3] + "s3cret", code=1))
        shown = self.add(url) + Path(f"/proc/{self.decoders()[0]}/cmdline").read_text()
        self.results.until(detections="Person", durability="none", source="door")
        site.processes["rtsp"].send_signal(signal.SIGSTOP)
        self.state.until(problem="frozen")
        site.kill("rtsp")
        shown += str(self.state.until(problem="refused"))
        site.restart("rtsp")
        self.state.until(state="online")

        shown += site.hyps("camera", "list", "-o", "json") + site.log("gateway") + site.log("hub")
        shown += subprocess.check_output(["mosquitto_rr", "-p", str(site.port), "-t", "hyps/query",
                                          "-e", "reply", "-m", '{"what": "records"}'], text=True)
        self.assertNotIn("s3cret", shown)

    def test_mjpeg_and_snapshots(self):
        webcam = start_webcam(self.site)
        for path in "/stream", "/snapshot.jpg", "/cgi?user=a&password=b%20c":
            webcam.image = jpeg()
            self.add(webcam.url + path)
            self.results.until(detections="Person")
            webcam.image = jpeg("black")
            self.results.until(detections="[]")
            decoders = self.decoders()
            for _ in range(10):
                self.results.next()
            self.assertEqual(self.decoders(), decoders, "one process reads all frames")
        self.assertNotIn("camera.failed", self.site.log("gateway"))

    def test_rotation_zones_thresholds_and_names(self):
        make_video(self.site.home / "a 'clip'.mp4", 1)
        self.add("a 'clip'.mp4", "--rotate", "90", "--size", "80", "--display-name", "Haustür",
                 "--zone", "left=0,0,0.5,0,0.5,1,0,1")
        result = self.results.until()
        self.assertEqual(result["picture"], {"width": 60, "height": 80})
        self.assertEqual([(one["label"], one["zones"]) for one in result["detections"]],
                         [("Person", ["left"])])
        self.assertRegex(self.site.hyps("camera", "list"), "door +Haustür +det +gateway +online")
        self.assertIn("no label 'persno'", self.add("a 'clip'.mp4", "--threshold", " PERSON =0.8",
                                                    "--threshold", "persno=0.5"))
        self.assertEqual([one["label"] for one in self.results.until()["detections"]], ["sofa"])
        self.site.hyps("camera", "remove", "door")
        eventually(lambda: not self.decoders())
        self.site.hyps("camera", "remove", "door", code=3)

    def test_survives_restarts_and_moves_to_another_gateway(self):
        site = self.site
        url = start_webcam(site).url + "/stream"
        self.add(url)
        for name in "hub", "broker":
            site.restart(name)
            self.state.until(state="online")
        decoder, = self.decoders()
        site.kill("gateway")
        eventually(lambda: not is_running(decoder))
        site.service("gateway", "pi2", http_port=0)
        self.state.until(state="online", runs_on="pi2")
        self.assertIn("'gateway' is offline", self.add(url, "--on", "gateway", code=1))
        site.restart("gateway")
        self.state.until(state="online", runs_on="gateway")
        self.assertEqual(self.decoders("pi2"), [])

    def test_missing_ffmpeg_and_bad_sources(self):
        site = self.site
        self.assertIn("does not exist", self.add("/dev/video987", "--on", "gateway", code=1))
        (site.home / "notes.txt").write_text("private\n" * 999)
        self.assertIn("no video", self.add("notes.txt", "--on", "gateway", code=1))
        site.service("gateway", "bare", prefix=("env", f"PATH={site.home}"), http_port=0)
        self.add("notes.txt", "--on", "bare", "--no-wait")
        self.state.until(problem="sudo apt install")

    def test_infer_reads_videos(self):
        site = self.site
        make_video(site.home / "clip.mp4", 10)
        (site.home / "in.jpg").write_bytes(jpeg())
        self.assertEqual([one["image"] for one in site.json("infer", "clip.mp4", "in.jpg")],
                         [f"clip.mp4#{n}" for n in range(1, 101)] + ["in.jpg"])
        site.hyps("infer", "clip.mp4", "--fps", "0.2", "--draw", "out")
        self.assertEqual(sorted(file.name for file in (site.home / "out").iterdir()),
                         ["clip-000001.jpg", "clip-000002.jpg"])
        (site.home / "bad.mp4").write_text("text")
        self.assertIn("no video", site.hyps("infer", "bad.mp4", code=1))
        self.assertIn("sudo apt install", site.hyps("infer", "clip.mp4", code=1, PATH=site.home))
