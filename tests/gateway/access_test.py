"""What plain MQTT clients can do in a closed cluster, and how earlier clusters become one."""
import contextlib
import json
import re
import shutil
import subprocess
import sys
import unittest

from installation import BIN, ROOT, Installation, eventually, jpeg
from secured import ClosedInstallation, SecuredInstallation

sys.path += [str(ROOT / one) for one in ("deploy/clients/python", "tests/material")]
sys.path.append(str(ROOT / "tests/recovery"))
import hyps  # noqa: E402
from plain import Publisher, Subscriber  # noqa: E402
from releases import NO_RELEASES, releases  # noqa: E402
from sites import SHAPES, start, start_broker, status  # noqa: E402


class Case(unittest.TestCase):
    def start(self, site, **options):
        self.site = self.enterContext(site)
        (site.home / "photo.jpg").write_bytes(jpeg())
        return site.start(**options)

    def mosquitto(self, program, *words):
        return subprocess.run([f"mosquitto_{program}", "-h", "127.0.0.1", "-p",
                               str(self.site.password_port), *words], cwd=self.site.home,
                              capture_output=True, text=True, timeout=120)

    def is_admitted(self, *login):
        return self.mosquitto("pub", "-t", "hello", "-n", "-q", "1", *login).returncode == 0

    def paste(self, text):
        """Runs the printed commands in a shell, and returns what the subscriber and curl print."""
        commands = dict(re.findall(r"(?m)^  (mosquitto_sub|mosquitto_pub|curl)( .*)", text))

        def run(program, more=""):
            return subprocess.check_output(program + commands[program] + more, shell=True,
                                           cwd=self.site.home, text=True, timeout=120)
        run("mosquitto_sub", " -E")
        run("mosquitto_pub")
        result = json.loads(run("mosquitto_sub", " -C 1"))
        if "curl" not in commands:
            return result, None
        return result, eventually(lambda: json.loads(run("curl", " -s")).get("detections"))


class Clients(Case):
    def test_the_printed_commands_work_without_and_with_tls(self):
        for site in ClosedInstallation(), SecuredInstallation("--passwords", "tls"):
            self.start(site)
            image = "Ann's photo $1.jpg"
            (site.home / image).write_bytes(jpeg())
            result, boxes = self.paste(site.access("--image", image))
            self.assertEqual(result["detections"], boxes)
            self.assertTrue(boxes)
            site.close()

    def test_a_device_gets_a_password_and_loses_it(self):
        site = self.start(ClosedInstallation())
        self.assertFalse(self.is_admitted())
        self.assertFalse(self.is_admitted("-u", "operator"))
        self.assertFalse(self.is_admitted("-u", "door", "-P", site.password("app")))
        password = site.password("door")
        self.assertIn(password, site.access("add", "door"))
        self.assertTrue(self.is_admitted("-u", "door", "-P", password))
        key = {"X-API-Key": password}
        eventually(lambda: site.call("/v2", None, key)[0] == 200)
        self.assertEqual((site.certs / "passwords.json").stat().st_mode & 0o777, 0o600)
        self.assertNotIn(password, (site.certs / "hyps-access/policy").read_text())
        self.assertIn("already has the role operator", site.access("add", "operator", code=4))

        door, other = site.log_in_as("door"), site.log_in_as("app")
        site.access("revoke", "door")
        eventually(lambda: not door.is_connected and site.call("/v2", None, key)[0] == 401)
        self.assertTrue(other.is_connected)
        self.assertNotEqual(site.password("door"), password)
        self.assertFalse(self.is_admitted("-u", "door", "-P", password))

    def test_a_client_does_what_the_manual_shows_and_sees_no_image(self):
        site = self.start(ClosedInstallation("--anonymous"), hub={"show_pictures": "true"})
        for name in "app", "anonymous":
            client = site.log_in_as(name)
            login = () if name == "anonymous" else (name, site.password(name))
            with hyps.Cluster(f"127.0.0.1:{site.password_port}", *login) as cluster:
                job = cluster.infer(jpeg(), "det", source="door", keep_outputs=True)["job"]
                self.assertEqual(cluster.query("job", job)["source"], "door")
                for what in "picture", "pictures", "event_picture", "scene":
                    with self.assertRaisesRegex(hyps.HypsError, "only operators and guests"):
                        cluster.query(what, job)
                with self.assertRaisesRegex(hyps.HypsError, "may not publish"):
                    cluster.checkpoint(job, "output0")
            for topic in "hyps/c/me/reply", "my/reply":
                client.publish("hyps/det/input", jpeg(), topic)
                self.assertIn(b'"done"', eventually(lambda: client.payloads(topic))[0])
            own = {"HYPS_BROKER": f"127.0.0.1:{site.password_port}",
                   **dict(zip(("HYPS_BROKER_USERNAME", "HYPS_BROKER_PASSWORD"), login))}
            self.assertIn("Person", site.hyps("infer", "photo.jpg", **own))
            self.assertIn("refuses it for this role",
                          site.hyps("remove", "det", "--force", code=4, **own))

            operator, query = site.client("operator"), json.dumps({"what": "picture", "name": job})
            for topic in "hyps/c/operator/reply", "hyps/c/us/reply":
                operator.publish("hyps/query", query, topic)
            reply, = eventually(lambda: operator.payloads("hyps/c/operator/reply"))
            self.assertIn(b"jpeg", reply)
            self.assertIn(b"error", eventually(lambda: client.payloads("hyps/c/us/reply"))[0])
            for message in client.messages:
                self.assertRegex(message.topic, r"/(output|events|status|control)$|"
                                                r"^(hyps/c/(me|us|cli-\w+|hyps-python-\w+)|my)/|"
                                                f"^hyps/c/{name}/")
                self.assertNotRegex(message.payload, b'JFIF|"jpeg"')

    def test_a_last_will_asks_for_nothing(self):
        site = self.start(ClosedInstallation())
        hub, login = site.client("hub"), ("-u", "app", "-P", site.password("app"))
        for topic in "hyps/query", "doorbell/status":
            site.spawn("will", "mosquitto_sub", "-p", str(site.password_port), *login, "-t",
                       "hyps/status", "--will-topic", topic, "--will-payload", "gone")
            eventually(lambda: site.log("will"))
            site.kill("will")
            (site.home / "will.log").unlink()
        eventually(lambda: hub.payloads("doorbell/status"))
        self.assertNotIn(b"gone", hub.payloads("hyps/query"))

    def test_a_forbidden_image_is_not_acknowledged(self):
        site = self.start(ClosedInstallation())
        login = "-u", "shed", "-P", site.password("shed", "--model", "cars")
        image = "-t", "hyps/det/input", "-q", "1", "-f", "photo.jpg"
        self.assertIn("connection was lost", self.mosquitto("pub", *login, *image).stderr)
        self.assertIn("Not authorized", self.mosquitto("pub", "-V", "5", *login, *image).stderr)


class Upgrade(Case):
    def test_closing_a_cluster_keeps_waiting_results_and_names_its_secrets(self):
        old = start(self.enterContext(Installation()))
        old.hyps("deploy", SHAPES)
        old.hyps("camera", "add", "door", "rtsp://admin:hunter2@127.0.0.1:9/", "--no-wait",
                 "--webhook", "http://127.0.0.1:9/token")
        subscriber = Subscriber(("127.0.0.1", old.port), once=True)
        eventually(lambda: status(old)["broker"]["subscribers"] == 1)
        subscriber.close()

        def compute(site, publisher, total):
            with contextlib.closing(publisher):
                for _ in range(10):
                    publisher.send()
                eventually(lambda: status(site)["broker"]["results_kept"] == total)
            return {*publisher.digests}
        sent = compute(old, Publisher(("127.0.0.1", old.port)), 10)
        for process in reversed(old.processes.values()):
            process.terminate()
            process.wait()

        site = self.enterContext(ClosedInstallation())
        site.password_port = old.port
        shutil.copytree(old.home / "run", site.home / "run")
        start(site, data_folder=next(old.home.glob("*/CURRENT")).parent)
        login = "app", site.password("app")
        sent |= compute(site, Publisher(("127.0.0.1", old.port), login=login), 20)
        subscriber.client.username_pw_set(*login)
        subscriber.connect()
        self.addCleanup(subscriber.close)
        eventually(lambda: subscriber.digests() == sent)
        exposed = site.access("exposed")
        self.assertRegex(exposed, "password of the camera door.*\n.*webhook of the camera door")
        self.assertNotIn("hunter2", exposed)

    def test_the_certificates_of_the_latest_release_keep_their_rights(self):
        programs = releases()[-1].bin if releases() else self.skipTest(NO_RELEASES)
        for missing in [], ["ca.key", "identities.json"]:  # The latter is another control node.
            site = self.site = self.enterContext(SecuredInstallation())
            shutil.rmtree(site.certs)
            site.programs = programs
            site.hyps("certs", "init", "--folder", site.certs, "--min-tls", "1.2",
                      "--broker-settings", ROOT / "deploy/mosquitto.conf")
            site.issue("w1", "worker")
            site.issue("gone", "user")
            site.issue("bob", "user", "--model", "cars")
            site.hyps("certs", "revoke", "gone", "--folder", site.certs)
            shutil.copytree(site.certs / "gone", site.home / "revoked")
            site.issue("gone", "user")
            site.programs = BIN
            self.assertIn("hyps certs upgrade", site.issue("new", "user", code=4))
            for name in missing:
                (site.certs / name).unlink()

            self.assertIn("is upgraded", site.hyps("certs", "upgrade", "--folder", site.certs))
            self.assertEqual(site.hyps("certs", "upgrade", "--folder", site.certs),
                             f"{site.certs} is up to date\n")
            self.assertIn("tlsv1.2", (site.certs / "mosquitto.conf").read_text())
            start(site).hyps("deploy", SHAPES)
            infer = "infer", "--model", "shapes", ROOT / "models/images/star.jpg"
            self.assertIn("star", site.hyps(*infer, **site.certificate("gone")))
            self.assertIn("may not use", site.hyps(*infer, code=4, **site.certificate("bob")))
            self.assertIn("revoked", site.hyps(*infer, code=5,
                                               HYPS_BROKER_CERTIFICATE="revoked/gone.crt"))
            site.close()

    def test_an_open_broker_stays_on_loopback(self):
        site = self.enterContext(Installation())
        start_broker(site, f"listener {site.websocket_port}\n")
        sockets = subprocess.check_output(["ss", "-Hltn", f"sport = {site.websocket_port}"],
                                          text=True)
        self.assertEqual([line.split()[3] for line in sockets.splitlines()],
                         [f"127.0.0.1:{site.websocket_port}"])
