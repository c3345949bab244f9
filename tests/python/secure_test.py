"""Roles, certificates and missed results, in a cluster whose broker requires certificates."""

import json
import os
import shutil
import socket
import ssl
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path
from unittest import mock

import hyps

sys.path.append(str(Path(__file__).resolve().parents[1] / "gateway"))
from children import start_child  # noqa: E402
from ports import free_port  # noqa: E402

ROOT = Path(__file__).resolve().parents[2]
BIN = Path(os.environ["HYPS_BIN"])
STAR = ROOT / "models/images/star.jpg"


def run(*command):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


class WithAnAuthority(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="hyps-python-")))
        self.certs("init", "--passwords", "tls",
                   "--broker-settings", ROOT / "deploy/mosquitto.conf")

    def certs(self, *words, prefix=()):
        run(*prefix, BIN / "hyps", "certs", *words, "--folder", self.folder)

    def certificate(self, name):
        return self.folder / name / f"{name}.crt"


class Certificates(WithAnAuthority):
    def verify(self, name, *options, authority="ca.crt"):
        output = run("openssl", "verify", "-CAfile", self.folder / authority, *options,
                     self.certificate(name))
        self.assertIn("OK", output)

    def test_the_broker_has_its_lan_addresses(self):
        for address in ["127.0.0.1", *run("hostname", "--all-ip-addresses").split()]:
            if "." in address:
                self.verify("broker", "-x509_strict", "-verify_ip", address)

    def test_a_clock_at_1970_does_not_shorten_validity(self):
        (self.folder / "clock").write_text(str(100 - int(time.time())))
        library = BIN.parent / "tests/libhyps_faults.so"
        self.assertTrue(library.exists())
        self.certs("issue", "alice",
                   prefix=["env", f"LD_PRELOAD={library}", f"HYPS_FAULTS={self.folder}"])
        self.verify("alice", "-attime", str(65 * 365 * 86400))

    def test_an_authority_without_a_key_identifier_is_upgraded(self):
        subject = run("openssl", "x509", "-in", self.folder / "ca.crt", "-noout", "-subject",
                      "-nameopt", "compat").strip().removeprefix("subject=")
        run("openssl", "req", "-x509", "-config", "/dev/null", "-key", self.folder / "ca.key",
            "-subj", subject, "-out", self.folder / "old.crt",
            "-addext", "basicConstraints=critical,CA:TRUE", "-addext", "keyUsage=keyCertSign",
            "-addext", "subjectKeyIdentifier=none", "-addext", "authorityKeyIdentifier=none")
        (self.folder / "ca.crt").write_text((self.folder / "old.crt").read_text())
        self.certs("issue", "broker")
        self.verify("broker", "-x509_strict", "-verify_hostname", "localhost")
        self.verify("broker", authority="old.crt")
        self.verify("hub")


class SecureCluster(WithAnAuthority):
    def setUp(self):
        super().setUp()
        for words in (["worker"], ["alice"], ["guest"], ["gone"], ["bob", "--model", "cars"]):
            self.certs("issue", *words)
        self.certs("revoke", "gone")
        self.services, self.people, self.clients = free_port(), free_port(), free_port()
        self.settings = self.folder / "mosquitto.conf"
        text = self.settings.read_text().partition("listener 8080")[0]
        text = text.replace("listener 1883", f"listener {self.services} 127.0.0.1")
        text = text.replace("listener 8883", f"listener {self.people} 127.0.0.1")
        text = text.replace("listener 8884", f"listener {self.clients} 127.0.0.1")
        self.settings.write_text(text + "user root\n")
        self.start_broker_and_hub()
        self.start_service("manager", "--settle-ms", "100")
        self.start_service("worker", "--id", "worker", "--zone", "safe", "--memory", "64M")
        self.operate("deploy", ROOT / "models/shapes.onnx")

    def start(self, *command):
        process = self.enterContext(start_child(
            command, cwd=self.folder, env={"HOME": self.folder}, stderr=subprocess.DEVNULL))
        self.addCleanup(process.kill)
        return process

    def start_service(self, name, *options):
        return self.start(BIN / f"hyps-{name}", "--broker-port", str(self.services),
                          "--broker-certificate", self.certificate(name), *options)

    def start_broker_and_hub(self):
        self.first_machine = [self.start("/usr/sbin/mosquitto", "-c", self.settings),
                              self.start_service("hub", "--metrics-port", "0")]

    def operate(self, *words):
        run("env", f"HYPS_BROKER_CERTIFICATE={self.certificate('operator')}", BIN / "hyps",
            "--broker", f"mqtts://127.0.0.1:{self.people}", *words)

    def connect(self, name):
        with mock.patch.dict(os.environ, HYPS_BROKER_CERTIFICATE=str(self.certificate(name))):
            return self.enterContext(hyps.Cluster(f"mqtts://127.0.0.1:{self.people}"))

    def test_a_user_catches_up_after_a_power_cut(self):
        alice = self.connect("alice")
        alice.infer(STAR, "shapes", source="earlier")
        results = alice.answers("shapes", timeout=30)
        alice._mqtt.loop_stop()  # It reconnects only after all results have been published.
        for process in self.first_machine:
            process.kill()
            process.wait()
        self.start_broker_and_hub()
        self.operate("infer", "--source", "missed", *[STAR] * 30)
        alice._mqtt.loop_start()
        missed = [next(results) for _ in range(30)]
        self.assertEqual({result["source"] for result in missed}, {"missed"})
        self.assertEqual(len({result["job"] for result in missed}), 30)
        self.assertEqual(alice.infer(STAR, "shapes"), next(results))

    def test_a_password_needs_only_the_authority(self):
        password = json.loads((self.folder / "passwords.json").read_text())["app"]["password"]
        with mock.patch.dict(os.environ, HYPS_BROKER_AUTHORITY=str(self.folder / "ca.crt"),
                             HYPS_BROKER=f"mqtts://127.0.0.1:{self.clients}",
                             HYPS_BROKER_USERNAME="app", HYPS_BROKER_PASSWORD=password):
            self.assertIn("star", run(BIN / "hyps", "infer", STAR))
            with hyps.Cluster() as cluster:
                self.assertEqual(cluster.infer(STAR, "shapes")["state"], "done")

    def test_errors_name_their_cause(self):
        with self.assertRaisesRegex(hyps.HypsError, "has been revoked"):
            self.connect("gone")
        bob = self.connect("bob")
        for attempt in (lambda: bob.infer(STAR, "shapes"), lambda: bob.answers("shapes")):
            with self.assertRaisesRegex(hyps.HypsError, "bob may not use the model 'shapes'"):
                attempt()
        with self.assertRaisesRegex(hyps.HypsError, "may not publish on hyps/query"):
            bob.query("workers")
        self.assertEqual(self.connect("guest").query("workers")["workers"][0]["id"], "worker")

    def test_a_failed_tls_write_is_a_lost_connection(self):
        # A broker that rejects a certificate may close the connection before the first write.
        broken = mock.patch.object(ssl.SSLSocket, "send", side_effect=ssl.SSLEOFError("EOF"))
        run(BIN / "hyps", "certs", "init", "--folder", self.folder / "foreign")
        shutil.copytree(self.folder / "foreign/operator", self.folder / "operator",
                        dirs_exist_ok=True, ignore=shutil.ignore_patterns("ca.crt"))
        with broken, self.assertRaisesRegex(hyps.HypsError, "another cluster's authority"):
            self.connect("operator")
        guest = self.connect("guest")
        with broken, self.assertRaisesRegex(hyps.HypsError, "within 0.5 s"):
            guest.query("workers", timeout=0.5)
        self.assertEqual(guest.query("workers", timeout=30)["workers"][0]["id"], "worker")

    def test_the_default_context_of_python_3_13_accepts_the_broker(self):
        context = ssl.create_default_context(cafile=self.folder / "alice/ca.crt")
        context.verify_flags |= ssl.VERIFY_X509_STRICT | ssl.VERIFY_X509_PARTIAL_CHAIN
        context.load_cert_chain(self.certificate("alice"), self.folder / "alice/alice.key")
        name = socket.gethostname().partition(".")[0] + ".local"
        with socket.create_connection(("127.0.0.1", self.people)) as plain:
            with context.wrap_socket(plain, server_hostname=name) as link:
                self.assertEqual(link.version(), "TLSv1.3")
