#!/usr/bin/python3
"""Counts from a plain publisher to a plain subscriber, while machines lose their power."""
import argparse
import contextlib
import sys
import threading
import time

from machines import ROOT, Site, isolate, wait_until
from operation_test import FLOATING, floating_address_holders, start_keepalived

sys.path.insert(0, str(ROOT / "tests/recovery"))
from plain import Publisher, Subscriber, count  # noqa: E402

SPLIT = "--memory", "4M", "--objective", "throughput"


class Trial(contextlib.ExitStack):
    def __init__(self, site, host, options):
        super().__init__()
        self.site, self.cuts, self.is_streaming = site, [], False
        # With one broker, the subscriber relies on its session, and subscribes only once.
        self.subscriber = self.enter_context(contextlib.closing(Subscriber(
            (host, 1883), version=options.mqtt, keepalive=options.keepalive,
            once=host != FLOATING, login=site.login)))
        self.publisher = self.enter_context(contextlib.closing(
            Publisher((host, 1883), options.keepalive, login=site.login)))
        wait_until(lambda: site.status().get("broker", {}).get("subscribers"), "the session")
        time.sleep(1)

    @contextlib.contextmanager
    def streaming(self, rate, **how):
        self.is_streaming = True
        thread = threading.Thread(target=self.publisher.stream,
                                  args=(rate, lambda: self.is_streaming), kwargs=how)
        thread.start()
        try:
            yield
        finally:
            self.is_streaming = False
            thread.join()

    def wait_for_new_results(self):
        first = len(self.publisher.digests)
        wait_until(lambda: len(self.subscriber.digests() & {*self.publisher.digests[first:]}) >= 4,
                   "new results", 240)
        time.sleep(3)  # Otherwise, the subscriber's whole backlog would count as repeated.

    def cut(self, machine, seconds):
        self.cuts.append(time.time())
        machine.cut_power()
        time.sleep(seconds)
        # The machine's sockets must end while it is unplugged, and send no FIN afterwards.
        machine.kill()
        machine.run("sh", "-c", "ss --kill --tcp state all >/dev/null 2>&1 || true")
        machine.restore_power()
        machine.start()

    def finish(self):
        wait_until(self.publisher.is_idle, "the acknowledgements", 240)
        with contextlib.suppress(AssertionError):
            wait_until(lambda: not self.count()["missing"], "all results", 120)
        return self.count()

    def count(self):
        time.sleep(0.2)
        return count(self.publisher, self.subscriber, self.cuts)


def start_single_hub(site):
    first, *others = site.machines
    site.broker = site.broker.partition(",")[0]
    first.start()
    for machine in others:
        machine.start_service("worker", broker_host=first.address)
    wait_until(lambda: site.status().get("workers_online") == 3, "the workers")
    site.deploy(*SPLIT)
    return first


def first_machine(site, options):
    first = start_single_hub(site)
    with Trial(site, first.address, options) as trial:
        with trial.streaming(2):
            for _ in range(options.cuts):
                trial.wait_for_new_results()
                trial.cut(first, options.off)
            trial.wait_for_new_results()
        return trial.finish()


def burst(trial):
    for _ in range(500):
        trial.publisher.send()
    wait_until(trial.publisher.is_idle, "the acknowledgements", 240)
    time.sleep(1)
    assert len(trial.subscriber.digests()) < len(trial.publisher.digests), "there is no backlog"


def broker_with_backlog(site, options):
    first = start_single_hub(site)
    with Trial(site, first.address, options) as trial:
        for _ in range(options.cuts):
            burst(trial)
            trial.cuts.append(time.time())
            first.kill("broker")
            time.sleep(1.5)
            first.start()
            trial.finish()
            time.sleep(3)
        return trial.finish()


def unsynced_window(site, options):
    """At 50 images per second, the oldest lost image shows how long one stays unsynced.
    strace makes each sync as slow as a card's."""
    first = start_single_hub(site)
    with Trial(site, first.address, options) as trial:
        for _ in range(options.cuts):
            if options.sync_ms:
                first.slow_syncs(options.sync_ms)
            with trial.streaming(50):
                trial.wait_for_new_results()
                threading.Timer(0.5, setattr, (trial, "is_streaming", False)).start()
                trial.cut(first, 1)
            trial.finish()
        return trial.finish()


def large_images(site, options):
    """Each image gets a file of its own, and the cut finds some of them unsynced."""
    first = start_single_hub(site)
    with Trial(site, first.address, options) as trial:
        for _ in range(2 * options.cuts):
            with trial.streaming(20, padding=bytes(400_000)):
                trial.wait_for_new_results()
                threading.Timer(0.5, setattr, (trial, "is_streaming", False)).start()
                trial.cut(first, 1)
            trial.finish()
        return trial.finish()


def floating_address(site, options):
    site.machines[0].start()
    site.heal()
    start_keepalived(site)
    site.deploy(*SPLIT)
    wait_until(lambda: floating_address_holders(site), "the address")
    with Trial(site, FLOATING, options) as trial:
        with trial.streaming(2):
            # The leader is the hardest case, so each round also takes whichever node leads.
            for victim in [None] if options.quick else [*site.machines, None] * 2:
                trial.wait_for_new_results()
                machine = victim or site.wait_until_redundant()[0]
                print(machine.name, "leads" if machine is site.wait_until_redundant()[0]
                      else "follows", "and loses its power", flush=True)
                trial.cut(machine, options.off)
                machine.run("ip", "address", "flush", "to", FLOATING)
                start_keepalived(site, [machine])
                site.wait_until_redundant()
            trial.wait_for_new_results()
        return trial.finish()


def follower(site, options):
    """The clients stay with a follower, which may become the leader. Then it loses power too."""
    site.machines[0].start()
    leader, node, _ = site.heal()
    site.deploy(*SPLIT)
    with Trial(site, node.address, options) as trial:
        with trial.streaming(5):
            trial.wait_for_new_results()
            trial.cut(leader, options.off)
            trial.cuts.clear()  # Their broker lives, so no image may be lost.
            site.wait_until_redundant()
            trial.wait_for_new_results()
            trial.cut(node, options.off)
            site.wait_until_redundant()
            trial.wait_for_new_results()
        return trial.finish()


def main():
    trials = {one.__name__: one for one in (first_machine, broker_with_backlog, floating_address,
                                            follower, unsynced_window, large_images)}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("trials", nargs="*", metavar="TRIAL", help=", ".join(trials))
    parser.add_argument("--cuts", type=int, default=10)
    parser.add_argument("--off", type=float, default=25, help="seconds without power")
    parser.add_argument("--keepalive", type=int, default=60)
    parser.add_argument("--mqtt", type=int, choices=(3, 5), default=3)
    parser.add_argument("--sync-ms", type=int, default=20, help="delay in unsynced_window")
    parser.add_argument("--quick", action="store_true", help="one short cut, and disks in memory")
    options = parser.parse_args()
    if options.quick:
        options.cuts, options.off, options.keepalive = 1, 5, 10
    has_failed = False
    print("| Trial | Images | Missing | Unsynced | Twice | Second jobs |\n" + "|---" * 6 + "|")
    for name in options.trials or trials:
        with Site(disks_in_memory=options.quick) as site:
            site.close_to_strangers()
            counts = trials[name](site, options)
        age = " (up to {oldest_unsynced_s} s old)" if counts["unsynced"] else ""
        print(("| {name} | {images:,} | {missing} | {unsynced}" + age +
               " | {repeats} | {second_jobs} |").format(name=name, **counts), flush=True)
        if any(counts[key] for key in ("missing", "refused", "wrong")):
            print("FAILED:", counts)
            has_failed = True
    return has_failed


if __name__ == "__main__":
    isolate()
    sys.exit(main())
