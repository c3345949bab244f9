"""What the command line and the Python client show of checkpoints, incidents and votes."""
import io
import sys
import unittest

import numpy as np
from sites import ROOT, SHAPES, STAR, Installation, eventually, start, status

sys.path.append(str(ROOT / "deploy/clients/python"))
import hyps  # noqa: E402


class Checkpoints(unittest.TestCase):
    def test_the_data_can_be_saved_and_its_description_outlasts_it(self):
        site = start(self.enterContext(Installation()), 2, "4M", keep_feature_maps=1)
        site.hyps("deploy", SHAPES)
        cluster = self.enterContext(hyps.Cluster(f"127.0.0.1:{site.port}"))
        result = cluster.infer(STAR, "shapes", keep_outputs=True)
        job = result["job"]
        saved = site.json("get", "checkpoints", job, "--save")["checkpoints"]
        for one in saved:
            file = (site.home / one["file"]).read_bytes()
            self.assertEqual(cluster.checkpoint(job, one["tensor"]), file)
            data = np.load(io.BytesIO(file))
            self.assertEqual((list(data.shape), data.nbytes), (one["shape"], one["bytes"]))
        np.testing.assert_allclose(data.ravel(), result["outputs"][0]["values"], rtol=1e-6)
        with self.assertRaisesRegex(hyps.HypsError, "only operators"):
            cluster.query("checkpoint", f"{job}/{saved[0]['tensor']}")

        results = cluster.infer_many([STAR, b"", "missing.jpg", b"text", STAR], "shapes", 2)
        self.assertEqual([one["state"] for _, one in results], ["done", *["failed"] * 3, "done"])
        site.restart("hub")
        self.assertEqual([(one["digest"], one["kept"]) for one in cluster.checkpoints(job, 60)],
                         [(one["digest"], False) for one in saved])
        self.assertIn("has been deleted", site.hyps("get", "checkpoints", job, "--save", code=3))

    def test_replicas_count_their_own_runs_and_a_missing_one_is_named(self):
        site = start(self.enterContext(Installation()), 3)
        site.service("voter")
        site.hyps("deploy", SHAPES, "--replicas", "3")
        site.kill("w3")
        eventually(lambda: status(site)["models"][0].get("degraded"))
        job = site.json("infer", STAR)[0]["job"]
        self.assertEqual({row["worker"]: (row["runs"], row["own_runs"])
                          for row in site.json("get", "partitions")["partitions"]
                          if row["partition"] == "v01"}, {"w1": (1, 1), "w2": (1, 1), "w3": (1, 0)})
        self.assertRegex(site.hyps("get", "checkpoints", job), r"v01 .* w[12], w[12] agree")
        for text in "degraded, it serves with 2 of 3 replicas", "w3 crashed", "DIFFER":
            self.assertIn(text, site.hyps("watch"))
        site.hyps("describe", "job", job, "--svg", "job.svg")
        self.assertIn("agreed", (site.home / "job.svg").read_text())
