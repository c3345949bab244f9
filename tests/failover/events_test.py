#!/usr/bin/python3
"""What the history of camera events costs a disk and a change of leader, on real processes."""
import itertools
import json
import re
import shutil
import subprocess
import sys
import threading
import time
import unittest
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from machines import OBSERVER, ROOT, Site, isolate, run, wait_until

sys.path.insert(0, str(ROOT / "deploy/clients/python"))
import hyps  # noqa: E402

JPEG_START = b"\xff\xd8\xff"
STAR = ROOT / "models/images/star.jpg"


class Street(BaseHTTPRequestHandler):
    """An MJPEG camera that repeats the demo clip at two frames per second."""

    def do_GET(self):
        self.send_response(200)
        self.send_header("Content-Type", "multipart/x-mixed-replace; boundary=f")
        self.end_headers()
        for image in itertools.cycle(self.server.frames):
            try:
                self.wfile.write(b"--f\r\nContent-Type: image/jpeg\r\n\r\n" + image + b"\r\n")
            except OSError:
                return
            time.sleep(0.5)

    def log_message(self, *_):
        pass


def stored_events(site):
    """Returns how many events have been stored so far."""
    events = json.loads(site.hyps("get", "events", "-o", "json").stdout)["events"]
    return events[-1]["sequence"] if events else 0


def estimated_bytes(machine):
    metrics = subprocess.check_output(
        [*machine.inside, "curl", "--silent", "127.0.0.1:9184/metrics"], text=True)
    return float(re.search(r"\nhyps_store_written_bytes_total (\S+)", metrics)[1])


def device_bytes(machine):
    device = subprocess.check_output(["findmnt", "-no", "SOURCE", machine.disk], text=True).strip()
    return 512 * int(Path(f"/sys/block/{Path(device).name}/stat").read_text().split()[6])


class History(unittest.TestCase):
    def watch(self, site):
        server = ThreadingHTTPServer((OBSERVER, 0), Street)
        clip = subprocess.check_output(["ffmpeg", "-v", "error", "-i", ROOT / "models/traffic.mp4",
                                        "-r", "2", "-q:v", "4", "-f", "mjpeg", "-"])
        server.frames = [JPEG_START + frame for frame in clip.split(JPEG_START)[1:]]
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        site.hyps("deploy", ROOT / "models/traffic.onnx")
        for name in "door", "yard", "street", "shed":
            site.hyps("camera", "add", name, f"http://{OBSERVER}:{server.server_port}/stream",
                      "--model", "traffic", "--fps", "2", "--on", "c1",
                      "--line", "left=0.4,0,0.4,1", "--line", "right=0.6,0,0.6,1")

    def check_wear(self, site, leader):
        def measure_after(events):
            wait_until(lambda: time.sleep(1) or stored_events(site) >= events, "events", 300)
            run("sync", "--file-system", leader.disk)
            return stored_events(site), device_bytes(leader), estimated_bytes(leader)
        before = measure_after(stored_events(site) + 60)
        events, device, estimate = (b - a for a, b in zip(before, measure_after(before[0] + 150)))
        print(f"{device / events:.0f} bytes per event; estimated {estimate / events:.0f}")
        self.assertLessEqual(device / events, 8000)
        self.assertAlmostEqual(estimate / device, 1, delta=0.2)

    def test_a_single_hub_writes_little_and_reports_a_full_disk(self):
        with Site(("hub", "manager", "worker", "gateway")) as site:
            hub = site.machines[0]
            hub.start()
            self.watch(site)
            self.check_wear(site, hub)
            filler = hub.disk / "filler"
            size = str(shutil.disk_usage(hub.disk).total)
            subprocess.run(["fallocate", "--length", size, filler], stderr=subprocess.DEVNULL)
            wait_until(lambda: "cannot be stored: the hub cannot write" in
                       site.hyps("get", "status", check=False).stdout, "the report")
            filler.unlink()
            wait_until(lambda: site.status()["problem"] == "", "the held events to be stored")

    def test_control_nodes_write_little(self):
        with Site(("hub", "manager", "worker", "gateway")) as site:
            site.machines[0].start()
            leader = site.heal()[0]
            self.watch(site)
            self.check_wear(site, leader)

    def test_a_new_leader_reads_only_the_latest_changes(self):
        def job_names():
            return {job["job"] for job in cluster.query("jobs")["jobs"]}

        def loads():
            logs = "".join(log.read_text() for log in site.folder.glob("*-hub.log"))
            return re.findall(r"(\S+) .*ledger\.loaded records=(\d+) read=(\d+)", logs)

        with Site(("hub", "manager", "worker")) as site:
            for machine in site.machines:
                machine.settings["hub"] = {"keep_finished_jobs": 600}
            site.machines[0].start()
            leader = site.heal()[0]
            site.deploy()
            with hyps.Cluster(site.broker) as cluster:
                jobs = [cluster.infer(STAR, "shapes")["job"] for _ in range(700)]
                # A slow trickle, of which the followers lack at most the last few seconds.
                for _ in range(10):
                    time.sleep(1)
                    jobs.append(cluster.infer(STAR, "shapes")["job"])
                before = job_names()
                leader.kill("hub")
                wait_until(lambda: site.status().get("control", {}).get("leader", leader.name)
                           not in ("", leader.name), "a new leader")
                self.assertEqual(job_names(), before)
                self.assertEqual(cluster.query("job", jobs[-590])["state"], "done")
                with self.assertRaises(hyps.HypsError):
                    cluster.query("job", jobs[50])
            records, read = map(int, max(loads())[1:])
            self.assertGreater(records, 600)
            self.assertLess(read, records / 4)
            self.assertNotIn("differs", "".join(log.read_text()
                                                for log in site.folder.glob("*-hub.log")))


if __name__ == "__main__":
    isolate()
    unittest.main()
