"""Who can read the services' folders, who gets a camera's password, and what masks hide."""
import base64
import contextlib
import hashlib
import io
import json
import os
import socketserver
import ssl
import subprocess
import unittest
import warnings

import yaml
from installation import Installation, eventually, jpeg
from notifications_test import Service, start_service
from PIL import Image
from sources import FaultyRtsp, Webcam, make_frames, serve, start_webcam


class Folders(unittest.TestCase):
    def open_files(self, site):
        """The services' files that another user could read."""
        def is_open(path):
            return path == site.home or (path.stat().st_mode & 0o077 and is_open(path.parent))
        return [str(path.relative_to(site.home)) for path in site.home.glob("*/**/*")
                if "profiles" not in path.parts and is_open(path.parent) and path.is_file()]

    def test_new_and_earlier_folders_are_closed_whatever_the_umask(self):
        self.addCleanup(os.umask, os.umask(0))
        site = self.enterContext(Installation()).start(hub={"backup_folder": "usb"})
        site.hyps("backup", "monday")
        self.assertEqual(self.open_files(site), [])
        self.assertEqual((site.home / "usb/monday").stat().st_mode & 0o777, 0o700)
        (site.home / "in.jpg").write_bytes(jpeg())
        site.hyps("infer", "in.jpg", "--save", "mine.csv", "--draw", "mine")
        self.assertEqual((site.home / "mine.csv").stat().st_mode & 0o777, 0o666)
        self.assertEqual(self.open_files(site), ["mine/in.jpg"])

        services = "hub", "w1", "w2", "manager"
        for name in services:
            site.kill(name)
        subprocess.run("rm -r mine; cp -r usb/monday hyps-data.damaged; "
                       "cp -r usb/monday hyps-data.old-1; chmod -R a+rX .",
                       shell=True, cwd=site.home, check=True)
        self.assertIn("hyps-data/CURRENT", self.open_files(site))
        for name in services:
            site.restart(name)
        site.hyps("infer", "in.jpg")
        eventually(lambda: not self.open_files(site))


class Tls:
    """A handler with this shows the server's present certificate, and notes who got a request."""

    def setup(self):
        self.identity = self.server.identity
        self.request = self.identity.context.wrap_socket(self.request, server_side=True)
        super().setup()
        if self.rfile.peek(1):
            self.server.asked.add(self.identity)

    def finish(self):
        with contextlib.closing(self.request):
            super().finish()


class TlsWebcam(Tls, Webcam):
    def do_GET(self):
        if self.path.startswith("/to/"):
            self.send_response(302)
            self.send_header("Location", self.path.removeprefix("/to/"))
        elif not self.headers["Authorization"]:
            self.send_response(401)
            self.send_header("WWW-Authenticate", 'Basic realm="camera"')
        else:
            return super().do_GET()
        self.end_headers()


class TlsRtsp(Tls, FaultyRtsp):
    pass


class TlsService(Tls, Service):
    pass


class Identity:
    def __init__(self, home, name, *options, key="ec -pkeyopt ec_paramgen_curve:P-256"):
        subprocess.run(["openssl", "req", "-x509", "-newkey", *key.split(), "-nodes", "-subj",
                        f"/CN={name}", "-keyout", f"{name}.key", "-out", f"{name}.crt", *options],
                       cwd=home, check=True, capture_output=True)
        self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.context.set_ciphers("DEFAULT:@SECLEVEL=0")
        self.context.load_cert_chain(home / f"{name}.crt", home / f"{name}.key")
        self.fingerprint = hashlib.sha256(
            ssl.PEM_cert_to_DER_cert((home / f"{name}.crt").read_text())).hexdigest()


class Certificates(unittest.TestCase):
    """The tests share one cluster, whose system trusts only the authority `ca`."""

    @classmethod
    def setUpClass(cls):
        site = cls.site = cls.enterClassContext(Installation())
        _, cls.own, cls.other = (Identity(site.home, name) for name in ("ca", "own", "other"))
        site.environment |= {"SSL_CERT_FILE": str(site.home / "ca.crt"), "no_proxy": "*"}
        site.start()

    def issue(self, name, host):
        return Identity(self.site.home, name, "-CA", "ca.crt", "-CAkey", "ca.key", "-addext",
                        f"subjectAltName={host}")

    def start(self, handler, identity, scheme="https"):
        server = socketserver.ThreadingTCPServer(("127.0.0.1", 0), handler)
        vars(server).update(identity=identity, asked=set(), handle_error=lambda *_: None,
                            url=f"{scheme}://me:pw@127.0.0.1:{server.server_address[1]}",
                            image=jpeg(), codec="H264", ticks=9000, only_udp=False, sessions=0,
                            challenge="")
        return serve(self.site, server)

    def camera(self, verb, *words, code=0):
        return self.site.hyps("camera", verb, "door", *words, code=code)

    def add(self, url, *words, code=0):
        self.doCleanups()
        self.addCleanup(self.camera, "remove")
        return self.camera("add", url, *words, code=code)

    def assert_pinned(self, pin):
        [camera] = yaml.safe_load(self.site.hyps("export"))["cameras"].values()
        self.assertEqual(camera["certificate"], pin)

    def test_another_server_gets_no_request_until_the_user_accepts_it(self):
        site = self.site
        command = f"`hyps camera set door --certificate {self.other.fingerprint}`"
        for handler, scheme, path in ((TlsWebcam, "https", "/now.jpg"), (TlsRtsp, "rtsps", "/"),
                                      (TlsWebcam, "https", "/stream")):
            server = self.start(handler, self.own, scheme)
            server.frames = make_frames(10)
            self.add(server.url + path)
            self.assert_pinned(self.own.fingerprint)
            server.identity = self.other
            if path != "/now.jpg":  # A stream keeps its connection.
                self.camera("set", "--fps", "4", code=1)
            eventually(lambda: command in site.json("get", "status")["problem"])
            self.assertIn(command, site.hyps("camera", "list"))
            self.assertEqual(server.asked, {self.own})
            self.camera("set", "--certificate", self.other.fingerprint)
            self.assertEqual(server.asked, {self.own, self.other})

    def test_a_pin_lasts_as_long_as_its_server(self):
        site, server = self.site, self.start(TlsWebcam, self.own)
        self.add(server.url + "/stream")
        server.identity = self.other
        self.assertIn("has changed", self.camera("set", "--address", server.url + "/a", code=1))
        self.assertIn("has changed", self.camera("add", server.url + "/stream", code=1))
        exported = site.hyps("export")
        for text in exported, exported.replace(f"certificate: {self.own.fingerprint}", ""):
            (site.home / "home.yaml").write_text(text)
            self.assertIn("Nothing is changed", site.hyps("apply", "home.yaml"))
        self.assertEqual(server.asked, {self.own})
        self.assertIn("not a SHA-256", self.camera("set", "--certificate", "12:34", code=4))
        self.camera("set", "--certificate", "any")
        self.camera("set", "--certificate", "auto")
        self.assert_pinned(self.other.fingerprint)
        self.camera("set", "--address", self.start(TlsWebcam, self.own).url + "/stream")
        self.assert_pinned(self.own.fingerprint)

    def test_a_trusted_certificate_may_be_renewed_but_must_name_the_host(self):
        for host, name in ("127.0.0.1", "IP:127.0.0.1"), ("localhost", "DNS:localhost"):
            server = self.start(TlsWebcam, self.issue("first", name))
            self.add(server.url.replace("127.0.0.1", host) + "/stream")
            self.assert_pinned("trusted")
            server.identity = self.issue("renewed", name)
            self.camera("set", "--fps", "4")
            server.identity = self.issue("foreign", "DNS:elsewhere.example")
            self.assertIn("is not trusted", self.camera("set", "--fps", "3", code=1))
            self.assertEqual(len(server.asked), 2)

    def test_an_old_camera_keeps_working(self):
        old = Identity(self.site.home, "old", "-sha1", key="rsa:1024")
        with warnings.catch_warnings(action="ignore"):
            old.context.minimum_version = old.context.maximum_version = ssl.TLSVersion.TLSv1
        self.add(self.start(TlsWebcam, old).url + "/stream")
        self.assert_pinned(old.fingerprint)

    def test_redirects_and_other_failures(self):
        server, stranger = self.start(TlsWebcam, self.own), self.start(TlsWebcam, self.other)
        plain = start_webcam(self.site).url
        self.add(server.url + "/to//stream")
        self.assertIn("redirects to a server",
                      self.add(f"{server.url}/to/{stranger.url}/stream", code=1))
        self.assertEqual(stranger.asked, set())
        self.assertIn("plain HTTP", self.add(f"{server.url}/to/{plain}/stream", code=1))
        self.assertIn("with TLS", self.add(plain.replace("http", "https"), code=1))

    def test_a_webhook_needs_a_trusted_certificate(self):
        server = self.start(TlsService, self.own)
        server.posts = start_service(self.site).posts
        self.add("mqtt", "--webhook", server.url + "/door")
        for server.identity in self.own, self.issue("foreign", "DNS:elsewhere.example"):
            self.assertIn("not trusted", self.camera("test", code=5))
        self.assertEqual(server.asked, set())
        server.identity = self.issue("service", "IP:127.0.0.1")
        self.camera("test")


class Pictures(unittest.TestCase):
    def setUp(self):
        self.site = self.enterContext(Installation()).start(hub={
            "store_event_pictures": "true", "show_pictures": "true", "home_assistant": "ha"})
        self.server = start_service(self.site)
        self.hook = f"http://127.0.0.1:{self.server.server_port}/"
        self.messages = self.site.subscribe("#")

    def send(self, name, *options):
        """Adds a camera that publishes one image, and returns the body of its message."""
        self.site.hyps("camera", "add", name, "mqtt", "--only", "person", "--webhook", self.hook,
                       *options)
        self.messages.client.publish(f"hyps/det/input/{name}", jpeg(size=(800, 800)), 1)
        return self.server.posts.get(timeout=60)[2]

    def assert_blanked(self, data):
        picture = Image.open(io.BytesIO(data)).convert("L")
        self.assertEqual([picture.getpixel((picture.width * x, picture.height * y)) > 128
                          for x, y in ((0.9, 0.1), (0.6, 0.4), (0.1, 0.95))], [False, True, True])

    def test_a_webhook_gets_a_picture_only_on_request(self):
        site = self.site
        self.assertEqual(self.send("door"), b"Person entered")
        site.hyps("camera", "set", "door", "--webhook-picture", "full")
        exported = site.hyps("export")
        (site.home / "0.7.0.yaml").write_text(exported.replace("webhook_picture: full", ""))
        self.assertIn("Nothing is changed", site.hyps("apply", "0.7.0.yaml"))
        site.hyps("camera", "set", "door", "--webhook", "none")
        site.hyps("camera", "set", "door", "--webhook", self.hook)
        self.assertIn("webhook_picture: none", site.hyps("export"))

    def test_masks_blank_the_pictures(self):
        masks = ("--mask", "neighbour=0.5,0,1,0,1,0.5", "--mask", "street=0,0.9,1,0.9,1,1,0,1",
                 "--applies-to", "street=sofa")
        for size in "full", "small":
            self.assert_blanked(self.send(size, "--webhook-picture", size, *masks))
        event = eventually(lambda: self.site.json("get", "events")["events"])[0]
        reply = subprocess.check_output([
            "mosquitto_rr", "-p", str(self.site.port), "-t", "hyps/query", "-e", "reply", "-m",
            json.dumps({"what": "event_picture", "name": event["id"]})])
        self.assert_blanked(base64.b64decode(json.loads(reply)["jpeg"]))

        def pictures():
            return [data for topic, data in list(self.messages.latest.items())
                    if topic.endswith("picture")]
        # Each camera has two, and the hub's device for its source has one, which stays empty.
        eventually(lambda: len(pictures()) == 6)
        self.assertEqual(pictures().count(b""), 2)
        for data in filter(None, pictures()):
            self.assert_blanked(data)
