"""A plain MQTT client that keeps a model busy from a thread of its own."""
import contextlib
import hashlib
import itertools
import threading
import time


class Stream(contextlib.AbstractContextManager):
    """Bytes after the end of each image make its digest unique."""

    def __init__(self, site, model, images, in_flight=8, pause=0.0):
        self.results, self.sent_at, self.stopping = [], {}, threading.Event()
        self.subscriber = site.subscribe(f"hyps/{model}/output")
        self.thread = threading.Thread(target=self.run, args=(model, images, in_flight, pause))
        self.thread.start()

    def run(self, model, images, in_flight, pause):
        for number, image in enumerate(itertools.cycle(images)):
            if self.stopping.wait(pause):
                break
            payload = image + b"%d" % number
            self.sent_at[hashlib.sha256(payload).hexdigest()] = time.monotonic()
            self.subscriber.client.publish(f"hyps/{model}/input", payload, 1)
            if number + 1 >= in_flight:
                self.results.append(self.subscriber.next())
        while len(self.results) < len(self.sent_at):
            self.results.append(self.subscriber.next())

    def __exit__(self, *_):
        self.stopping.set()
        self.thread.join()
