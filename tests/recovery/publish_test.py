"""Images that a plain client publishes once get a result, whenever the hub dies."""
import os
import random
import re
import shutil
import socket
import ssl
import threading
import time
import unittest

from publisher import Publisher
from sites import (SHAPES, STAR, Installation, SecuredInstallation, eventually, start,
                   start_broker, status)

KILLS = 20 if os.environ.get("HYPS_LONG") else 1


def publish_stars(site, count, model="shapes", padding=0):
    client = site.subscribe("none").client
    for _ in range(count):
        image = STAR.read_bytes() + bytes(padding)
        client.publish(f"hyps/{model}/input", image, 1).wait_for_publish()


class Case(unittest.TestCase):
    def expect_done(self, site, count):
        """A further image through the same path shows that no duplicate precedes it."""
        eventually(lambda: status(site)["jobs_done"] >= count)
        publish_stars(site, 1)
        eventually(lambda: (now := status(site))["jobs_done"] > count
                   and now["jobs_waiting"] + now["jobs_running"] == 0)
        self.assertEqual(status(site)["jobs_done"], count + 1)


class Open(Case):
    def start(self, **options):
        site = start(self.enterContext(Installation()), **options)
        site.hyps("deploy", SHAPES)
        return site

    def test_kills_of_the_hub_and_of_workers_lose_no_image(self):
        site, dice = self.start(workers=3, memory="4M"), random.Random(1)
        publisher = Publisher(site.port)
        sending = threading.Thread(target=publisher.publish, args=(100 * KILLS, 0.1))
        sending.start()
        for i in range(2 * KILLS):
            time.sleep(dice.uniform(3, 4.5))
            victim = "hub" if i % 2 else dice.choice(["w1", "w2", "w3"])
            site.kill(victim)
            time.sleep(dice.uniform(0, 1.5))
            site.restart(victim)
        sending.join()
        print(counts := publisher.finish())
        self.assertEqual((counts["lost"], counts["wrong"]), (0, 0))

    def test_equal_images_wait_for_the_hub_but_frames_do_not(self):
        site = self.start(user_jobs_per_second=5)
        site.hyps("deploy", SHAPES, "--name", "frames", "--durability", "none")
        for restarts_broker in False, True:
            done = status(site)["jobs_done"]
            site.kill("hub")
            if restarts_broker:
                site.processes["broker"].terminate()
                site.processes["broker"].wait()
                start_broker(site)
            publish_stars(site, 10, "frames")
            publish_stars(site, 30)
            site.restart("hub")
            self.expect_done(site, done + 30)
            self.assertEqual(status(site)["problem"], "")
        self.assertEqual(list(site.home.rglob("*.db*")), [])

    def test_the_status_reports_an_overflow_of_a_broker_without_the_plugin(self):
        site = self.start()
        site.kill("broker")
        site.broker("broker", site.port, "max_queued_bytes 23000000\n")
        eventually(lambda: site.log("hub").count("bus.connected") > 1)
        site.hyps("infer", STAR)
        self.expect_done(site, 1)
        site.kill("hub")
        publish_stars(site, 30, padding=1_000_000)
        site.restart("hub")
        eventually(lambda: "queue was full" in status(site)["problem"])
        self.expect_done(site, 2 + 23)

    def test_a_hub_does_not_repeat_what_another_has_served(self):
        site = self.start()
        site.kill("hub")
        site.service("hub", "standby", metrics_port=0, data_folder="standby")
        site.hyps("deploy", SHAPES)
        publish_stars(site, 5)
        self.expect_done(site, 5)
        site.kill("standby")
        publish_stars(site, 2)
        site.restart("hub")
        self.expect_done(site, 2)

    def test_a_worker_with_a_broken_card_loses_its_partitions(self):
        site = start(self.enterContext(Installation()), workers=3)
        for name in "w1", "w2":
            shutil.rmtree(site.home / name)
            (site.home / name).touch()  # Nothing can be written below a file, even by root.
        for objective in "latency", "throughput", "memory", "bytes", "devices":
            site.hyps("deploy", SHAPES, "--name", objective, "--objective", objective)
            self.assertIn(" star ", site.hyps("infer", "--model", objective, STAR))
            eventually(lambda: {row["worker"] for row in
                                site.json("get", "partitions")["partitions"]} == {"w3"})
        eventually(lambda: re.search("the worker w[12] cannot run", status(site)["problem"]))


class Secured(Case):
    def test_images_wait_for_a_hub_that_has_only_one_certificate(self):
        site = self.enterContext(SecuredInstallation())
        (site.certs / "hub/hub-inputs.crt").unlink()
        start(site).hyps("deploy", SHAPES)
        self.expect_done(site, 0)
        for restarts_broker, done in (True, 6), (False, 12):
            site.kill("hub")
            if restarts_broker:
                site.kill("broker")
                start_broker(site)
            publish_stars(site, 5)
            site.restart("hub")
            self.expect_done(site, done)

    def test_only_the_option_admits_tls_1_2_and_only_for_users(self):
        def connects(site, port, name, version=ssl.TLSVersion.TLSv1_2):
            context = site.context_of(name)
            context.maximum_version = version
            with socket.create_connection(("127.0.0.1", port)) as link:
                try:
                    return context.wrap_socket(link, server_hostname="127.0.0.1").close() is None
                except OSError:
                    return False
        for options in [], ["--min-tls", "1.2"]:
            site = self.enterContext(SecuredInstallation(*options))
            start_broker(site)
            eventually(lambda: connects(site, site.users_port, "operator", ssl.TLSVersion.TLSv1_3))
            self.assertEqual(connects(site, site.users_port, "operator"), bool(options))
            self.assertFalse(connects(site, site.users_port, "nobody"))
            self.assertFalse(connects(site, site.port, "w1"))
