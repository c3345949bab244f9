#!/usr/bin/python3
"""Measures a long queue through kills of the hub, with a 1 GB Pi's limits (README.md, "Bursts")."""
import argparse
import contextlib
import hashlib
import subprocess
import time

from bursts import SHAPES, Pi, Subscriber, eventually, print_row, status

MODELS, KILLS = ("door", "yard"), 10


def unfinished(pi):
    now = status(pi)
    return now["jobs_waiting"] + now["jobs_running"]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--images", type=int, default=200_000)
    total = parser.parse_args().images
    with Pi() as pi:
        for model in MODELS:
            pi.hyps("deploy", SHAPES, "--name", model)
        subscriber = pi.enter_context(contextlib.closing(Subscriber(pi.address, "hyps/+/output")))
        subscriber.close()
        for name in "w1", "w2":
            pi.kill(name)
        # Each line is a black picture of 8 x 8 pixels, apart from its number.
        images = [b"P5 8 8 255 %064d" % number for number in range(total)]
        for start in range(0, total, 5000):
            subprocess.run(["mosquitto_pub", "-p", str(pi.port), "-q", "1", "-l", "-t",
                            f"hyps/{MODELS[start // 5000 % 2]}/input"], check=True,
                           input=b"\n".join(images[start:start + 5000]) + b"\n")
        eventually(lambda: unfinished(pi) == total, 600)
        peaks, pauses = [], []
        for _ in range(KILLS):
            peaks.append(pi.peak_mb("hub"))
            pi.kill("hub")
            began = time.monotonic()
            pi.restart("hub")
            eventually(lambda: unfinished(pi) == total)
            pauses.append(time.monotonic() - began)
        for name in "w1", "w2":
            pi.restart(name)
        while unfinished(pi):
            time.sleep(2)
        subscriber.connect()
        eventually(lambda: len(subscriber.outcomes) >= total, 1200)
        done = [one for one in subscriber.outcomes if one["state"] == "done"]
        missing = {hashlib.sha256(one).hexdigest() for one in images} - {
            one["image_sha256"] for one in done}
        print_row(f"{total:,} small images wait for two models through {KILLS} kills of the hub, "
                  "and their results for an absent subscriber",
                  f"{len(missing)} missing, {len(done) + len(missing) - total} twice; "
                  f"hub {max(*peaks, pi.peak_mb('hub')):.0f} MB, "
                  f"broker {pi.peak_mb('broker'):.0f} MB; "
                  f"the hub serves within {max(pauses):.1f} s")


if __name__ == "__main__":
    main()
