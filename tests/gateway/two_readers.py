#!/usr/bin/python3 -B
"""Two gateways read one camera, and one of them dies with an object in view."""
import os
import signal
import unittest

from installation import Installation, children_of, eventually, jpeg
from sources import start_webcam


class TwoReaders(unittest.TestCase):
    def history(self):
        return self.site.json("get", "events")["events"]

    def test_the_survivor_of_two_readers_closes_what_only_the_other_saw(self):
        site = self.site = self.enterContext(Installation())
        # Gateways that get no heartbeats each read every camera.
        (site.home / "acl").write_text("topic deny hyps/gateway/+/beat\ntopic readwrite #\n")
        site.start("acl_file acl", camera_timeout_ms=600_000)
        webcam = start_webcam(site)
        webcam.image = jpeg("black")
        site.hyps("camera", "add", "door", webcam.url + "/stream", "--threshold", "sofa=0.9")
        decoder, = map(int, children_of(site.processes["gateway"].pid))
        os.kill(decoder, signal.SIGSTOP)
        webcam.image = jpeg()
        # The first gateway must not take the object for abandoned while it cannot hear the other.
        site.processes["gateway"].send_signal(signal.SIGSTOP)
        site.service("gateway", "other", http_port=0)
        eventually(self.history)
        site.kill("other")
        site.processes["gateway"].send_signal(signal.SIGCONT)
        eventually(lambda: len(self.history()) == 2)
        self.assertEqual([(one["event"], one["track"]) for one in self.history()],
                         [("enter", 1), ("leave", 1)])


if __name__ == "__main__":
    unittest.main()
