"""Checks what strangers, clients and browsers can do with a cluster of test machines."""
import json
import os
import re
import shutil
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

from pis import ROOT, ask, output_of, wait_until

SERVICE_TOPICS = """hyps/w/pi1/in hyps/w/pi1/out hyps/w/app/out hyps/w/app/beat hyps/m/manager/in
    hyps/m/manager/out hyps/v/voter/in hyps/v/voter/out hyps/c/app/x/out hyps/c/operator/x/out
    hyps/worker/pi1/status hyps/hub/hub/status hyps/hub/control hyps/hub/join hyps/status
    hyps/gateway/pi1/beat hyps/camera/door/switch hyps/camera/door/events hyps/shapes/output
    hyps/shapes/events""".split()
CLIENT_TOPICS = r"hyps/(status|hub/control|\w+/[\w-]+/status|shapes/(output(/short)?|events))"
BROWSER = """
import {chromium} from 'playwright-core';
const {CHROMIUM: executablePath, LINK: link} = process.env;
const browser = await chromium.launch({executablePath, args: ['--disable-background-networking']});
const page = await browser.newPage({ignoreHTTPSErrors: true});
await page.goto(link);
await page.getByRole('button', {name: 'Log out'}).waitFor();
await page.getByRole('button', {name: 'Drain pi1'}).waitFor();
await browser.close();
"""


def password_in(text):
    return re.search(r" -P (\S+)", text)[1]


def connection_in(text):
    """The options with which the printed commands connect."""
    return re.search(r"mosquitto_pub (.*?) -t ", text)[1].split()


def refusal(connection, topic="home/test"):
    """What the broker has against a message, or an empty string."""
    return subprocess.run(["mosquitto_pub", *connection, "-q", "1", "-t", topic, "-m", "{}"],
                          capture_output=True, text=True, timeout=60).stderr


def open_link(text):
    subprocess.run(["node", "--input-type=module", "--eval", BROWSER], check=True,
                   cwd=os.environ["HYPS_PAGE"], env=os.environ | {
                       "CHROMIUM": shutil.which("chromium-headless-shell"),
                       "LINK": re.search(r"Dashboard: (\S+)", text)[1]})


def try_ports(stranger, machines):
    """Maps each address to its reachable ports but SSH's, and each of those to what it gave."""
    def attempt(pi, address):
        ports = {row.split()[3].rpartition(":")[2] for row in pi.ssh("ss -Hltn").splitlines()}
        return address, json.loads(output_of(
            "nsenter", f"--net=/run/netns/{stranger.name}", ROOT / "tests/cluster/stranger.py",
            address, *sorted(ports - {"22"})))
    with ThreadPoolExecutor(8) as pool:
        return dict(pool.map(lambda pair: attempt(*pair), [
            (pi, address) for pi in machines for address in (pi.address, pi.ipv6_address)]))


def assert_strangers_get_nothing(test, stranger, machines, ports):
    """`ports` are those of the first machine."""
    def jobs():
        return [ask(machines[0], "status")[key] for key in ("jobs_done", "jobs_failed")]
    before = jobs()
    found = try_ports(stranger, machines)
    print("\nreachable ports:", {address: list(given) for address, given in found.items()})
    test.assertCountEqual(map(int, found[machines[0].address]), ports)
    test.assertIn("8883", found[machines[0].ipv6_address])
    test.assertEqual([(address, port, given) for address in found
                      for port, given in found[address].items() if given], [])
    test.assertEqual(jobs(), before)


def assert_client_is_confined(test, pi, report, models):
    connection = connection_in(report)
    test.assertEqual(refusal(connection), "")
    for topic in SERVICE_TOPICS:
        test.assertIn("Not authorized", refusal(connection, topic), topic)

    with subprocess.Popen(["mosquitto_sub", *connection, "-t", "#", "-F", "%t", "-W", "120"],
                          stdout=subprocess.PIPE, text=True) as listener:
        topics = {listener.stdout.readline().strip()}
        pi.ssh(f"hyps infer {models}/images/star.jpg --model shapes")
        subprocess.run(["mosquitto_pub", *connection, "-q", "1", "-t", "hyps/shapes/input", "-f",
                        ROOT / "models/images/star.jpg"], check=True)
        time.sleep(3)
        listener.terminate()
        topics.update(listener.stdout.read().split())
    test.assertIn("hyps/shapes/output", topics)
    test.assertEqual([topic for topic in topics if not re.fullmatch(CLIENT_TOPICS, topic)], [])

    if "--cafile" in connection:
        return
    host, port = (connection[connection.index(option) + 1] for option in ("-h", "-p"))
    as_client = (f"HYPS_BROKER={host}:{port} HYPS_BROKER_USERNAME=app "
                 f"HYPS_BROKER_PASSWORD={password_in(report)} hyps")
    test.assertIn("star", pi.ssh(f"{as_client} infer {models}/images/star.jpg --model shapes"))
    for command in ("remove shapes", "drain pi1", f"deploy {models}/shapes.onnx --name other",
                    "key add mine", "login add mine --as operator", "export",
                    f"camera add door {models}/traffic.mp4 --model shapes", "backup mine"):
        said = pi.ssh(f"{as_client} {command} 2>&1 </dev/null; echo exit $?")
        print(f"{command}: {said.strip()!r}")
        test.assertNotIn("exit 0", said)
    test.assertEqual([model["name"] for model in ask(pi, "models")["models"]], ["shapes"])


def assert_passwords_spread(test, control_nodes):
    """Adds and revokes a password, and checks every control node's broker."""
    def wait_for_all(is_admitted):
        since = time.monotonic()
        for pi in control_nodes:
            wait_until(lambda: is_admitted != bool(refusal([*connection, "-h", pi.address])),
                       f"the broker of {pi.name}")
        print(f"{is_admitted=} on all control nodes after {time.monotonic() - since:.1f} s")
    connection = connection_in(control_nodes[0].ssh("sudo hyps access add door"))
    host = connection.index("-h")
    del connection[host:host + 2]
    if "--cafile" in connection:
        index = connection.index("--cafile") + 1
        connection[index] = f"{control_nodes[0].root}{connection[index]}"
    wait_for_all(True)
    test.assertIn("door", control_nodes[0].ssh("sudo hyps access revoke door"))
    wait_for_all(False)
