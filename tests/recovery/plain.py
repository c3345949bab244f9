"""A publisher and a subscriber as a user would write them, which count from the publisher's PUBACK
to the subscriber's callback. They know one address, and never send an acknowledged image again."""
import collections
import hashlib
import json
import threading
import time
import uuid

import paho.mqtt.client as mqtt
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties

from publisher import IMAGES


class Subscriber:
    """It has a persistent session. With `once`, it relies on that, and never subscribes again."""

    def __init__(self, address, topic="hyps/shapes/output", version=3, keepalive=60, tls=None,
                 name=None, once=False, persistent=True, login=None):
        self.address, self.keepalive, self.version = address, keepalive, version
        self.topic, self.once, self.persistent = topic, once, persistent
        self.outcomes, self.resumed, self.subscribed = [], [], threading.Event()
        self.may_read = threading.Event()
        self.may_read.set()
        name = name or f"site/{uuid.uuid4().hex[:8]}"
        self.client = (mqtt.Client(name, protocol=mqtt.MQTTv5) if version == 5
                       else mqtt.Client(name, clean_session=not persistent))
        if tls:
            self.client.tls_set_context(tls)
        if login:
            self.client.username_pw_set(*login)
        self.client.on_connect, self.client.on_message = self.on_connect, self.on_message
        self.client.on_subscribe = lambda *_: self.subscribed.set()
        self.connect()
        assert self.subscribed.wait(60)

    def connect(self):
        session = {}
        if self.version == 5 and self.persistent:
            session["properties"] = Properties(PacketTypes.CONNECT)
            session["properties"].SessionExpiryInterval = 3600
            session["clean_start"] = not self.resumed  # This is paho's default.
        self.client.connect(*self.address, self.keepalive, **session)
        if self.version == 5 and self.persistent:
            self.client._clean_start = False
        self.client.loop_start()

    def on_connect(self, client, _data, flags, *_):
        self.resumed.append(bool(flags["session present"]))
        if not (self.once and self.subscribed.is_set()):
            client.subscribe(self.topic, 1)

    def on_message(self, _client, _data, message):
        self.may_read.wait()
        self.outcomes.append(json.loads(message.payload))

    def digests(self):
        return {outcome.get("image_sha256") for outcome in list(self.outcomes)}

    def close(self):
        self.may_read.set()
        self.client.disconnect()
        self.client.loop_stop()
        self.client._reset_sockets()  # paho would leak them at the next start of its loop.


class Publisher:
    """Bytes after the end of each JPEG make its digest unique."""

    def __init__(self, address, keepalive=60, tls=None, login=None):
        self.labels, self.digests, self.times = {}, [], []
        self.client = mqtt.Client(f"hyps-{uuid.uuid4().hex[:8]}")
        if tls:
            self.client.tls_set_context(tls)
        if login:
            self.client.username_pw_set(*login)
        self.client.on_publish = lambda _client, _data, mid: self.times.append((mid, time.time()))
        self.client.connect(*address, keepalive)
        self.client.loop_start()

    def send(self, topic="hyps/shapes/input", padding=b"", image=None, qos=1):
        usual, label = IMAGES[len(self.digests) % len(IMAGES)]
        payload = (image or usual) + padding + uuid.uuid4().bytes
        self.digests.append(hashlib.sha256(payload).hexdigest())
        self.labels[self.digests[-1]] = None if image else label
        self.client.publish(topic, payload, qos)

    def flush(self):
        """Waits until the broker has read everything, even with QoS 0."""
        self.client.publish("flush", b"", 1).wait_for_publish()

    def stream(self, rate, goes_on, **how):
        start, first = time.monotonic(), len(self.digests)
        while goes_on():
            self.send(**how)
            time.sleep(max(0, start + (len(self.digests) - first) / rate - time.monotonic()))

    def acknowledged(self):
        """The time of each image's PUBACK, by its digest. paho numbers its messages from 1."""
        return {self.digests[mid - 1]: at for mid, at in list(self.times)}

    def is_idle(self):
        return len(self.times) == len(self.digests)

    def close(self):
        self.client.disconnect()
        self.client.loop_stop()


def count(publisher, subscriber, cuts=()):
    """An image that was acknowledged less than a second before a cut may be `unsynced`."""
    jobs, outcomes = collections.defaultdict(list), list(subscriber.outcomes)
    outcomes = [one for one in outcomes if one["image_sha256"] in publisher.labels]
    for one in outcomes:
        jobs[one["image_sha256"]].append(one["job"])
    missing = [at for digest, at in publisher.acknowledged().items() if digest not in jobs]
    ages = [cut - at for at in missing for cut in cuts if -0.5 < cut - at < 1]
    return {"images": len(publisher.times), "missing": len(missing) - len(ages),
            "unsynced": len(ages), "oldest_unsynced_s": round(max(ages, default=0), 3),
            "refused": sum(one["state"] != "done" for one in outcomes),
            "wrong": sum(publisher.labels[one["image_sha256"]] not in (None, one["top"][0]["label"])
                         for one in outcomes if one["state"] == "done"),
            "repeats": sum(len(ids) - len(set(ids)) for ids in jobs.values()),
            "second_jobs": sum(len(set(ids)) - 1 for ids in jobs.values())}
