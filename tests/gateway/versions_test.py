"""Programs of two protocol versions refuse each other, and say which one to upgrade."""
import ctypes
import struct
import subprocess
import unittest

from installation import Installation, eventually, jpeg


def frame_of(version):
    """See common/cluster/protocol/FORMAT.md. No other version's fields are ever read."""
    checksum = ctypes.CDLL("libxxhash.so.0").XXH3_64bits
    checksum.restype = ctypes.c_uint64
    body = bytes([version, 0])
    return struct.pack("<4sQ", b"HYPS", checksum(body, ctypes.c_size_t(len(body)))) + body


class Versions(unittest.TestCase):
    def setUp(self):
        self.site = self.enterContext(Installation())

    def test_the_status_names_a_worker_and_jobs_wait_for_its_upgrade(self):
        site = self.site.start()
        plan = site.json("describe", "model", "det")["plan"]
        results = site.subscribe("hyps/det/output")
        for name in "w1", "w2":
            site.kill(name)
        results.client.publish("hyps/w/w1/out", frame_of(1), 1)
        results.client.publish("hyps/w/w2/beat", frame_of(255), 1)
        results.client.publish("hyps/det/input", jpeg(), 1)
        hub = site.json("status")["protocol"]
        for text in (f"w1 speaks protocol 1, and the hub speaks {hub}; upgrade the worker w1",
                     f"w2 speaks protocol 255, and the hub speaks {hub}; upgrade the hub"):
            eventually(lambda: text in site.json("status")["problem"])
        eventually(lambda: [job["state"] for job in site.json("get", "jobs")["jobs"]]
                   in (["waiting"], ["running"]))
        for name in "w1", "w2":
            site.restart(name)
        self.assertEqual(results.next()["state"], "done")
        eventually(lambda: site.json("status")["problem"] == "")
        self.assertEqual(site.json("describe", "model", "det")["plan"], plan)

    def test_services_and_the_command_line_name_a_hub(self):
        site = self.site
        site.broker("broker", site.port)
        announce = ["mosquitto_pub", "-p", str(site.port), "-V", "5", "-r", "-q", "1",
                    "-t", "hyps/hub/hub/status", "-m", "online"]
        subprocess.run(announce, check=True)
        self.assertRegex(site.hyps("status", code=5), "the hub speaks 1; upgrade the hub")
        subprocess.run([*announce, "-D", "publish", "user-property", "hyps-protocol", "255"],
                       check=True)
        self.assertRegex(site.hyps("status", code=5), "speaks 255; upgrade this machine's hyps")
        for kind in "worker", "manager", "voter", "gateway":
            site.service(kind, "x", **({"http_port": site.http_port} if kind == "gateway" else {}))
            name = "this machine's hyps" if kind == "gateway" else f"the {kind} x"
            eventually(lambda: f"the hub speaks 255; upgrade {name}" in site.log("x"))
            self.assertIsNone(site.processes["x"].poll())
            site.kill("x")
