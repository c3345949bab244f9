"""A plain subscriber with a persistent session gets an outcome for every image."""
import base64
import contextlib
import hashlib
import json
import os
import signal
import socket
import time
import unittest

from plain import Publisher, Subscriber, count
from sites import (BIN, ROOT, SHAPES, STAR, Installation, SecuredInstallation, eventually, start,
                   start_broker, status)
from ports import free_port


class Case(unittest.TestCase):
    def start(self, site=None, **options):
        self.site = start(site or self.enterContext(Installation()), **options)
        self.address = "127.0.0.1", getattr(self.site, "users_port", self.site.port)
        self.site.hyps("deploy", SHAPES)
        return self.site

    def tls(self, name):
        return self.site.tls and self.site.context_of(name)

    def broker(self):
        return status(self.site).get("broker", {})

    def subscribe(self, user="operator", **how):
        return self.enterContext(contextlib.closing(
            Subscriber(self.address, tls=self.tls(user), **how)))

    def wait_until_kept(self, subscribers):
        eventually(lambda: self.broker().get("subscribers") == subscribers)
        time.sleep(1)  # The manual allows this time for the disk.

    def publish(self, images, **how):
        publisher = Publisher(self.address, tls=self.tls("operator"))
        self.addCleanup(publisher.close)
        for _ in range(images):
            publisher.send(**how)
        eventually(publisher.is_idle)
        return publisher

    def compute(self, images, **how):
        done = status(self.site)["jobs_done"]
        publisher = self.publish(images, **how)
        eventually(lambda: status(self.site)["jobs_done"] >= done + images)
        return set(publisher.digests)

    def restart_broker(self, *settings):
        self.site.kill("broker")
        start_broker(self.site, *settings)
        eventually(lambda: self.site.hyps("get", "status") and "keeps_sessions" in self.broker())

    def expect(self, subscriber, digests):
        eventually(lambda: subscriber.digests() >= digests)


class Sessions(Case):
    def test_absent_subscribers_get_what_they_missed_and_others_get_nothing_twice(self):
        self.start()
        absent = [self.subscribe(version=version, once=True) for version in (3, 5)]
        present, abandoned = self.subscribe(), self.subscribe()
        self.wait_until_kept(4)
        for one in *absent, abandoned:
            one.close()
        missed = self.compute(250)
        self.expect(present, missed)
        time.sleep(3)  # The broker reports its acknowledgements every second.
        self.site.kill("hub")
        self.site.kill("broker")
        start_broker(self.site)
        clean = self.subscribe(persistent=False)
        self.site.restart("hub")
        later = self.compute(5)
        for one in absent:
            one.connect()
            self.expect(one, missed | later)
            self.assertEqual(one.resumed, [False, True])
        for one in present, clean:
            self.expect(one, later)
        self.assertEqual(len(clean.outcomes), 5)
        self.assertLess(len(present.outcomes), 275)

    def test_without_a_fault_nothing_comes_twice_and_the_order_holds(self):
        self.start()
        subscriber, digests = self.subscribe(once=True), set()
        self.wait_until_kept(1)
        for _ in range(3):
            subscriber.close()
            digests |= self.compute(20)
            subscriber.connect()
            digests |= self.compute(5)
            self.expect(subscriber, digests)
        sequences = [one["sequence"] for one in subscriber.outcomes]
        self.assertEqual(sequences, sorted(set(sequences)))
        eventually(lambda: self.broker()["results_kept"] == 0)

    def test_a_connected_subscriber_that_does_not_read_loses_nothing(self):
        self.start()
        subscriber = self.subscribe()
        self.wait_until_kept(1)
        subscriber.may_read.clear()
        digests = self.compute(300)
        time.sleep(4)
        self.assertEqual(self.broker()["results_kept"], 300)
        self.restart_broker()
        subscriber.may_read.set()
        self.expect(subscriber, digests)

    def test_a_session_that_the_broker_drops_with_its_queue_loses_nothing(self):
        """Mosquitto 2.0's bridges ask for such a session."""
        self.start()
        with socket.create_connection(self.address) as bridge:
            bridge.sendall(b"\x10\x0e\0\4MQTT\5\0\0\x3c\0\0\1b"
                           b"\x82\x18\0\1\0\0\x12hyps/shapes/output\1")
            self.wait_until_kept(1)
            digests = self.compute(5)
        self.expect(self.subscribe(name="b"), digests)

    def test_a_clean_start_ends_the_session(self):
        self.start()
        for version in 3, 5:
            first = self.subscribe(name="same", version=version)
            self.wait_until_kept(1)
            first.close()
            self.compute(3)
            second = self.subscribe(name="same", version=version, persistent=False)
            self.expect(second, self.compute(1))
            self.assertEqual(len(second.outcomes), 1)
            second.close()
            self.compute(1)
            self.wait_until_kept(0)

    def test_a_damaged_file_or_a_missing_folder_does_not_stop_the_broker(self):
        site = self.start()
        subscriber = self.subscribe()
        self.wait_until_kept(1)
        self.assertTrue(self.broker()["keeps_sessions"])
        (site.home / "full").mkdir()
        (site.home / "full/sessions").symlink_to("/dev/full")
        (site.home / "run/sessions").write_bytes(os.urandom(3 << 20))
        for folder in "run", "/proc/none", "full":
            subscriber.close()
            digests = self.compute(3)
            site.environment["HYPS_SESSIONS_FOLDER"] = folder
            self.restart_broker()
            subscriber.connect()
            self.expect(subscriber, digests)  # It subscribes again, and the hub remembers it.
            self.assertFalse(subscriber.resumed[-1])
            eventually(lambda: ("sessions are not kept" in site.hyps("get", "status"))
                       == (folder != "run"))

    def test_the_broker_starts_although_its_settings_cannot_be_written(self):
        site = self.enterContext(Installation())
        (site.home / "run").touch()
        self.start(site)
        self.expect(self.subscribe(), self.compute(1))
        self.assertFalse(self.broker()["keeps_sessions"])

    def test_frames_without_durability_are_not_kept(self):
        site = self.start()
        site.hyps("deploy", SHAPES, "--name", "frames", "--durability", "none")
        subscriber = self.subscribe(topic="hyps/+/output")
        self.wait_until_kept(1)
        subscriber.close()
        frames, images = self.compute(5, topic="hyps/frames/input"), self.compute(1)
        stored = b"".join(file.read_bytes() for file in site.home.rglob("*") if file.is_file())
        self.assertEqual({one for one in frames | images if one.encode() in stored}, images)

    def test_a_bridge_catches_up(self):
        site, port = self.start(), free_port()
        settings = (ROOT / "deploy/front.conf").read_text().partition("connection north")[2]
        settings = settings.partition("connection south")[0]
        site.broker("front", port, "connection north" +
                    settings.replace("192.168.1.20:1884", f"127.0.0.1:{site.port}"))
        subscriber = self.enterContext(contextlib.closing(Subscriber(("127.0.0.1", port))))
        self.wait_until_kept(1)
        site.kill("front")
        digests = self.compute(10)
        site.kill("hub")  # The subscriber must be back before the bridge catches up.
        subscriber.subscribed.clear()
        site.restart("front")
        self.assertTrue(subscriber.subscribed.wait(60))
        site.restart("hub")
        self.expect(subscriber, digests)

    def test_a_jump_of_the_clock_drops_no_client(self):
        site = self.enterContext(Installation())
        site.environment |= {"LD_PRELOAD": str(BIN.parent / "tests/libhyps_faults.so"),
                             "HYPS_FAULTS": str(site.home)}
        start_broker(site)
        with socket.create_connection(("127.0.0.1", site.port), 60) as client:
            client.sendall(b"\x10\x0d\0\4MQTT\4\2\0\x3c\0\1a")  # A keepalive of a minute.
            self.assertEqual(client.recv(4), b"\x20\2\0\0")
            (site.home / "clock").write_text("3600")
            time.sleep(7)  # Mosquitto 2.0 looks at its keepalives every five seconds.
            client.sendall(b"\xc0\0")
            self.assertEqual(client.recv(2), b"\xd0\0")


class Rights(Case):
    def test_a_restored_session_gets_only_what_its_certificate_may_read(self):
        site = self.enterContext(SecuredInstallation())
        for name in "alice", "carol":
            site.issue(name, "user", "--model", "shapes")
        site.issue("bob", "user", "--model", "other")
        self.start(site).hyps("deploy", SHAPES, "--name", "other")
        alice, bob, shared = (self.subscribe(user, topic="hyps/+/output", name=name, once=True)
                              for user, name in (("alice", "hyps-a"), ("bob", "hyps-b"),
                                                 ("carol", "hyps-shared")))
        self.wait_until_kept(3)
        for one in alice, bob, shared:
            one.close()
        before = self.compute(3), self.compute(3, topic="hyps/other/input")
        self.restart_broker()
        after = self.compute(3), self.compute(3, topic="hyps/other/input")
        site.hyps("certs", "revoke", "carol", "--folder", site.certs)
        heir = self.subscribe("bob", topic="hyps/+/output", name="hyps-shared")
        alice.connect()
        bob.connect()
        last = self.compute(1), self.compute(1, topic="hyps/other/input")
        for one, index in (alice, 0), (bob, 1):
            self.expect(one, before[index] | after[index] | last[index])
        self.expect(heir, last[1])
        for one, model in (alice, "shapes"), (bob, "other"), (heir, "other"):
            self.assertEqual({outcome["model"] for outcome in one.outcomes}, {model})

    def test_a_reload_can_add_and_remove_an_access_list(self):
        site = self.enterContext(Installation())
        start_broker(site)
        subscriber = site.subscribe("public")
        settings = (site.home / "run/proxied.conf").read_text()
        (site.home / "acl").write_text("topic readwrite public\n")

        def is_secret_delivered():
            for topic in "secret", "public":
                subscriber.client.publish(topic, json.dumps(topic), 1)
            return list(iter(subscriber.next, "public")).count("secret") > 0
        subscriber.client.subscribe("secret", 1)
        self.assertTrue(is_secret_delivered())
        for more, is_open in ("acl_file acl\n", False), ("acl_file acl\n", False), ("", True):
            (site.home / "run/proxied.conf").write_text(settings + more)
            site.processes["broker"].send_signal(signal.SIGHUP)
            time.sleep(0.5)
            eventually(lambda: is_secret_delivered() == is_open)


class Images(Case):
    def test_what_fits_neither_the_queue_nor_a_disk_is_refused_by_name(self):
        site = self.enterContext(Installation())
        site.environment["HYPS_SESSIONS_FOLDER"] = "/proc/none"
        self.start(site, broker="max_queued_bytes 23000000\n")
        subscriber = self.subscribe()
        site.processes["hub"].send_signal(signal.SIGSTOP)
        publisher = self.publish(15, padding=bytes(3_000_000))
        site.processes["hub"].send_signal(signal.SIGCONT)
        self.expect(subscriber, set(publisher.digests))
        self.assertEqual(count(publisher, subscriber)["refused"], 8)
        eventually(lambda: self.broker()["images_refused"] == 8)
        self.assertEqual(self.broker()["messages_dropped"], 0)
        self.expect(subscriber, self.compute(5, padding=bytes(3_000_000)))

    def test_the_status_counts_what_another_broker_drops(self):
        site = self.enterContext(Installation())
        site.broker("broker", site.port, "sys_interval 1\nmax_queued_messages 10\n")
        site.service("hub", metrics_port=0)
        self.site, self.address = site, ("127.0.0.1", site.port)
        eventually(lambda: site.hyps("get", "status"))
        self.subscribe(topic="other").close()
        self.publish(15, topic="other")
        eventually(lambda: "has dropped 5 messages" in site.hyps("get", "status"))

    def test_every_outcome_names_its_image_and_has_a_short_form(self):
        site = self.start()
        site.hyps("deploy", SHAPES, "--short-results")
        eventually(lambda: site.json("get", "models")["models"][0].get("short_results"))
        full, short = (site.subscribe(one) for one in ("hyps/+/output", "hyps/+/output/short"))
        digest = hashlib.sha256(STAR.read_bytes()).hexdigest()
        payload = json.dumps({"name": "a/b.jpg", "job-id": "first",
                              "image": base64.b64encode(STAR.read_bytes()).decode()})
        for model, state in ("shapes", "done"), ("shapes", "done"), ("unknown", "refused"):
            full.client.publish(f"hyps/{model}/input", payload, 1)
            outcome = full.next()
            self.assertEqual([outcome[key] for key in ("state", "name", "job", "image_sha256")],
                             [state, "a/b.jpg", "first", digest])
        self.assertEqual(status(site)["jobs_done"], 1)
        full.client.publish("hyps/shapes/input", payload.replace("a/b", "c"), 1)
        self.assertEqual((other := full.next())["state"], "done")
        self.assertNotEqual(other["job"], "first")
        outcome = short.next()
        self.assertEqual([outcome[key] for key in ("label", "name", "image_sha256")],
                         ["star", "a/b.jpg", digest[:16]])

    def test_a_deployment_says_that_the_older_plan_still_serves(self):
        site = self.start()
        text = site.hyps("deploy", SHAPES, "--replicas", "3", "--timeout", "3", code=6)
        self.assertIn("the previous deployment of shapes still serves", text)
