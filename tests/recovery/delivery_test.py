"""Whatever reaches the broker gets one outcome, through stops, stalls and long queues."""
import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import time
import unittest

from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties

from plain import count
from sites import BIN, ROOT, SHAPES, STAR, Installation, eventually, start_broker, status
from subscribe_test import Case

sys.path.append(str(ROOT / "deploy/clients/python"))
import hyps  # noqa: E402

REBOOTS = 10 if os.environ.get("HYPS_LONG") else 2


class Images(Case):
    def stop(self, name):
        self.site.processes[name].terminate()
        self.site.processes[name].wait()

    def spooled(self):
        return (self.site.home / "run/images").read_bytes()

    def test_orderly_reboots_lose_and_double_nothing_at_any_qos(self):
        site = self.start()
        subscriber = self.subscribe()
        self.wait_until_kept(1)
        publishers = []

        def publish():
            for qos in 0, 1, 2:
                publishers.append(self.publish(5, qos=qos))
                publishers[-1].flush()
                publishers[-1].close()
        for _ in range(REBOOTS):
            publish()
            self.stop("hub")
            publish()
            self.stop("broker")
            start_broker(site)
            publish()
            site.restart("hub")
            eventually(lambda: site.hyps("get", "status"))
        digests = {digest for one in publishers for digest in one.digests}
        self.expect(subscriber, digests)
        eventually(lambda: self.spooled() == b"")
        self.assertEqual(len({one["job"] for one in subscriber.outcomes}), len(digests))
        self.assertEqual({one["state"] for one in subscriber.outcomes}, {"done"})
        self.assertEqual(status(site)["jobs_done"], len(digests))

    def test_a_hub_that_stalls_and_dies_makes_one_job_of_each_image(self):
        site = self.start()
        subscriber = self.subscribe()
        self.wait_until_kept(1)
        publisher = self.publish(0)
        for _ in range(3):
            site.processes["hub"].send_signal(signal.SIGSTOP)
            for _ in range(100):
                publisher.send()
            eventually(lambda: STAR.read_bytes() in self.spooled())
            site.processes["hub"].send_signal(signal.SIGCONT)
            time.sleep(0.02)
            site.kill("hub")
            site.restart("hub")
            self.expect(subscriber, set(publisher.digests))
        counts = count(publisher, subscriber)
        self.assertEqual((counts["refused"], counts["second_jobs"]), (0, 0))

    def test_only_durable_images_are_written_and_an_encrypted_cluster_seals_them(self):
        site = self.enterContext(Installation())
        (site.home / "store.key").write_bytes(os.urandom(32))
        self.start(site, store_key_file="store.key")
        site.hyps("deploy", SHAPES, "--name", "frames", "--durability", "none")
        subscriber = self.subscribe(topic="hyps/+/output")
        self.wait_until_kept(1)
        self.stop("hub")
        self.stop("broker")
        start_broker(site)
        self.publish(3, topic="hyps/frames/input")
        time.sleep(1)
        self.assertEqual(self.spooled(), b"")
        digests = {digest for model in ("shapes", "unknown") for digest in self.publish(
            3, topic=f"hyps/{model}/input", padding=b"private").digests}
        self.stop("broker")
        self.assertNotRegex(self.spooled(), b"^$|private|hyps/")
        start_broker(site)
        site.restart("hub")
        self.expect(subscriber, digests)
        self.assertEqual({(one["model"], one["state"]) for one in subscriber.outcomes},
                         {("shapes", "done"), ("unknown", "refused")})

    def test_a_long_queue_survives_a_kill(self):
        site = self.start()
        subscriber = self.subscribe()
        self.wait_until_kept(1)
        site.kill("w1")
        publisher = self.publish(1400, image=b"P6\n8 8\n255\n" + bytes(176))
        eventually(lambda: status(site)["jobs_waiting"] + status(site)["jobs_running"] == 1400)
        site.kill("hub")
        site.restart("hub")
        site.restart("w1")
        self.expect(subscriber, set(publisher.digests))
        self.assertEqual(status(site)["jobs_done"], 1400)


class Results(Case):
    def raw_session(self, name, topic, options=1):
        """Returns a persistent MQTT 5 client that reads nothing, and the code in its SUBACK."""
        def field(text):
            return len(text).to_bytes(2, "big") + text.encode()
        client = self.enterContext(socket.create_connection(self.address, 60))
        for kind, body in ((0x10, b"\0\4MQTT\5\0\0\0\5\x11\0\0\xff\xff" + field(name)),
                           (0x82, b"\0\1\0" + field(topic) + bytes([options]))):
            client.sendall(bytes([kind, len(body)]) + body)
            reply = client.recv(client.recv(2, socket.MSG_WAITALL)[1], socket.MSG_WAITALL)
        return client, reply[-1]

    def test_neighbours_that_are_away_or_never_acknowledge_cause_few_repeats(self):
        site = self.start()
        subscriber = self.subscribe()
        self.raw_session("deaf", "hyps/shapes/output")
        self.subscribe(topic="hyps/shapes/events").close()
        self.wait_until_kept(2)
        digests = self.compute(200)
        time.sleep(1.5)  # The subscriber then gets a result alone, which confirms the others.
        digests |= self.compute(1)
        self.expect(subscriber, digests)
        time.sleep(3)
        site.kill("hub")
        site.restart("hub")
        self.expect(subscriber, self.compute(1))
        self.assertLess(len(subscriber.outcomes), 220)

    def test_a_subscriber_whose_queue_is_full_of_other_messages_misses_no_result(self):
        self.start(broker="max_queued_bytes 3000000\nmax_inflight_messages 1\n")
        subscriber, healthy = self.subscribe(), self.subscribe()
        subscriber.client.subscribe("other", 1)
        self.wait_until_kept(2)
        subscriber.may_read.clear()
        for _ in range(40):
            healthy.client.publish("other", json.dumps({"x": "x" * 400_000}), 1).wait_for_publish()
        digests = self.compute(10)
        self.expect(healthy, digests)
        eventually(lambda: self.broker()["messages_dropped"] > 0)
        subscriber.may_read.set()
        self.expect(subscriber, digests)

    def test_a_thousand_sessions_are_kept_and_ending_one_is_an_incident(self):
        site = self.start()
        for number in range(1000):
            self.raw_session(f"archive-{number}", "hyps/shapes/output")[0].close()
            self.raw_session(f"sensor-{number}", "sensors/door")[0].close()
        self.wait_until_kept(1000)
        self.assertNotIn("archive", site.hyps("get", "incidents"))
        self.raw_session("one-more", "hyps/shapes/output")
        eventually(lambda: "'archive-0' was ended" in json.dumps(site.json("get", "incidents")))
        digests = self.compute(3)
        self.restart_broker()
        self.expect(self.subscribe(name="archive-1", version=3), digests)

    def test_a_session_that_cannot_be_restored_faithfully_is_not_claimed(self):
        self.start()
        self.assertEqual(self.raw_session("pool", "$share/all/hyps/shapes/output")[1], 0x87)
        subscriber = self.subscribe(topic="hyps/shapes/output")
        subscriber.client.subscribe("home/#", 1)
        self.wait_until_kept(1)
        subscriber.close()
        digests = self.compute(3)
        self.restart_broker()
        subscriber.connect()
        self.expect(subscriber, digests)
        self.assertEqual(subscriber.resumed, [False, False])


class Queries(Case):
    def test_a_flood_is_refused_and_the_python_client_slows_down_instead(self):
        self.start()
        asker = self.subscribe(topic="replies", version=5, persistent=False)
        reply_to = Properties(PacketTypes.PUBLISH)
        reply_to.ResponseTopic = "replies"
        for _ in range(1000):
            asker.client.publish("hyps/query", '{"what": "hour"}', 0, properties=reply_to)
        eventually(lambda: len(asker.outcomes) == 1000)
        self.assertIn("more than 50 queries", json.dumps(asker.outcomes))
        with hyps.Cluster(f"127.0.0.1:{self.site.port}") as cluster:
            for _ in range(300):
                self.assertTrue(cluster.query("status")["accepting"])


class Launcher(unittest.TestCase):
    def test_the_broker_gets_the_plugin_or_does_not_start(self):
        site = self.enterContext(Installation())
        (site.home / "show").write_text('#!/bin/sh\ncat "$2"\n')
        (site.home / "show").chmod(0o755)

        def launch(settings, gateway=BIN / "hyps-gateway"):
            (site.home / "broker.conf").write_text(settings + "\n")
            return subprocess.run([gateway, "--launch-broker", "broker.conf", "run", "./show"],
                                  cwd=site.home, text=True, capture_output=True)
        for settings in "", 'topic "" in 1 hyps/a/input outdoor/a', "topic hyps/a/input out 1":
            self.assertIn("hyps-broker.so", launch(settings).stdout)
        for settings in "persistence true", "per_listener_settings true":
            done = launch(settings)
            self.assertNotEqual(done.returncode, 0)
            self.assertIn(settings, done.stderr)
        done = launch("", shutil.copy(BIN / "hyps-gateway", site.home))
        self.assertIn("hyps-broker.so, which is not installed", done.stderr)
