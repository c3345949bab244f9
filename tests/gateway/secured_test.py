"""Logins and sessions of a secured cluster, and the features that must survive securing it."""
import errno
import http.client
import http.server
import json
import queue
import socket
import subprocess
import unittest

from everyday_test import Receiver
from installation import BIN, Installation, eventually, free_port, jpeg
from secured import SecuredInstallation
from servers import FrigateServer
from sources import serve, start_webcam
from zmq_test import FOUND, Frigate

RESUME = {"name": "w1"}


class Secured(unittest.TestCase):
    def setUp(self):
        self.site = self.enterContext(SecuredInstallation("--passwords", "tls"))

    def expect(self, status, text, reply):
        self.assertEqual(reply[0], status, reply)
        self.assertIn(text, json.dumps(reply[1]))

    def assert_ends(self, login, end):
        session = self.site.log_in(login)
        browser = self.site.browser(session)
        self.assertTrue(browser.is_connected)
        end(session)
        eventually(lambda: browser.synchronise() or not browser.is_connected)
        self.expect(403, "session has ended", self.site.act("undrain", session, RESUME))
        self.assertFalse(self.site.browser(session).is_connected)

    def test_a_session_ends_in_every_way_and_outlasts_restarts(self):
        site = self.site.start()
        alice = site.add_login("alice", "operator")
        self.assert_ends(alice, lambda session: self.expect(200, "", site.act("log-out", session)))
        self.assert_ends(alice, lambda _: site.hyps("login", "revoke", "alice"))
        self.assert_ends(alice, lambda _: [site.log_in(alice) for _ in range(8)])
        self.assertEqual(site.json("login", "list"),
                         [{"name": "alice", "role": "operator", "sessions": 8}])
        self.assert_ends(alice, lambda _: site.add_login("alice", "operator"))
        self.expect(403, "password is wrong", site.act("log-in", alice))
        bob = site.add_login("bob", "operator")
        session = site.log_in(bob)
        for name in "hub", "gateway":
            site.restart(name)
        eventually(lambda: site.act("undrain", session, RESUME)[0] == 200)
        self.assertRegex(site.log("gateway"), "dashboard.action.*undrain.*bob")
        self.assert_ends(bob, lambda _: site.hyps("login", "remove", "bob"))
        self.assertIn("no login is called", site.hyps("login", "remove", "bob", code=3))
        for file in filter(lambda path: path.is_file(), site.home.rglob("*")):
            for secret in bob["password"], session["session"]:
                self.assertNotIn(secret.encode(), file.read_bytes(), file)

    def test_a_session_expires(self):
        site = self.site.start(session_s=1)
        session = site.log_in(site.add_login("alice", "operator"))
        browser = site.browser(session)
        eventually(lambda: browser.synchronise() or not browser.is_connected)
        self.expect(403, "session has ended", site.act("check", session))

    def test_guessing_is_slowed_and_other_sites_cannot_guess(self):
        site = self.site
        site.start()
        guest = {"name": "guest", "password": site.password("guest", "--as", "guest")}
        self.assertTrue(site.browser(guest).is_connected)
        for password, code in ("short", 4), ("sésame ouvre-toi", 0):
            self.assertEqual(subprocess.run(
                [BIN / "hyps", "login", "add", "carol", "--password-stdin"], env=site.environment,
                input=password.encode() + b"\r\n", capture_output=True).returncode, code)
        alice = site.add_login("alice", "operator")
        session = site.log_in(alice)
        self.expect(403, "as an operator",
                    site.act("check", site.log_in({"name": "carol", "password": password})))
        self.expect(403, "as an operator", site.act("check", alice))
        reply, _ = site.fetch("/dashboard/log-in", b"", {"Hyps-Login": json.dumps(alice),
                                                         "Origin": "https://elsewhere.example"})
        self.assertEqual(reply.status, 403)
        self.assertIsNone(reply.getheader("Access-Control-Allow-Origin"))
        self.expect(403, "password is wrong", site.act("log-in", {"name": "", "password": ""}))
        eventually(lambda: site.act("log-in", alice | {"password": "guess"})[0] == 429)
        upgrade = {"Upgrade": "websocket", "Connection": "Upgrade"}
        eventually(lambda: site.fetch("/", None, upgrade)[0].status == 429)
        self.assertTrue(site.browser(session).is_connected)

    def test_the_status_names_a_gateway_as_a_camera_needs_it(self):
        site = self.site
        site.issue("pi2-gateway", "gateway")
        site.start()
        site.spawn("pi2", BIN / "hyps-gateway", "--set", "id=pi2", "--set", "http_port=0", "--set",
                   f"broker_port={site.port}",
                   "--set", "broker_certificate=certs/pi2-gateway/pi2-gateway.crt")
        eventually(lambda: {"name": "pi2-gateway", "id": "pi2", "online": True}
                   in site.json("get", "status")["gateways"])

    def test_plain_http_is_redirected(self):
        site = self.site.start()
        connection = http.client.HTTPConnection("127.0.0.1", site.http_port, timeout=60)
        self.addCleanup(connection.close)
        connection.request("GET", "/index.html?a=1")
        reply = connection.getresponse()
        self.assertEqual((reply.status, reply.getheader("Location")),
                         (307, f"https://127.0.0.1:{site.http_port}/index.html?a=1"))

    def test_a_user_learns_no_camera_and_a_guest_lists_them(self):
        site = self.site
        for role in "guest", "operator":
            self.assertIn("only a user", site.issue("bob", role, "--model", "det", code=4))
            self.assertIn("only a user",
                          site.access("add", "bob", "--as", role, "--model", "det", code=4))
        site.issue("bob", "user", "--model", "other")
        site.issue("guest", "guest")
        site.start()
        site.hyps("deploy", "det.onnx", "--name", "other")
        bob = site.client("bob")
        webcam = start_webcam(site).url.replace("//", "//admin:s3cret@")
        for name, url in ("bedroom", f"http://127.0.0.1:{free_port()}/"), ("cellar", webcam):
            site.hyps("camera", "add", name, url, "--model", "det", "--no-wait", "--fps", "3")
        eventually(lambda: b"a camera or a gateway" in bob.payloads("hyps/status")[-1])
        self.assertIn("camera bedroom", site.json("get", "status")["problem"])
        self.assertIn("secure: only over TLS", site.hyps("get", "status"))

        def listed():
            return json.loads(site.hyps("get", "cameras", "-ojson", **site.certificate("guest")))
        eventually(lambda: [(one["name"], one["state"], one["fps"]) for one in listed()]
                   == [("bedroom", "failed", 3), ("cellar", "online", 3)])
        self.assertNotIn("s3cret", str(listed()))
        for message in bob.messages:
            self.assertNotRegex(message.topic + str(message.payload), "bedroom|cellar")

    def test_frigate_a_webhook_and_an_accelerator(self):
        site, port = self.site, free_port()
        site.start(zmq_port=port, zmq_allow="127.0.0.1", zmq_timeout_ms=10000)
        self.assertEqual(Frigate(site, port).detect(), FOUND)
        receiver = serve(site, http.server.ThreadingHTTPServer(("127.0.0.1", 0), Receiver))
        receiver.status, receiver.posts = 200, queue.Queue()
        site.hyps("camera", "add", "door", start_webcam(site).url + "/stream", "--only", "person",
                  "--webhook", f"http://127.0.0.1:{receiver.server_port}/",
                  "--webhook-picture", "full")
        self.assertEqual(receiver.posts.get(timeout=90)[1]["Message"], "Person entered")
        (site.home / "in.jpg").write_bytes(jpeg())
        site.hyps("accelerator", "add", "coral", FrigateServer(site).url, "--known", "in.jpg")
        eventually(lambda: site.json("infer", "in.jpg")[0].get("accelerators") == ["coral"])

    def make_authority_earlier(self, **changes):
        """Removes what releases after 0.5.0 added, and then changes the named identities."""
        site = self.site
        file = site.certs / "identities.json"
        stored = json.loads(file.read_text())
        stored["identities"]["hub"]["connections"].remove("inputs")
        (site.certs / "hub/hub-inputs.crt").unlink()
        for name, identity in stored["identities"].items():
            identity.pop("aliases", None)
            identity.update(changes.get(name, {}))
        file.write_text(json.dumps(stored))
        site.issue("w1", "worker")  # This writes the policy again.

    def test_the_names_of_further_certificates_are_free_and_give_no_rights(self):
        site, names = self.site, ["gateway-operator", "gateway-guest", "hub-inputs"]
        for name in names:
            site.issue(name, "user")
        site.issue("guest", "guest")
        site.start()
        (site.home / "in.jpg").write_bytes(jpeg())
        for name in names:
            site.hyps("infer", "--model", "det", "in.jpg", **site.certificate(name))
            self.assertIn("may not", site.hyps("drain", "w1", code=4, **site.certificate(name)))
        clients, topic = [site.client(name) for name in ["guest", *names]], "hyps/c/hyps-guest/a"
        site.client("hub").publish(topic, b"picture")
        self.assertEqual([one.payloads(topic) for one in clients], [[b"picture"], [], [], []])
        session = site.log_in(site.add_login("alice", "operator"))
        self.expect(200, "", site.act("undrain", session, RESUME))

    def test_they_are_also_free_beside_the_login_certificates_of_0_5_0(self):
        self.make_authority_earlier()
        self.site.issue("gateway", "gateway")  # Its certificates get the names that 0.5.0 gave.
        self.assertIn('"gateway-operator":', (self.site.certs / "hyps-access/policy").read_text())
        self.test_the_names_of_further_certificates_are_free_and_give_no_rights()

    def test_ciphers_suit_a_pi_4_and_a_new_certificate_is_served(self):
        site = self.site.start()

        def connect(port, name):
            return self.enterContext(site.context_of("operator").wrap_socket(
                socket.create_connection(("127.0.0.1", port)), server_hostname=name))
        for port in site.port, site.users_port:
            self.assertIn("CHACHA20", connect(port, "localhost").cipher()[0])
        self.assertRaises(OSError, connect, site.http_port, "new.test")
        site.issue("broker", "broker", "--host", "new.test")
        self.assertRegex(str(connect(site.http_port, "new.test").getpeercert()["issuer"]),
                         "hyps [0-9a-f]{8}")

    def test_logins_with_a_wrong_clock_a_failing_disk_and_a_restore(self):
        site = self.site.start("", {"data_folder": "store"})
        alice, bob = (site.add_login(name, "operator") for name in ("alice", "bob"))
        session = site.log_in(alice)
        backup = site.json("backup", "before")["folder"]
        library, = BIN.parent.glob("*/libhyps_faults.so")
        for name in "gateway", "hub":
            (site.home / name).mkdir()
            site.kill(name)
            site.spawn(name, "env", f"LD_PRELOAD={library}", f"HYPS_FAULTS={name}",
                       *site.processes[name].args)
        (site.home / "gateway/clock").write_text(str(30 * 86400))
        eventually(lambda: site.act("log-in", bob)[0] == 200)
        self.expect(200, "", site.act("check", session))

        (site.home / "hub/fsync").write_text(str(errno.ENOSPC))
        site.hyps("key", "add", "unstored", code=7)
        later = site.log_in(alice)
        self.expect(200, "", site.act("log-out", session))
        self.assertIn("in effect", site.hyps("login", "remove", "bob", code=7))
        self.expect(200, "", site.act("check", later))
        self.expect(403, "session has ended", site.act("check", session))
        self.assertEqual([one["name"] for one in site.json("login", "list")], ["alice"])

        self.assertNotIn("backup", site.hyps("get", "status"))
        site.kill("hub")
        site.service("hub", metrics_port=0, data_folder=backup)
        eventually(lambda: "login alice, login bob" in site.hyps("get", "status"))

    def test_an_earlier_authority_gets_logins_by_an_upgrade(self):
        site = self.site
        site.issue("neighbour", "guest")
        # In 0.4.0, a gateway had no certificates for logins, and a guest could be given a model.
        self.make_authority_earlier(gateway={"connections": []}, neighbour={"models": ["det"]})
        for file in site.certs.glob("gateway/gateway-*"):
            file.unlink()
        site.start()
        alice = site.add_login("alice", "operator")
        self.expect(502, "hyps certs upgrade", site.act("log-in", alice))
        upgrade = [BIN / "hyps", "certs", "upgrade", "--folder", site.certs]
        self.assertIn(b"revoke neighbour", subprocess.run(upgrade, capture_output=True).stderr)
        self.assertIn("up to date", site.hyps(*upgrade[1:]))
        site.restart("broker")
        session = site.log_in(alice)
        self.expect(200, "may hold partitions", site.act("undrain", session, RESUME))
        self.assertTrue(site.browser(session).payloads("hyps/hub/control"))


class Open(unittest.TestCase):
    def test_the_status_says_so(self):
        site = self.enterContext(Installation()).start()
        self.assertEqual(site.json("get", "status")["access"], "open")
        self.assertRegex(site.hyps("get", "status"), "anyone who can reach.*\n.*to close it")
        self.assertIn("need a closed cluster", site.hyps("login", "add", "alice", code=4))
