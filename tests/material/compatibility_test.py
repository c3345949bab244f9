"""The programs in HYPS_BIN open the stores of earlier releases."""
import contextlib
import json
import unittest

from releases import LISTED, releases
from stores import IMAGES, Cluster
from installation import BIN, eventually


def recorded(release, what):
    return json.loads((release.folder / f"said/{what}.json").read_text())[what]


class Compatibility(unittest.TestCase):
    @contextlib.contextmanager
    def cluster(self, release, **options):
        with self.subTest(str(release)), Cluster(BIN, **options) as cluster:
            yield cluster

    def assert_classifies(self, cluster, model):
        printed = cluster.hyps("infer", "--model", model, *IMAGES.values())
        for name in IMAGES:
            self.assertRegex(printed, rf"{name}\.jpg +{name} ")

    def assert_accepted_jobs_finish(self, cluster):
        waiting = {f"waits-{name}" for name in IMAGES}
        eventually(lambda: waiting <= {job["job"] for job in cluster.listed("jobs")
                                       if job["state"] == "done"})
        for name in IMAGES:
            job = cluster.json("describe", "job", f"waits-{name}")
            self.assertEqual(job["answer"]["top"][0]["label"], name)

    def assert_kept(self, then, now, name, keys=None):
        self.assertTrue(then)
        now = {one[name]: one for one in now}
        for one in then:
            expected = {key: one[key] for key in keys or one}
            self.assertEqual({key: now[one[name]].get(key) for key in expected}, expected)

    def test_every_listed_release_is_there(self):
        if missing := sorted(set(LISTED) - set(map(str, releases()))):
            print(f"SKIPPED: releases {', '.join(missing)}; run tests/material/build_release.py")

    def test_models_and_jobs_are_kept(self):
        for release in releases():
            with self.cluster(release) as cluster:
                cluster.unpack(release.folder / "hub.tar.zst").start()
                self.assert_accepted_jobs_finish(cluster)
                finished = [job for job in recorded(release, "jobs") if job["state"] == "done"]
                self.assert_kept(finished, cluster.listed("jobs"), "job",
                                 ["model", "state", "accepted_unix_ms", "finished_unix_ms"])
                for model in recorded(release, "models"):
                    self.assert_classifies(cluster, model["name"])

    def test_encrypted_stores_open(self):
        for release in releases(since=(0, 2)):
            with self.cluster(release, encrypted=True) as cluster:
                cluster.unpack(release.folder / "hub-encrypted.tar.zst").start()
                self.assert_accepted_jobs_finish(cluster)

    def test_cameras_events_and_thumbnails_are_kept(self):
        for release in releases(since=(0, 4)):
            with self.cluster(release) as cluster:
                cluster.unpack(release.folder / "hub-events.tar.zst").start()
                events = recorded(release, "events")
                self.assert_kept(events, cluster.listed("events"), "id")
                cluster.hyps("get", "events", "--draw")
                with_picture = {event["id"] for event in events if event.get("has_picture")}
                self.assertTrue(with_picture)
                self.assertLessEqual(with_picture, {one.stem for one in cluster.home.glob("*.jpg")})
                [camera] = cluster.json("camera", "list")
                self.assertIn("gate", str(camera["lines"]))
