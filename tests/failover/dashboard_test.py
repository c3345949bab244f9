"""A link, its session and the metrics' keys on the three control nodes of a closed cluster."""
import contextlib
import http.client
import json
import unittest

from machines import Site, isolate, wait_until


def request(machine, port, path, headers, body=None):
    """Returns the status and the text of the reply. The status is 0 if there is none."""
    connection = http.client.HTTPConnection(machine.address, port, timeout=60)
    with contextlib.closing(connection), contextlib.suppress(OSError):
        connection.request("GET" if body is None else "POST", path, body, headers)
        reply = connection.getresponse()
        return reply.status, reply.read().decode()
    return 0, ""


def act(machine, action, login, **fields):
    return request(machine, 32168, f"/dashboard/{action}", {"Hyps-Login": json.dumps(login)},
                   json.dumps(fields))


class Dashboard(unittest.TestCase):
    def test_credentials_work_on_every_node_and_outlast_the_leader(self):
        site = self.enterContext(Site(("hub", "manager", "voter", "worker", "gateway")))
        site.close_to_strangers()
        for machine in site.machines:
            machine.settings["hub"]["metrics_address"] = machine.address
        leader, *followers = site.heal()
        first, second = (json.loads(site.hyps("access", "--folder", site.certs, "-ojson").stdout)
                         for _ in range(2))

        def claim(machine, access):
            return act(machine, "log-in", {"link": access["link"].partition("=")[2]})
        key = {"Authorization": "Bearer " + first["password"]}
        for machine in site.machines:
            wait_until(lambda: request(machine, 32168, "/v2", key)[0] == 200, "the gateway")
            wait_until(lambda: request(machine, 9184, "/metrics", key)[0] == 200, "the metrics")
            self.assertEqual(request(machine, 9184, "/metrics", {})[0], 401)
            self.assertEqual(request(machine, 9184, "/healthz", {}), (200, "ok\n"))
        self.assertEqual(request(followers[0], 9184, "/readyz", {}), (503, "not ready\n"))
        session = json.loads(claim(leader, first)[1])

        leader.unplug()
        for machine in followers:
            wait_until(lambda: act(machine, "undrain", session, name=machine.name)[0] == 200,
                       "an action through the new leader", 90)
            self.assertEqual(claim(machine, first)[0], 403)
        wait_until(lambda: claim(followers[0], second)[0] == 200, "the unused link")
        site.hyps("access", "revoke", "app", "--folder", site.certs)
        for machine in followers:
            wait_until(lambda: request(machine, 9184, "/metrics", key)[0] == 401, "the revocation")


if __name__ == "__main__":
    isolate()
    unittest.main()
