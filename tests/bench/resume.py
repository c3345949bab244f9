#!/usr/bin/python3
"""Times a job that resumes against one that restarts (README.md, "The papers' experiments")."""
import argparse
import os
import subprocess
import time
from statistics import median

from pi_cluster import BIN, BROKER, PiCluster
from split import NETWORKS, calibrated, photos, print_row

PI3_GFLOPS = 10  # As in the testbed.
SHARES = (None, 0.25, 0.5, 0.75)  # Of an undisturbed job's time, after which the hub is killed.


def time_job(cluster, durability, kill_after=None):
    """Without durability, the command sends the image again as soon as the hub is back."""
    begin = time.monotonic()
    with subprocess.Popen([BIN / "hyps", "--broker", f"{BROKER}:1883", "infer",
                           cluster.home / "photo.jpg", "--durability", durability],
                          stdout=subprocess.DEVNULL) as run:
        if kill_after:
            time.sleep(kill_after)
            cluster.kill_hub()
    assert run.returncode == 0
    return time.monotonic() - begin


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    os.chdir(os.environ["HYPS_NETWORKS"])
    profile = calibrated("pi3")
    # The programs' timers cannot be scaled, so these devices are as slow as the real ones.
    cores = round(PI3_GFLOPS / float(profile.partition(":")[2]), 3)
    with PiCluster() as cluster:
        cluster.start(4, "512M", profile, cores, rate="100mbit", limits_services=False)
        cluster.deploy(*NETWORKS["VGG16"], "--strategy", "hyps")
        (cluster.home / "photo.jpg").write_bytes(photos()[0])
        usual = median(time_job(cluster, "full") for _ in range(3))
        times = {(share, durability): [] for share in SHARES for durability in ("full", "none")}
        for _ in range(options.rounds):
            for (share, durability), samples in times.items():
                time.sleep(2)
                samples.append(time_job(cluster, durability, share and share * usual))
    print_row(f"Profile {profile}", "Resumes", "Restarts")
    print_row(*["---"] * 3)
    for share in SHARES:
        print_row(f"After {share:.0%} of the job" if share else "Never",
                  *(median(times[share, one]) for one in ("full", "none")))


if __name__ == "__main__":
    main()
