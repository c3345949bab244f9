"""`hyps get counts`, with crossings that are stored as a gateway stores them."""
import ctypes
import json
import re
import struct
import subprocess
import unittest
from datetime import datetime

from installation import BIN, ROOT, Installation

HOUR_MS = 3_600_000
AUTUMN_MS = 1000 * int(datetime.fromisoformat("2026-10-25T00:00+00:00").timestamp())


def put_events_frame(events):
    """See common/cluster/protocol/FORMAT.md."""
    checksum = ctypes.CDLL("libxxhash.so.0").XXH3_64bits
    checksum.restype = ctypes.c_uint64
    body = struct.pack("<BBQII", 2, 37, 1, 0, len(events))
    for text in map(json.dumps, events):
        body += struct.pack(f"<I{len(text)}sI", len(text), text.encode(), 0)
    body += bytes(4)
    return struct.pack("<4sQ", b"HYPS", checksum(body, ctypes.c_size_t(len(body)))) + body


class Counts(unittest.TestCase):
    def setUp(self):
        site = self.site = self.enterContext(Installation())
        site.environment["TZ"] = "CET-1CEST,M3.5.0,M10.5.0/3"
        site.broker("broker", site.port)
        site.service("hub", metrics_port=0)
        self.assertEqual(site.json("get", "counts"), {"counts": []})

    def store(self, crossings):
        """Each has its hour from AUTUMN_MS, and its label."""
        gateway = self.site.subscribe("hyps/c/test/in")
        gateway.client.publish("hyps/c/test/out", put_events_frame([
            {"event": "cross", "id": str(number), "camera": "street", "line": "gate",
             "direction": "up", "label": label, "captured_unix_ms": AUTUMN_MS + hour * HOUR_MS}
            for number, (hour, label) in enumerate(crossings)]), 1)
        gateway.messages.get(timeout=60)

    def run_hyps(self, *words, stdout=subprocess.PIPE):
        return subprocess.run([BIN / "hyps", *words], env=self.site.environment, text=True,
                              stdout=stdout, stderr=subprocess.PIPE)

    def counts(self, *words, since="2026-10-01"):
        done = self.run_hyps("get", "counts", "--since", since, "-o", "json", *words)
        return json.loads(done.stdout)["counts"], done.stderr

    def test_local_hours_and_days_and_a_group(self):
        self.store([(-1, "car"), (0, "car"), (1, "car"), (1, "car"), (1, "dog")])
        rows, note = self.counts("--by", "hour", "--label", "vehicle")
        self.assertEqual([(row["time"][11:] + row["utc_offset"], row["count"]) for row in rows],
                         [("01:00+02:00", 1), ("02:00+02:00", 1), ("02:00+01:00", 2)])
        self.assertEqual(note, "")
        rows, note = self.counts("--until", "2026-10-25 05:01", since="2026-10-25 01:10")
        self.assertEqual([(row["label"], row["count"]) for row in rows], [("car", 4), ("dog", 1)])
        self.assertRegex(note, "begin at 2026-10-25 01:00.*\n.*end at 2026-10-25 05:15")

    def test_the_dashboard_has_the_same_groups(self):
        hub, page = (re.findall(r"(?:person|vehicle|animal),[a-z,]+", (ROOT / file).read_text())
                     for file in ("common/vision/types/groups.cpp", "page/src/tally.ts"))
        self.assertEqual((len(hub), hub), (3, page))

    def test_too_many_combinations_are_still_counted(self):
        self.store([(0, f"label{number}") for number in range(640)])
        rows, note = self.counts()
        self.assertEqual((len(rows), rows[0]["label"], rows[0]["count"]), (501, "(other)", 140))
        self.assertIn("too many combinations", note)

    def test_commands_fail_if_their_output_cannot_be_written(self):
        self.store([(hour, "car") for hour in range(500)])
        for line in ("export", "--help", "get status", "get counts -o csv",
                     "get counts --since 2026-10-01 --by hour -o csv"):
            with open("/dev/full", "w") as full:
                done = self.run_hyps(*line.split(), stdout=full)
            self.assertEqual(done.returncode, 7, done)
            self.assertIn("could not be written", done.stderr)
