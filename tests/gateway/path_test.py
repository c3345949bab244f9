"""The messages on the two paths of services/README.md are those of a running cluster."""
import re
import struct
import unittest

from installation import ROOT, Installation, eventually, jpeg
from sources import start_webcam

TYPES = {int(number): name for number, name in re.findall(
    r"\| (\d+) \| ([A-Z]\w+) \|", (ROOT / "common/cluster/protocol/FORMAT.md").read_text())}
ANSWER = "hyps/c/+/answer"
# These accompany every job, or have nothing to do with one.
OTHERS = {"Chunk", "Forget", "Heartbeat", "Query", "Reply", "CameraReport",
          "Condition", "Pace", "RecordsChanged", "PutRecord", "Assign", "PartGet",
          "Part", "CameraUrgent"}


def documented(title):
    table = (ROOT / "services/README.md").read_text().split(f"## {title}\n")[1].split("\n## ")[0]
    origins = re.findall(r"^\| `.+?` \| `.+?` \| `(.+?)` \|", table, re.M)
    return [origin for origin in origins if origin in TYPES.values() or "/" in origin]


def names_in(packet):
    """The types of a packet's frames. A chunk that holds a frame is named after that one."""
    if packet.startswith(b"HYPP"):
        names, rest = [], packet[4:]
        while rest:
            end = 4 + struct.unpack_from("<I", rest)[0]
            names, rest = names + names_in(rest[4:end]), rest[end:]
        return names
    inner = packet.find(b"HYPS", 4) if TYPES[packet[13]] == "Chunk" else -1
    return [TYPES[packet[max(inner, 0) + 13]]]


class Paths(unittest.TestCase):
    def setUp(self):
        self.site = self.enterContext(Installation()).start()
        self.seen = []
        self.site.subscribe("#").client.on_message = self.on_message

    def on_message(self, _client, _data, message):
        if re.fullmatch("hyps/c/.+/answer", message.topic):
            self.seen.append(ANSWER)
        elif re.fullmatch("hyps/camera/.+/result", message.topic):
            self.seen.append("camera result")
        elif re.match("hyps/[cw]/", message.topic) and message.payload.startswith(b"HYP"):
            self.seen += [name for name in names_in(message.payload) if name not in OTHERS]

    def first_until(self, last):
        """The kinds of message up to this one, in the order of their first appearance."""
        eventually(lambda: last in self.seen)
        return list(dict.fromkeys(self.seen[:self.seen.index(last)]))

    def test_a_camera_frame(self):
        webcam = start_webcam(self.site)
        webcam.image = jpeg()
        self.site.hyps("camera", "add", "door", webcam.url + "/stream")
        self.assertEqual(self.first_until("camera result"), documented("A camera frame's path"))

    def test_a_durable_image(self):
        (self.site.home / "in.jpg").write_bytes(jpeg())
        self.site.hyps("infer", "in.jpg")
        self.assertEqual(self.first_until(ANSWER), documented("A durable image's path"))
