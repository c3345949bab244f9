"""A camera that publishes stills over MQTT, its notifications, and the deletion of its visits."""
import email
import http.server
import io
import json
import queue
import unittest

from installation import Installation, eventually, jpeg
from PIL import Image
from sources import serve

ALERTS = "incident", "resolved"


class Service(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        refuses = "s3cret" in self.path and body.startswith(b"\xff")
        if json.loads(self.headers.get("Hyps-Event", "{}")).get("event") in ALERTS:
            self.server.alerts.put((self.path, body))
        elif not refuses:
            self.server.posts.put((self.path, self.headers, body))
        self.send_response(400 if refuses else 200)
        self.end_headers()
        self.wfile.write(json.dumps({"error": f"no attachments for {self.path}"}).encode())

    def log_message(self, *_):
        pass


def start_service(site):
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Service)
    server.posts, server.alerts = queue.Queue(), queue.Queue()
    serve(site, server)
    return server


class Notifications(unittest.TestCase):
    def setUp(self):
        self.site = self.enterContext(Installation()).start(hub={"store_event_pictures": "true"})
        self.server = start_service(self.site)
        self.client = self.site.subscribe("nothing").client

    def add(self, name, path, *options):
        self.site.hyps("camera", "add", name, "mqtt", "--model", "det", "--webhook",
                       f"http://127.0.0.1:{self.server.server_port}{path}", *options)

    def publish(self, source):
        self.client.publish(f"hyps/det/input/{source}", jpeg(size=(1600, 1600)), 1)

    def events(self):
        return self.site.json("get", "events")["events"]

    def test_a_still_is_one_job_and_its_visits_can_be_deleted(self):
        site = self.site
        self.add("shed", "/shed", "--webhook-labels", "person", "--webhook-picture", "small")
        self.publish("other")
        self.publish("shed")
        _, headers, body = self.server.posts.get(timeout=60)
        picture = Image.open(io.BytesIO(body))
        self.assertEqual((headers["Message"], picture.size), ("Person entered", (640, 640)))
        self.assertLess(min(picture.getpixel((160, 399))), 200, "the box's lower edge")
        self.add("quiet", "/quiet")
        self.client.publish("hyps/camera/quiet/switch", "MUTE", 1)
        site.subscribe("hyps/camera/quiet/state").until(mute="True")
        self.publish("quiet")
        eventually(lambda: len(self.events()) == 4)
        self.assertEqual(site.json("get", "status")["jobs_done"], 3)
        self.assertTrue(self.server.posts.empty())
        site.hyps("camera", "set", "quiet", "--confirm", "3")
        (site.home / "home.yaml").write_text(site.hyps("export"))
        self.assertIn("Nothing is changed", site.hyps("apply", "home.yaml"))

        first, second = (one for one in self.events() if one["camera"] == "shed")
        site.hyps("camera", "forget", "quiet", "--visit", str(first["sequence"]), code=3)
        site.hyps("camera", "forget", "shed", "--visit", str(first["sequence"]))
        site.hyps("camera", "remove", "quiet")
        self.assertIn("2 visits", site.hyps("camera", "forget", "quiet"))
        site.restart("hub")
        self.assertEqual([one for one in self.events() if one["event"] == "enter"], [second])

    def test_a_cameras_webhook_hears_of_a_dead_worker(self):
        self.add("shed", "/shed")
        self.assertIn("the webhook of the camera shed", self.site.hyps("alerts"))
        self.site.kill("w2")
        path, body = self.server.alerts.get(timeout=60)
        self.assertEqual((path, body[:10]), ("/shed", b"w2 crashed"))

    def test_the_sentence_follows_a_refused_picture(self):
        self.add("shed", "/s3cret", "--only", "person", "--webhook-picture", "full")
        self.publish("shed")
        self.assertEqual(self.server.posts.get(timeout=60)[2], b"Person entered")
        problem = eventually(lambda: self.site.json("get", "status")["problem"])
        self.assertRegex(problem, "camera shed: .* 400: no attachments for /…")
        self.assertNotIn("s3cret", problem + self.site.hyps("camera", "test", "shed"))

    def test_chat_services(self):
        def send(*options):
            self.site.hyps("camera", "set", "shed", "--no-wait", *options)
            self.site.hyps("camera", "test", "shed")
            path, headers, body = self.server.posts.get_nowait()
            if headers["Content-Type"] == "application/json":
                return path, json.loads(body)
            form = email.message_from_bytes(headers.as_bytes() + body)
            return path, {part.get_param("name", header="Content-Disposition"):
                          part.get_payload(decode=True) for part in form.get_payload()}
        self.add("shed", "/bot1:a?chat_id=2", "--display-name", "*@all",
                 "--webhook-picture", "full")
        self.assertEqual(send("--webhook-format", "gotify")[1],
                         {"title": "*@all", "message": "this is a test", "priority": 5})
        path, form = send("--webhook-format", "discord")
        self.assertEqual(path, "/bot1:a?chat_id=2&wait=true")
        text = "*@\u200ball: this is a test"
        self.assertEqual(json.loads(form["payload_json"]),
                         {"content": "\\" + text, "allowed_mentions": {"parse": []}})
        Image.open(io.BytesIO(form["files[0]"])).load()
        self.assertEqual(send("--webhook-format", "telegram"), (
            "/bot1:a/sendPhoto?chat_id=2", {"caption": text.encode(), "photo": form["files[0]"]}))
        self.assertEqual(send("--webhook-picture", "none"),
                         ("/bot1:a/sendMessage?chat_id=2", {"text": text.encode()}))
        for given, sent in ("/hook", "/hook?wait=true"), ("/hook?wait=false", "/hook?wait=false"):
            url = f"http://127.0.0.1:{self.server.server_port}{given}"
            self.assertEqual(send("--webhook-format", "discord", "--webhook", url)[0], sent)
