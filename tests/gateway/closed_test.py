"""What browsers, programs and strangers get over HTTP, in a closed cluster and in an open one."""
import base64
import contextlib
import http.client
import json
import socket
import unittest
from concurrent.futures import ThreadPoolExecutor

from installation import BIN, Installation, eventually, free_port, jpeg
from secured import ClosedInstallation

INFER = "/v1/models/det/infer"
ROUTES = [(INFER, jpeg()), ("/v1/vision/detection", b""), ("/v1/vision/custom/list", None),
          ("/v1/status/updateavailable", None), ("/v2", None), ("/v2/models/det", None)]
HEALTH = ["/v2/health/live", "/v2/health/ready", "/v1/status/ping", "/v1/server/status/ping"]
FOREIGN = {"Origin": "http://elsewhere.example"}
REBOUND = {"Host": "rebound.example", "Accept-Language": "en"}


def request(port, path, body=None, headers=None, source="127.0.0.1", host="127.0.0.1"):
    """Returns the status and the text of the reply."""
    with contextlib.closing(http.client.HTTPConnection(host, port, 60, (source, 0))) as connection:
        connection.request("GET" if body is None else "POST", path, body, headers or {})
        reply = connection.getresponse()
        return reply.status, reply.read().decode()


def bearer(key):
    return {"Authorization": "Bearer " + key}


def restart(site, name, *settings, prefix=()):
    site.kill(name)
    site.spawn(name, *prefix, *site.processes[name].args,
               *(word for setting in settings for word in ("--set", setting)))


def serve_metrics(site, *settings):
    port = free_port()
    restart(site, "hub", f"metrics_port={port}", *settings)
    eventually(lambda: request(port, "/readyz")[0] == 200)
    return port


class Closed(unittest.TestCase):
    def setUp(self):
        self.site = self.enterContext(ClosedInstallation())

    def new_link(self):
        return json.loads(self.site.access("-o", "json"))["link"].split("=")[1]

    def claim(self, link, port=None, source="127.0.0.1"):
        status, text = request(port or self.site.http_port, "/dashboard/log-in", b"",
                               {"Hyps-Login": json.dumps({"link": link})}, source)
        return status, json.loads(text)

    def works(self, token):
        return self.site.act("check", {"session": token})[0] == 200

    def test_a_link_works_once_on_any_gateway_and_outlasts_restarts(self):
        site, other = self.site, free_port()
        site.issue("second", "gateway")
        site.start()
        site.service("gateway", "second", http_port=other, users_port=site.users_port)
        link = self.new_link()
        self.assertFalse(self.works(link))
        for name in "hub", "gateway":
            site.restart(name)
        ports = [site.http_port, other]
        eventually(lambda: all(request(port, HEALTH[1])[0] == 200 for port in ports))
        with ThreadPoolExecutor(4) as pool:
            replies = list(pool.map(lambda port: self.claim(link, port), ports * 2))
        tokens = [reply["session"] for status, reply in replies if status == 200]
        eventually(lambda: sum(map(self.works, tokens)) == 1)
        token, = filter(self.works, tokens)
        self.assertTrue(site.browser({"session": token}).is_connected)
        self.assertEqual(site.act("undrain", {"session": token}, {"name": "w1"})[0], 200)
        for wrong in link, link + ".", link + ".guess":
            self.assertFalse(self.works(wrong))
        for spent in link, token, "":
            status, reply = self.claim(spent)
            self.assertEqual((status, "used already" in reply["error"]), (403, True))
        self.assertEqual(site.act("log-in", {"name": "link:operator", "password": ""})[0], 403)
        for file in filter(lambda path: path.is_file(), site.home.rglob("*")):
            self.assertNotIn(link.encode(), file.read_bytes(), file)
        self.assertEqual(site.act("log-out", {"session": token})[0], 200)
        self.assertEqual((self.works(token), self.claim(link)[0]), (False, 403))

    def test_links_are_bounded_end_no_session_and_can_be_revoked(self):
        site = self.site.start()
        tokens = [self.claim(self.new_link())[1]["session"] for _ in range(9)]
        links = [self.new_link() for _ in range(10)]
        self.assertEqual(site.json("login", "list"), [
            {"name": "link:operator", "role": "operator", "sessions": 9, "unused_links": 8}])
        self.assertTrue(all(map(self.works, tokens)))
        eventually(lambda: self.claim(links[-1])[0] == 200)
        self.assertEqual(self.claim(links[0])[0], 403)
        site.hyps("login", "revoke", "link:operator")
        self.assertEqual(self.claim(self.new_link())[0], 200)
        self.assertEqual((any(map(self.works, tokens)), self.claim(links[-2])[0]), (False, 403))

    def test_a_link_expires_after_a_day_but_its_session_does_not(self):
        site = self.site.start()
        token, link = self.claim(self.new_link())[1]["session"], self.new_link()
        library, = BIN.parent.glob("*/libhyps_faults.so")
        (site.home / "faults").mkdir()
        (site.home / "faults/clock").write_text(str(25 * 3600))
        restart(site, "hub", prefix=["env", f"LD_PRELOAD={library}", "HYPS_FAULTS=faults"])
        site.restart("gateway")
        eventually(lambda: self.works(token))
        self.assertEqual(self.claim(link)[0], 403)

    def test_the_api_needs_a_key_or_a_listed_address(self):
        site = self.site.start(http_allow="127.0.1.0/24", dashboard_origins="https://hyps.example")
        port, key = site.http_port, site.password("app")
        basic = {"Authorization": "Basic " + base64.b64encode(f"app:{key}".encode()).decode()}
        eventually(lambda: request(port, "/v2", None, basic)[0] == 200)
        for path, body in ROUTES:
            for headers in {}, bearer(key[:-1]), {"Authorization": "Basic ?"}:
                self.assertEqual(request(port, path, body, headers, "127.0.2.1")[0], 401, path)
            for headers in FOREIGN, FOREIGN | basic, REBOUND:
                self.assertEqual(request(port, path, body, headers, "127.0.1.9")[0], 403, path)
        for headers, source in [(basic | REBOUND, "127.0.2.1"), ({}, "127.0.1.9"),
                                ({"Host": "pi1.fritz.box"}, "127.0.1.9"),
                                ({"Host": "hyps.example", "Accept-Language": "en"}, "127.0.1.9")]:
            self.assertEqual(request(port, INFER, jpeg(), headers, source)[0], 200, headers)
        self.assertEqual([json.loads(request(port, path)[1]) for path in HEALTH],
                         [{"live": True}, {"ready": True}]
                         + [{"success": True, "message": "hyps"}] * 2)
        self.assertFalse(site.browser({}).is_connected)

    def test_strangers_do_not_keep_the_operator_out(self):
        site = self.site.start(max_connections=8, max_requests=1, client_timeout_ms=60000)
        alice, key = site.add_login("alice", "operator"), site.hyps("key", "add", "mine").strip()
        site.log_in(alice)
        guess = {"Hyps-Login": json.dumps(alice | {"password": "guess"})}
        sources = iter(f"127.0.3.{number}" for number in range(1, 255))
        eventually(lambda: request(site.http_port, "/dashboard/log-in", b"", guess,
                                   next(sources))[0] == 429)
        site.log_in(alice)
        idle = [self.enterContext(socket.create_connection(
            ("127.0.0.1", site.http_port), 60, ("127.0.4.1", 0))) for _ in range(40)]
        idle[0].sendall(b"POST /v1/vision/detection HTTP/1.1\r\nContent-Length: 9\r\n"
                        b"Expect: 100-continue\r\n\r\n")
        self.assertIn(b" 100 ", idle[0].recv(100))
        status, session = self.claim(self.new_link(), source="127.0.5.1")
        self.assertEqual(status, 200)
        self.assertTrue(site.browser(session).is_connected)
        self.assertEqual(site.call(INFER, jpeg(), bearer(key))[0], 200)

    def test_the_status_says_whom_the_broker_admits(self):
        site = self.site.start()
        eventually(lambda: "clients need a password" in site.hyps("get", "status"))
        self.assertEqual(site.json("get", "status")["access"], "closed")
        site.access("add", "anonymous")
        eventually(lambda: site.json("get", "status")["access"] == "anonymous")
        self.assertIn("anyone who can reach", site.hyps("get", "status"))
        self.assertEqual(site.call(INFER, jpeg())[0], 401)
        self.assertEqual(site.act("check", {})[0], 403)
        upgrade = {"Upgrade": "websocket", "Sec-WebSocket-Key": "x", "User-Agent": "Mozilla/5.0"}
        for port in site.http_port, site.websocket_port:
            self.assertEqual(request(port, "/", None, upgrade | FOREIGN)[0], 403)

    def test_metrics_need_a_key_for_all_models(self):
        site = self.site.start()
        key = site.hyps("key", "add", "prometheus").strip()
        restricted = site.hyps("key", "add", "frigate", "--model", "det").strip()
        port = serve_metrics(site, "metrics_key_file=metrics.key")
        for headers in {}, bearer(restricted), bearer("k" * 16):
            self.assertEqual(request(port, "/metrics", None, headers)[0], 401)
        self.assertEqual(request(port, "/healthz"), (200, "ok\n"))
        for text, status in ("", 401), ("short", 401), ("k" * 16, 200):
            (site.home / "metrics.key").write_text(text + "\n")
            self.assertEqual(request(port, "/metrics", None, bearer(text))[0], status)
        self.assertIn("hyps_managers", request(port, "/metrics", None, bearer(key) | REBOUND)[1])
        self.assertEqual(request(port, "/metrics", None, bearer(key) | FOREIGN)[0], 403)
        site.hyps("key", "remove", "prometheus")
        self.assertEqual(request(port, "/metrics", None, bearer(key))[0], 401)
        site.kill("broker")
        eventually(lambda: request(port, "/readyz") == (503, "not ready\n"))


class Open(unittest.TestCase):
    def setUp(self):
        self.site = self.enterContext(Installation())

    def test_other_sites_get_nothing_and_programs_everything(self):
        site = self.site.start(dashboard_origins="https://Hyps.example.org")
        metrics = serve_metrics(site)
        eventually(lambda: site.call(INFER, jpeg())[0] == 200)
        routes = ROUTES + [(path, None) for path in HEALTH] + [("/dashboard/check", b"")]
        for headers in FOREIGN, {"Origin": "null"}, REBOUND, {"Host": "127.0.0.1.example:80"}:
            for path, body in routes:
                status, text = request(site.http_port, path, body, headers)
                self.assertEqual((status, "dashboard_origins" in text), (403, True), path)
            for path in "/metrics", "/readyz":
                self.assertEqual(request(metrics, path, None, headers)[0], 403)
        for host in "gateway:32168", "LocalHost", "[::1]:80", "Hub.Local", "host.docker.internal":
            self.assertEqual(site.call(INFER, jpeg(), {"Host": host})[0], 200, host)
            self.assertEqual(request(metrics, "/metrics", None, {"Host": host})[0], 200, host)
        self.assertEqual(site.call(INFER, jpeg(), {"Host": "hyps.example.org:443"})[0], 200)

    def test_it_stays_on_127_0_0_1_unless_a_container_does_that(self):
        site, zmq = self.site, free_port()
        site.start(http_address="0.0.0.0", zmq_port=zmq)
        metrics = serve_metrics(site, "metrics_address=0.0.0.0")

        def reachable():
            probes = [self.enterContext(socket.socket()) for _ in range(3)]
            return [probe.connect_ex(("127.0.0.2", port)) == 0
                    for probe, port in zip(probes, (site.http_port, zmq, metrics))]
        self.assertEqual(reachable(), [False] * 3)
        eventually(lambda: "instead of 0.0.0.0" in site.json("get", "status")["problem"])
        for name in "hub", "gateway":
            restart(site, name, "loopback_only=true")
        eventually(lambda: reachable() == [True] * 3)
