"""The faults. Each gets the site, with the leader first in `machines`, and the recorder.

A fault returns the gap if it affects other jobs than the recorder's.
"""
import os
import shutil
import signal
import subprocess
import time

from machines import BIN, ROOT, run, wait_until

STAR = ROOT / "models/images/star.jpg"


def pause_until_replaced(leader, recorder, *processes):
    leader.signal(signal.SIGSTOP, *processes)
    time.sleep(1)
    # MQTT's keepalive alone would take 30 s to replace a leader whose broker hangs.
    wait_until(lambda: recorder.leader_name != leader.name, "another leader", 20)
    recorder.wait_for_results(30)
    leader.signal(signal.SIGCONT, *processes)


def kill_leader(site, machines, recorder):
    machines[0].kill()


def unplug_leader(site, machines, recorder):
    machines[0].unplug()


def kill_follower(site, machines, recorder):
    machines[1].kill()


def unplug_follower(site, machines, recorder):
    machines[1].unplug()


def kill_leaders_broker(site, machines, recorder):
    machines[0].kill("broker")


def pause_leaders_broker(site, machines, recorder):
    """Its connections stay open, so nothing but their silence shows the fault."""
    pause_until_replaced(machines[0], recorder, "broker")


def pause_leaders_etcd(site, machines, recorder):
    """Its hub cannot learn from it that it no longer leads."""
    hub = machines[0].processes["hub"].pid
    os.kill(next(pid for pid in map(int, machines[0].pids("hub")) if pid != hub), signal.SIGSTOP)
    wait_until(lambda: recorder.leader_name != machines[0].name, "another leader")


def pause_leaders_manager(site, machines, recorder):
    """Results continue, but a deployment needs another leader."""
    machines[0].signal(signal.SIGSTOP, "manager")
    wait_until(lambda: recorder.leader_name != machines[0].name, "another leader")
    site.deploy("--name", "later")


def pause_leaders_voter(site, machines, recorder):
    """Only the jobs of a model with replicas wait for it."""
    site.deploy("--name", "voted", "--replicas", "3")
    machines[0].signal(signal.SIGSTOP, "voter")
    start = time.monotonic()
    site.hyps("infer", "--model", "voted", STAR)
    assert recorder.leader_name != machines[0].name
    return time.monotonic() - start


def fill_leaders_disk(site, machines, recorder):
    """The rest is enough for etcd, but less than the hub's reserve."""
    filler = machines[0].disk / "filler"
    run("fallocate", "--length", shutil.disk_usage(filler.parent).free - (150 << 20), filler)
    wait_until(lambda: recorder.leader_name != machines[0].name, "another leader")
    filler.unlink()


def pause_leaders_hub(site, machines, recorder):
    """Its etcd member and its broker keep running, so the hub can try to commit when it wakes."""
    pause_until_replaced(machines[0], recorder, "hub")


def delay_commit(site, machines, recorder):
    """A commit of the old leader reaches etcd during the next term. Only fencing stops it."""
    old = machines[0]
    sockets = subprocess.check_output([*old.inside, "ss", "-Htnp", "dport = 2390"], text=True)
    ports = [line.split()[3].split(":")[1] for line in sockets.splitlines() if "hyps-hub" in line]
    old.run("iptables", "-A", "INPUT", "-i", "lo", "-p", "tcp", "-m", "multiport", "--sports",
            ",".join(ports), "-j", "DROP")
    time.sleep(0.3)
    old.signal(signal.SIGSTOP, "hub")
    recorder.wait_for_results(30)
    recorder.is_sending = False
    old.reconnect()
    time.sleep(4)  # TCP sends the commit again.
    old.signal(signal.SIGCONT, "hub")
    next(machine for machine in machines if machine.name == recorder.leader_name).kill()
    recorder.is_sending = True


def pause_leader(site, machines, recorder):
    pause_until_replaced(machines[0], recorder)


def partition_leader(site, machines, recorder):
    """The client still reaches all three."""
    for follower in machines[1:]:
        follower.drop_from(machines[0])
        machines[0].drop_from(follower)


def deafen_leader(site, machines, recorder):
    for follower in machines[1:]:
        machines[0].drop_from(follower)


def mute_leader_to_one(site, machines, recorder):
    machines[1].drop_from(machines[0])
    time.sleep(3)


def wipe_leader(site, machines, recorder):
    machines[0].wipe()
    machines[0].join = site.broker


def slow_syncs(site, machines, recorder):
    for machine in machines:
        machine.slow_syncs(500)
    time.sleep(3)


def stall_leaders_disk(site, machines, recorder):
    """Syncs of 2.5 s, as SD cards have now and then, must not change the leader."""
    term = recorder.term
    machines[0].slow_syncs(2500)
    time.sleep(6)
    machines[0].kill("strace")
    recorder.wait_for_results(30)
    assert recorder.term == term


def very_slow_syncs(site, machines, recorder):
    """With syncs of 2 s everywhere, the leader stays, and jobs without durability are served."""
    term = recorder.term
    site.deploy("--name", "volatile", "--durability", "none")
    for machine in machines:
        machine.slow_syncs(2000)
    end = time.monotonic() + 40  # etcd compacts its database every 30 s.
    while time.monotonic() < end:
        site.hyps("infer", "--model", "volatile", STAR)
        time.sleep(0.5)
    recorder.wait_for_results(12)
    assert recorder.term == term
    for machine in machines:
        machine.kill("strace")


def kill_leader_with_very_slow_syncs(site, machines, recorder):
    """A vote takes two syncs, so only attempts with a long random timeout succeed."""
    for machine in machines[1:]:
        machine.slow_syncs(2000)
    time.sleep(1)
    machines[0].kill()
    wait_until(lambda: recorder.leader_name != machines[0].name, "another leader", 300)
    recorder.wait_for_results(1)
    for machine in machines[1:]:
        machine.kill("strace")


def cut_all_power(site, machines, recorder):
    for machine in machines:
        machine.cut_power()
    for machine in machines:
        machine.restore_power()
    # One disk stays off, so the other two must have everything.
    for machine in machines[1:]:
        machine.start()


def kill_leader_during_deployment(site, machines, recorder):
    """Whether or not the command succeeds, repeating it must work."""
    model = site.folder / "net.onnx"
    if not model.exists():
        site.hyps("make-model", "squeezenet1_1", "-o", model)
    site.hyps("remove", "net", check=False)
    first = subprocess.Popen([BIN / "hyps", "--broker", site.broker, "deploy", model],
                             stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    time.sleep(0.35)
    machines[0].kill()
    if first.wait(120) != 0:
        site.hyps("deploy", model)
    site.hyps("infer", "--model", "net", STAR)


ALL = [kill_leader, pause_leaders_hub, wipe_leader, unplug_leader, cut_all_power, partition_leader,
       kill_leader_during_deployment, slow_syncs, kill_follower, deafen_leader, pause_leader,
       mute_leader_to_one, kill_leaders_broker, delay_commit, unplug_follower,
       pause_leaders_broker, fill_leaders_disk, pause_leaders_etcd, pause_leaders_manager,
       pause_leaders_voter, stall_leaders_disk, very_slow_syncs, kill_leader_with_very_slow_syncs]


def inject(fault, site, machines, recorder):
    """Returns the longest gap in the results, in seconds. The cluster must recover unaided."""
    recorder.wait_for_results(30)
    start = time.monotonic()
    own_gap = fault(site, machines, recorder) or 0
    time.sleep(0.3)  # Results that were under way do not show a recovery.
    recorder.wait_for_results(60)
    return max(own_gap, recorder.longest_gap(start))
