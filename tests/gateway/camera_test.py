import io
import json
import signal
import subprocess
import time
import unittest
from pathlib import Path

from PIL import Image

from installation import BIN, Installation, children_of, eventually, is_running, jpeg
from sources import (encode, join_late, make_frames, make_video, start_faulty_rtsp, start_rtsp,
                     start_tcp, start_udp, start_webcam)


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
                                                    "--threshold", "persno=0.5", "--reset"))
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


class RealSources(unittest.TestCase):
    """The faults and formats of real cameras and recorders. The tests share one cluster."""

    @classmethod
    def setUpClass(cls):
        cls.site = cls.enterClassContext(Installation()).start(camera_timeout_ms=3000)

    def watch(self, name, url, *words):
        """Adds a camera, and returns a subscription to its results."""
        results = self.site.subscribe(f"hyps/camera/{name}/result")
        self.site.hyps("camera", "add", name, url, "--no-wait", "--motion", "off", *words)
        self.addCleanup(self.assert_never_failed, name)
        self.addCleanup(self.site.hyps, "camera", "remove", name)
        return results

    def assert_never_failed(self, name):
        self.assertNotRegex(self.site.log("gateway"), rf"camera\.failed.*\b{name}\b")

    def problem_of(self, url, *words):
        shown = self.site.hyps("camera", "add", "bad", url, *words, code=1)
        self.site.hyps("camera", "remove", "bad")
        return shown

    def infer(self, name, data, *words, code=0):
        """Returns the results and the warnings for a file."""
        (self.site.home / name).write_bytes(data)
        done = subprocess.run([BIN / "hyps", "infer", name, "-o", "json", "--durability", "none",
                               *words], env=self.site.environment, cwd=self.site.home,
                              capture_output=True, text=True, timeout=180)
        self.assertEqual(done.returncode, code, done)
        return json.loads(done.stdout), done.stderr

    def test_the_first_result_waits_for_a_key_frame(self):
        h264, hevc = make_frames(160), make_frames(30, "hevc")
        cameras = {"rare-keys": start_faulty_rtsp(self.site, join_late(h264) + h264),
                   "grey-filler": start_faulty_rtsp(self.site, join_late(hevc) + hevc * 99, "H265")}
        watched = {name: self.watch(name, camera.url) for name, camera in cameras.items()}
        for name, results in watched.items():
            self.assertEqual(len(results.next()["detections"]), 2, name)
            self.assertEqual(cameras[name].sessions, 1, name)

    def test_a_stream_may_change_its_shape_and_colours(self):
        camera = start_faulty_rtsp(self.site, make_frames(20) + make_frames(20, size="320x96"))
        webcam = start_webcam(self.site)
        resized = self.watch("resized", camera.url, "--size", "200")
        night = self.watch("night", webcam.url + "/stream")
        before = night.until(detections="Person")
        grey = io.BytesIO()
        Image.new("L", (128, 128)).save(grey, "JPEG")
        webcam.image = grey.getvalue()
        self.assertGreater(night.until(detections="[]")["time_s"], before["time_s"])
        for width, height in (200, 60), (160, 120):
            result = resized.until(picture=f"'width': {width}")
            self.assertEqual(result["picture"], {"width": width, "height": height})
        self.assertEqual(camera.sessions, 1)

    def test_frames_are_selected_and_dated_by_our_clock(self):
        frames = make_frames(10)
        watched = {ticks: self.watch(f"ticks{ticks}",
                                     start_faulty_rtsp(self.site, frames, ticks=ticks).url,
                                     "--fps", "2") for ticks in (0, 100, 810_000)}
        for ticks, results in watched.items():
            times = [results.next()["captured_unix_ms"] / 1000 for _ in range(10)]
            self.assertAlmostEqual((times[-1] - times[1]) / 8, 0.5, delta=0.2, msg=ticks)
        now = time.time()
        self.assertAlmostEqual(results.until()["captured_unix_ms"] / 1000, now, delta=3)

    def test_snapshots_are_fresh_whatever_the_password(self):
        webcam, taken = start_webcam(self.site), []

        def snapshot():
            taken.append(time.time())
            return jpeg(size=(99 + len(taken), 64))

        webcam.image = snapshot
        url = webcam.url.replace("//", "//me:p%40door@") + "/now.jpg"
        results = self.watch("snapshots", url, "--fps", "0.3")
        for _ in range(4):
            result = results.next()
            age = result["captured_unix_ms"] / 1000 - taken[result["picture"]["width"] - 100]
            self.assertLess(age, 2)
        self.assertGreater(taken[3] - taken[1], 5)

    def test_udp_and_bare_streams(self):
        frames = make_frames(10, sar="2")
        urls = {"only-udp": start_faulty_rtsp(self.site, frames, only_udp=True).url,
                "pi-tcp": start_tcp(self.site, frames), "pi-udp": start_udp(self.site, frames)}
        options = "--rotate", "90", "--size", "160", "--zone", "all=0,0,1,0,1,1,0,1"
        for name, results in [(name, self.watch(name, urls[name], *options)) for name in urls]:
            self.assertEqual(results.next()["picture"], {"width": 60, "height": 160}, name)
        self.assertEqual([one["gateway"] for one in self.site.json("camera", "list")],
                         ["", "gateway", "gateway"])

    def test_errors_name_their_cause(self):
        site = self.site
        for algorithm, cause in ("SHA-256", "demands a SHA-256"), ("MD5", "name or password"):
            challenge = f'Digest realm="sha-cam", nonce="1", algorithm="{algorithm}"'
            self.assertIn(cause, self.problem_of(start_faulty_rtsp(site, challenge=challenge).url))
        self.assertIn("doubled slash", self.problem_of(start_webcam(site).url + "//now.jpg"))
        refused = site.hyps("camera", "add", "bad", "rtsp://127.0.0.1:se#cret@127.0.0.1/", code=4)
        self.assertIn("%23", refused)
        self.assertNotIn("cret", refused)
        self.assertIn("no file 'clip.mp4'", site.hyps("camera", "add", "bad", "clip.mp4", code=4))
        site.service("gateway", "packaged", http_port=0,
                     prefix=("env", "RUNTIME_DIRECTORY=/run/hyps-gateway"))
        self.addCleanup(site.kill, "packaged")
        site.hyps("camera", "add", "hidden", "/home/hyps-test/absent.mp4", "--on", "packaged",
                  "--no-wait")
        self.addCleanup(site.hyps, "camera", "remove", "hidden")
        site.subscribe("hyps/camera/hidden/state").until(problem="cannot read /home")

    def test_videos_keep_their_shape_and_colours(self):
        orange = 200, 90, 30
        for matrix, levels, pixels in (("bt709", "tv", "yuv420p"), ("bt709", "pc", "yuv444p"),
                                       ("bt470bg", "tv", "yuv422p"),
                                       ("bt2020nc", "tv", "yuv420p10le")):
            coefficients = {"bt470bg": "bt601", "bt2020nc": "bt2020"}.get(matrix, matrix)
            video = encode("color=0x%02x%02x%02x:160x120,format=rgb24,setsar=3/2" % orange, "-vf",
                           f"scale=out_color_matrix={coefficients}:out_range={levels}", "-pix_fmt",
                           pixels, "-colorspace", matrix, "-color_range", levels, "-frames:v", 1,
                           "-c:v", "libx264", "-qp", 1, "-f", "matroska", "-")
            self.infer("orange.mkv", video, "--draw", "out")
            with Image.open(self.site.home / "out/orange-000001.jpg") as image:
                self.assertEqual(image.size, (240, 120))
                for seen, right in zip(image.getpixel((230, 110)), orange):
                    self.assertAlmostEqual(seen, right, delta=4, msg=(matrix, levels))

    def test_videos_are_known_by_their_content_and_have_times(self):
        source = "color=white:160x120:r=10:d=7.4,select='eq(n,0)+eq(n,1)+eq(n,73)'"
        for name, options in (("00001.MTS", "-c:v libx264 -f mpegts -mpegts_m2ts_mode 1"),
                              ("clip.3gp", "-c:v mpeg4 -f 3gp -movflags frag_keyframe"),
                              ("clip.wmv", "-f asf"), ("clip.jpg", "-f matroska")):
            video = encode(source, "-fps_mode", "passthrough", *options.split(), "-")
            results, warnings = self.infer(name, video)
            self.assertEqual([one["time_s"] for one in results], [0, 0.1, 7.3], name)
            self.assertEqual(warnings, "", name)
        self.assertRegex(self.site.hyps("infer", name), r"#3 .* 7\.300 s")
        self.assertNotIn("time_s", self.infer("photo.mp4", jpeg())[0][0])

    def test_no_frame_that_a_lost_packet_spoils_gets_a_result(self):
        for options in ("-c:v libx264 -bf 0", "-c:v libx264 -bf 2", "-c:v mpeg2video"):
            video = encode("testsrc2=160x120:r=10:d=4", "-g", 10, "-sc_threshold", 0, "-threads", 1,
                           *options.split(), "-f", "mpegts", "-")
            whole = {one["time_s"]: one["image_sha256"] for one in self.infer("a.ts", video)[0]}
            starts = [at for at in range(0, len(video), 188) if video[at + 1:at + 3] == b"\x41\0"]
            for first, end in (starts[15], starts[16]), (starts[10] + 376, starts[10] + 752):
                results, _ = self.infer("b.ts", video[:first] + video[end:], code=1)
                done = {one["time_s"]: one["image_sha256"] for one in results if "job" in one}
                self.assertLessEqual(done.items(), whole.items(), options)
                self.assertLessEqual({0, 0.3, 2, 3.9}, done.keys(), options)

    def test_a_damaged_recording_is_read_to_its_end(self):
        frames = make_frames(10) * 3
        frames[10] = frames[10][:-30]
        results, warnings = self.infer("channel1.264", b"".join(frames), code=1)
        self.assertEqual([len(one["detections"]) for one in results[:10] + results[-10:]], [2] * 20)
        self.assertEqual({one.get("error") for one in results[10:-10]},
                         {"the frame is damaged, or depends on a damaged one"})
        self.assertIn("channel1.264: the video is damaged", warnings)

        frames = make_frames(10, "hevc")
        results, _ = self.infer("channel2.265", b"".join(join_late(frames) + frames))
        self.assertEqual([len(one["detections"]) for one in results], [2] * 10)
