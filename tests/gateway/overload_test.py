"""Motion gating, backpressure and the decoding budget, with real processes."""
import os
import signal
import subprocess
import threading
import time
import unittest
from pathlib import Path

from installation import Installation, children_of, eventually, jpeg
from sources import start_rtsp, start_webcam


def niceness_of(pid):
    return [os.getpriority(os.PRIO_PROCESS, int(thread.name))
            for thread in Path(f"/proc/{pid}/task").iterdir()]


class Overload(unittest.TestCase):
    def setUp(self):
        self.site = self.enterContext(Installation()).start()
        self.state = self.site.subscribe("hyps/camera/door/state")
        self.results = self.site.subscribe("hyps/camera/door/result")

    def add(self, *words):
        return self.site.hyps("camera", "add", "door", *words)

    def decoders(self):
        return [int(pid) for pid in children_of(self.site.processes["gateway"].pid)]

    def frames(self):
        return self.site.json("get", "status").get("frames", {})

    def test_a_still_scene_reuses_its_result(self):
        webcam = start_webcam(self.site)
        self.add(webcam.url + "/stream")
        results = [self.results.next() for _ in range(20)]
        self.assertGreater(sum(one.get("reused", False) for one in results), 14)
        self.assertTrue(all(len(one["detections"]) == 2 for one in results))
        eventually(lambda: self.frames().get("reused_fps", 0) > 1)
        self.assertIn("per second asked for", self.site.hyps("get", "status"))
        self.results.until()
        webcam.image = jpeg("black")
        while (result := self.results.next())["detections"]:
            pass
        self.assertNotIn("reused", result)

        self.add(webcam.url + "/stream", "--motion", "off")
        self.results.until()
        self.assertFalse(any("reused" in self.results.next() for _ in range(10)))
        self.site.hyps("camera", "remove", "door")
        eventually(lambda: not self.frames())

    def test_all_inference_threads_have_a_low_priority(self):
        self.site.service("worker", "w3", zone="safe", threads=4)
        low = min(os.getpriority(os.PRIO_PROCESS, 0) + 10, 19)
        eventually(lambda: niceness_of(self.site.processes["w3"].pid).count(low) >= 4)

    def test_busy_workers_stop_frames_at_the_gateway(self):
        site = self.site
        self.add(start_webcam(site).url + "/stream", "--motion", "off", "--fps", "20")
        own = os.getpriority(os.PRIO_PROCESS, 0)
        self.assertEqual(set(niceness_of(self.decoders()[0])), {min(own + 5, 19)})
        self.assertEqual(set(niceness_of(site.processes["w1"].pid)), {own, min(own + 10, 19)})
        for name in "w1", "w2":
            site.processes[name].send_signal(signal.SIGSTOP)
        before = site.json("get", "status")["jobs_superseded"]
        time.sleep(3)
        self.assertLess(site.json("get", "status")["jobs_superseded"] - before, 5)
        for name in "w1", "w2":
            site.processes[name].send_signal(signal.SIGCONT)
        self.results.until(detections="Person")

    def test_a_slow_decoder_falls_back_to_key_frames(self):
        site = self.site
        subprocess.run(["ffmpeg", "-v", "error", "-f", "lavfi", "-i", "testsrc2=1280x720:r=25",
                        "-t", "2", "-g", "25", "-preset", "superfast", site.home / "gop.mkv"],
                       check=True)
        subprocess.run(["ffmpeg", "-v", "error", "-stream_loop", "99", "-i", site.home / "gop.mkv",
                        "-c", "copy", site.home / "long.mkv"], check=True)
        self.add(start_rtsp(site, "long.mkv"), "--motion", "off")

        def throttle(decoder):
            try:
                while True:
                    os.kill(decoder, signal.SIGSTOP)
                    time.sleep(0.2)
                    os.kill(decoder, signal.SIGCONT)
                    time.sleep(0.005)
            except ProcessLookupError:
                pass

        for decoding in "reference_frames", "key_frames":
            self.results.until()
            self.results.next()
            threading.Thread(target=throttle, args=self.decoders(), daemon=True).start()
            self.state.until(decoding=decoding, warnings="fell behind", state="online")
        self.results.until()
        times = [self.results.next()["time_s"] for _ in range(4)]
        self.assertEqual({round(b - a, 1) % 1 for a, b in zip(times, times[1:])}, {0})
        eventually(lambda: self.frames()["limited_by"] == "decoding")
