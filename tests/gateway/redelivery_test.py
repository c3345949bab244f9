"""Notifications come from the hub's history, so they outlast gateways and a receiver's outage."""
import http.server
import io
import json
import queue
import unittest

from installation import Installation, eventually, jpeg
from PIL import Image
from sources import serve


class Receiver(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        status = self.server.status
        if status == 200:
            self.server.posts.put((json.loads(self.headers["Hyps-Event"]), body))
        self.send_response(status)
        self.end_headers()

    def log_message(self, *_):
        pass


class Redelivery(unittest.TestCase):
    def setUp(self):
        self.site = self.enterContext(Installation()).start(hub={"store_event_pictures": "true"})
        self.site.hyps("alerts", "--webhook", "none")  # The tests kill services.
        self.server = serve(self.site, http.server.ThreadingHTTPServer(("127.0.0.1", 0), Receiver))
        self.server.status, self.server.posts = 503, queue.Queue()
        self.url = f"http://127.0.0.1:{self.server.server_port}/"
        self.states = self.site.subscribe("hyps/camera/shed/state")

    def entries(self):
        events = sorted(self.site.json("get", "events")["events"], key=lambda one: one["sequence"])
        return [event for event in events if event["event"] == "enter"]

    def show_objects(self, zone):
        """A new zone makes the person and the sofa enter. Returns the IDs of the new entries."""
        before = len(self.entries())
        self.site.hyps("camera", "set", "shed", "--zone", f"{zone}=0,0,1,0,1,1,0,1")
        self.states.until(zones=zone)
        self.states.client.publish("hyps/det/input/shed", jpeg(size=(800, 800)), 1)
        eventually(lambda: [event["zone"] for event in self.entries()].count(zone) == 2)
        return [event["id"] for event in self.entries()[before:]]

    def expect_problem(self, text):
        eventually(lambda: text in self.site.json("get", "status")["problem"])

    def receive(self, ids):
        self.server.status = 200
        posts = [self.server.posts.get(timeout=60) for _ in ids]
        self.assertEqual([event["id"] for event, _ in posts], ids)
        return [body for _, body in posts]

    def test_what_is_due_arrives_once_and_in_order(self):
        site = self.site
        site.hyps("camera", "add", "shed", "mqtt", "--model", "det")
        self.show_objects("old")
        site.hyps("camera", "set", "shed", "--webhook", self.url, "--webhook-picture", "full")
        due = self.show_objects("first")
        self.expect_problem(f"status 503 ({len(due)} events waiting, 0 lost)")
        site.restart("gateway")
        site.restart("hub")
        for body in self.receive(due):
            self.assertEqual(Image.open(io.BytesIO(body)).size, (480, 480), "the thumbnail")
        for body in self.receive(self.show_objects("second")):
            self.assertEqual(Image.open(io.BytesIO(body)).size, (800, 800), "the frame")

        self.server.status = 503
        due = self.show_objects("third")
        site.restart("hub")
        site.kill("gateway")
        site.service("gateway", "other", http_port=0, websocket_port=site.websocket_port)
        self.receive(due)
        self.assertNotIn("webhook", json.dumps(site.json("get", "events")))

    def test_the_status_counts_what_is_dropped(self):
        site = self.site
        site.hyps("camera", "add", "shed", "mqtt", "--model", "det", "--webhook", self.url)
        self.show_objects("first")
        site.hyps("camera", "forget", "shed")
        self.expect_problem("2 lost)")
        lost = len(self.show_objects("second"))
        site.hyps("camera", "set", "shed", "--webhook", "none")
        self.expect_problem(f"changed or muted while events waited (0 events waiting, {lost} lost)")
        site.hyps("camera", "set", "shed", "--webhook", self.url)
        self.server.status = 200
        self.assertIn(b"Person entered third", self.receive(self.show_objects("third")))

    def test_an_outage_message_outlasts_the_gateway(self):
        site = self.site
        site.hyps("camera", "add", "shed", self.url, "--model", "det", "--no-wait",
                  "--webhook", self.url, "--webhook-outages", "on")
        self.expect_problem("status 503 (1 events waiting")
        site.kill("gateway")
        site.hyps("camera", "set", "shed", "--webhook-outages", "off", "--no-wait")
        self.server.status = 200
        site.restart("gateway")
        event, body = self.server.posts.get(timeout=60)
        self.assertEqual(event, {"event": "failed", "camera": "shed"})
        self.assertTrue(body.startswith(b"the camera has failed: "), body)
        self.assertEqual(site.json("get", "events")["events"], [])
