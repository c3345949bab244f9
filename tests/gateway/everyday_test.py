"""Changing a camera, turning it off, its webhook, and counts."""
import csv
import datetime
import email.header
import http.server
import io
import json
import queue
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor

from crossings import CLIP
from installation import BIN, ROOT, Installation, eventually, jpeg
from sources import serve, start_webcam

ZONE = "steps=0,0.5 1,0.5 1,1 0,1"


class Receiver(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        status = self.server.status
        if status == 200:
            self.server.posts.put((self.path, self.headers, body))
        self.send_response(status)
        self.end_headers()

    def log_message(self, *_):
        pass


class Everyday(unittest.TestCase):
    def setUp(self):
        self.site = self.enterContext(Installation()).start(hub={"show_pictures": "true"})
        self.webcam = start_webcam(self.site)
        self.url = self.webcam.url + "/snapshot.jpg"

    def camera(self):
        return self.site.json("camera", "list")[0]

    def notice(self, *words):
        return subprocess.run([BIN / "hyps", *words], env=self.site.environment, check=True,
                              capture_output=True, text=True, timeout=60).stderr

    def query(self, what):
        return json.loads(subprocess.check_output(
            ["mosquitto_rr", "-p", str(self.site.port), "-V", "5", "-t", "hyps/query", "-W", "30",
             "-e", "hyps/c/me/reply", "-m", json.dumps({"what": what})]))[what]

    def test_set_changes_only_what_is_named(self):
        site = self.site
        site.hyps("camera", "add", "door", "rtsp://me:old@127.0.0.1:1/", "--no-wait", "--zone",
                  ZONE, "--line", "gate=0.5,0,0.5,1", "--threshold", "person=0.6", "--fps", "2")
        before = self.camera()
        self.assertIn("changed: address", self.notice("camera", "set", "door", "--address",
                                                      self.url))
        after = self.camera()
        self.assertEqual(after["state"], "online")
        for key in "zones", "lines", "thresholds", "fps", "motion", "confirm":
            self.assertEqual(after[key], before[key])
        site.hyps("camera", "set", "door", "--line", "gate=", "--zone", "top=0,0,1,0,1,0.5")
        self.assertEqual(list(self.camera()["zones"]), ["steps", "top"])
        self.assertNotIn("lines", self.camera())
        self.assertIn("unchanged", self.notice("camera", "set", "door", "--fps", "2"))
        for words, code, reason in ((("--fps", "fast"), 4, "--fps: 'fast' is not a number"),
                                    (("--zone", "flat=0,0,0.5,0.5,1,1"), 4, "no area"),
                                    (("--line", "gate="), 4, "no 'gate' to remove"),
                                    (("--only", "persno"), 4, "'persno'"),
                                    (("--webhook", "file:///etc/passwd"), 4, "http://"),
                                    (("--model", "dte"), 3, "'dte'")):
            self.assertIn(reason, site.hyps("camera", "set", "door", *words, code=code))
        self.assertIn("dropped zones.top;", self.notice("camera", "edit", "door", "--zone", ZONE))
        self.assertIn("dropped fps, thresholds.person, zones.steps;",
                      self.notice("camera", "add", "door", self.url, "--reset"))

        eventually(lambda: self.query("pictures"))
        site.hyps("camera", "remove", "door")
        self.assertEqual((self.query("pictures"), self.query("cameras")), ([], []))

    def test_add_keeps_what_it_does_not_name(self):
        site = self.site
        site.hyps("camera", "add", "door", "rtsp://127.0.0.1:1/", "--no-wait", "--zone", ZONE,
                  "--line", "gate=0.5,0,0.5,1", "--mask", "bush=0,0,0.2,0,0.2,0.4", "--fps", "2",
                  "--webhook", "http://127.0.0.1:1/", "--mute", "on", "--motion", "off")
        before = self.camera()
        self.assertIn("changed: address, min_stay.steps;",
                      self.notice("camera", "add", "door", self.url, "--min-stay", "steps=3"))
        after = self.camera()
        for key in "zones", "lines", "masks", "fps", "webhook", "mute", "motion":
            self.assertEqual(after[key], before[key])

    def test_only_a_secret_is_read_from_standard_input(self):
        self.site.hyps("camera", "add", "door", "rtsp://127.0.0.1:1/", "--no-wait")
        subprocess.run([BIN / "hyps", "camera", "set", "door", "--display-name=-", "--address=-"],
                       env=self.site.environment, input=self.url + "\n", text=True, check=True,
                       capture_output=True, timeout=60)
        camera = self.camera()
        self.assertEqual((camera["display_name"], camera["state"]), ("-", "online"))

    def test_a_camera_that_is_off_is_not_read(self):
        site, reads = self.site, []
        self.webcam.image = lambda: reads.append(1) or jpeg()
        states = site.subscribe("hyps/camera/door/state")
        site.hyps("camera", "add", "door", self.url)
        eventually(lambda: "enter" in site.hyps("get", "events"))
        site.hyps("camera", "set", "door", "--enabled", "off")
        eventually(lambda: site.hyps("get", "events").count("leave") == 2)
        states.until(state="off")
        count = len(reads)
        for _ in range(3):
            states.until(state="off")
        self.assertEqual(len(reads), count)
        eventually(lambda: "0 online, 1 off" in site.hyps("get", "status"))
        self.assertEqual(site.json("get", "status")["problem"], "")

        states.client.publish("hyps/camera/door/switch", "ON", retain=True)
        states.until(state="online")
        states.client.publish("hyps/camera/door/switch", "off")
        states.until(state="off")
        site.restart("hub")
        for _ in range(3):
            self.assertEqual(self.camera()["state"], "off", "a retained command is not repeated")

    def test_simultaneous_changes_and_off_without_a_gateway(self):
        site = self.site
        site.hyps("camera", "add", "door", self.url, "--sensitivity", "0.9", "--on", "any",
                  "--size", "auto", "--recheck", "none")
        eventually(lambda: site.hyps("get", "events").count("enter") == 2)
        site.kill("gateway")
        changes = ["--enabled=off", "--motion=off", "--rotate=90",
                   *(f"--threshold={c}=0.5" for c in "abcdef")]
        with ThreadPoolExecutor(len(changes)) as pool:
            list(pool.map(lambda one: site.hyps("camera", "set", "door", "--no-wait", one),
                          changes))
        site.restart("gateway")
        eventually(lambda: site.hyps("get", "events").count("leave") == 2)
        site.hyps("camera", "set", "door", "--motion", "on")
        camera = self.camera()
        self.assertEqual(("".join(camera["thresholds"]), camera["state"], camera["sensitivity"]),
                         ("abcdef", "off", 0.9))
        self.assertIn("the camera is off", site.hyps("deploy", "det.onnx", "--fast", "--calibrate",
                                                     "door", code=4))
        self.assertEqual(site.hyps("get", "events").count("leave"), 2)

    def test_a_webhook_gets_its_events_after_an_outage(self):
        site = self.site
        server = serve(site, http.server.ThreadingHTTPServer(("127.0.0.1", 0), Receiver))
        server.status, server.posts = 503, queue.Queue()
        results = site.subscribe("hyps/camera/door/result")
        site.hyps("camera", "add", "door", self.url, "--only", "person", "--display-name",
                  "Haustür", "--webhook", f"http://127.0.0.1:{server.server_port}/s3cret?a=[1]",
                  "--webhook-picture", "full")
        eventually(lambda: "status 503 (1 events waiting" in site.json("get", "status")["problem"])
        results.until(detections="Person")
        site.hyps("camera", "set", "door", "--fps", "4")
        server.status = 200
        path, headers, body = server.posts.get(timeout=90)
        self.assertEqual((path, body[:2], body[-2:]), ("/s3cret?a=[1]", b"\xff\xd8", b"\xff\xd9"))
        self.assertEqual(email.header.decode_header(headers["Title"]),
                         [("Haustür".encode(), "utf-8")])
        self.assertEqual(headers["Message"], "Person entered")
        self.assertEqual(json.loads(headers["Hyps-Event"])["camera"], "door")
        eventually(lambda: site.json("get", "status")["problem"] == "")
        shown = site.hyps("camera", "list", "-o", "json") + site.hyps("export")
        self.assertNotIn("s3cret", shown + site.log("gateway") + site.log("hub"))

    def test_counts_and_periods(self):
        site = self.site
        site.environment["TZ"] = "UTC"
        site.hyps("deploy", ROOT / "models/traffic.onnx")
        site.hyps("camera", "add", "street", CLIP, "--model", "traffic", "--line",
                  "+1 gate=0.5,0 0.5,1")

        def events(*words):
            return site.json("get", "events", *words)["events"]

        def crossings():
            return [event for event in events() if event["event"] == "cross"]

        eventually(lambda: {event["label"] for event in crossings()} == {"car", "person"})
        site.hyps("camera", "remove", "street")
        # The gateway notices the removal later, and would add events while they are compared.
        site.processes["gateway"].terminate()
        site.processes["gateway"].wait()
        site.restart("hub")
        eventually(lambda: "2 online" in site.hyps("get", "status"))
        stored = crossings()
        self.assertEqual(sum(row["count"] for row in site.json("get", "counts")["counts"]),
                         len(stored))
        text = site.hyps("get", "counts", "--by", "hour", "--label", "CAR", "-o", "csv")
        rows = list(csv.DictReader(io.StringIO(text.removeprefix("\ufeff"))))
        self.assertEqual({(row["line"], row["label"]) for row in rows}, {("'+1 gate", "car")})
        self.assertIn("'strete'", site.hyps("get", "counts", "--camera", "strete", code=3))

        day = datetime.datetime.fromtimestamp(events()[0]["captured_unix_ms"] / 1000,
                                              datetime.timezone.utc).date().isoformat()
        for words in (("--since", "yesterday", "--until", "today"), ("--since", day),
                      ("--since", "1h30m"), ("--since", "1W"), ("--since", "2 hours"),
                      ("--label", "person, Car")):
            self.assertEqual(events(*words), events(), words)
        self.assertEqual(events("--until", "1H"), [])
        for text in "2026-02-30", "1h30", "-1h", "1month":
            self.assertIn("1h30m", site.hyps("get", "events", f"--since={text}", code=4))
        self.assertIn("'bike'", site.hyps("get", "events", "--label", "car,bike", code=3))

    def test_failures_are_remembered(self):
        site = self.site
        eventually(lambda: "2 online" in site.hyps("get", "status"))
        site.kill("w2")
        eventually(lambda: self.query("incidents"))
        # The hub writes incidents periodically. "w1 is back" proves that it has done so.
        site.kill("w1")
        eventually(lambda: len(self.query("incidents")) == 2)
        site.restart("w1")
        eventually(lambda: len(self.query("incidents")) == 3)
        site.hyps("camera", "add", "door", self.url, "--no-wait")  # This syncs the store.
        site.restart("hub")
        site.restart("w2")
        eventually(lambda: "2 online" in site.hyps("get", "status"))
        eventually(lambda: len(self.query("incidents")) == 5)
        self.assertEqual([one["text"][:13] for one in self.query("incidents")], [
            "w2 is back", "the hub has r", "w1 is back", "w1 is offline", "w2 is offline"])
