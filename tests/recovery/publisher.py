#!/usr/bin/python3
"""A plain MQTT 3.1.1 client that publishes each image once, and checks the results of `shapes`.

Usage: publisher.py PORT IMAGES     publishes ten per second, and fails if one is lost or wrong
"""
import collections
import json
import sys
import threading
import time
from pathlib import Path

import paho.mqtt.client as mqtt

FOLDER = Path(__file__).resolve().parents[2] / "models/images"
IMAGES = [((FOLDER / row[0]).read_bytes(), row[1])
          for row in map(str.split, (FOLDER / "expected.tsv").read_text().splitlines())
          if not row[0].startswith("#")]


class Publisher:
    """MQTT 3.1.1 has no properties, so each image is recognised by the source in its topic."""

    def __init__(self, port):
        self.labels, self.results = {}, collections.defaultdict(dict)
        self.unfinished = 0
        self.name = f"p{time.monotonic_ns()}"
        self.client, subscribed = mqtt.Client(self.name), threading.Event()
        self.client.on_message = self.on_result
        self.client.on_subscribe = lambda *_: subscribed.set()
        self.client.connect("127.0.0.1", port)
        self.client.subscribe([("hyps/shapes/output", 1), ("hyps/status", 1)])
        self.client.loop_start()
        assert subscribed.wait(60)

    def on_result(self, _client, _data, message):
        result = json.loads(message.payload)
        if message.topic == "hyps/status":
            self.unfinished = result["jobs_waiting"] + result["jobs_running"]
        elif result.get("source") in self.labels:
            self.results[result["source"]][result["job"]] = result.get("top", [{}])[0].get("label")

    def publish(self, count, period=0):
        start = time.monotonic()
        for i in range(count):
            source = f"{self.name}-{len(self.labels)}"
            image, self.labels[source] = IMAGES[i % len(IMAGES)]
            self.client.publish(f"hyps/shapes/input/{source}", image, 1).wait_for_publish()
            time.sleep(max(0, start + (i + 1) * period - time.monotonic()))

    def finish(self, seconds=120):
        deadline = time.monotonic() + seconds
        # Sources take turns, so in a backlog a duplicate finishes after all other images.
        while time.monotonic() < deadline and (len(self.results) < len(self.labels)
                                               or self.unfinished):
            time.sleep(0.05)
        self.client.disconnect()
        self.client.loop_stop()
        verdicts = [label == self.labels[source] for source, jobs in self.results.items()
                    for label in jobs.values()]
        return {"images": len(self.labels), "lost": len(self.labels) - len(self.results),
                "wrong": verdicts.count(False), "duplicates": len(verdicts) - len(self.results)}


if __name__ == "__main__":
    publisher = Publisher(int(sys.argv[1]))
    publisher.publish(int(sys.argv[2]), period=0.1)
    counts = publisher.finish()
    print(", ".join(f"{count} {what}" for what, count in counts.items()))
    sys.exit(counts["lost"] + counts["wrong"] > 0)
