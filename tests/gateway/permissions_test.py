"""Tries every role on every entry point of a secured cluster, and compares with permissions.md.

With HYPS_WRITE=1, it writes that file's table instead.
"""
import contextlib
import http.client
import json
import os
import re
import shlex
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from installation import BIN, ROOT, eventually, jpeg
from notifications_test import start_service
from secured import SecuredInstallation
from servers import FrigateServer
from sources import start_webcam

TABLE = Path(__file__).with_name("permissions.md")
ROLES = ["nobody", "guest", "user", "other-user", "operator", "home-assistant", "worker", "voter",
         "manager", "gateway", "hub"]
SESSIONS = ["guest-session", "operator-session"]

# They use only the files and processes of the machine on which they run.
LOCAL = ["up", "init", "join", "leave", "models", "inspect", "partition", "run", "verify", "bench",
         "search", "make-model", "completion", "manual", "help", "certs init", "certs issue",
         "certs revoke", "certs upgrade", "certs topics", "access add", "access revoke",
         "access list", "chaos heal", "chaos corrupt", "token create", "token list", "token revoke",
         "token serve", "token fetch"]
# Each command's arguments, and a command with which the operator prepares it. ME is the role.
COMMANDS = {
    **{f"get {what}": "" for what in ("workers", "models", "cameras", "events", "counts", "jobs",
                                      "partitions", "votes", "status", "incidents")},
    "get checkpoints": "JOB", "get checkpoints --save": "JOB --dir ME",
    "get output": "JOB --dir ME", "describe worker": "w1", "describe model": "det",
    "describe job": "JOB", "watch": "", "status": "",
    "logs": "JOB", "infer": "in.jpg --model det",
    "replay": "JOB", "cancel": "--model idle", "drain": "w1 --undo", "backup": "b-ME",
    "plan": "det.onnx --cluster", "profile": "--worker w1 --probes 30 --threads 1 --dir profiles",
    "deploy": "det.onnx --name m-ME", "remove": ("m-ME", "deploy det.onnx --name m-ME"),
    "rollback": ("v-ME", "deploy det.onnx --name v-ME --keep newest"), "alerts": "--webhook none",
    "camera add": "c-ME URL --model det --no-wait",
    "camera set": ("c-ME --fps 1 --no-wait", "camera add c-ME URL --model det --no-wait"),
    "camera test": ("c-ME", "camera set c-ME --webhook HOOK --no-wait"), "camera forget": "c-ME",
    "camera edit": "c-ME --line a=0,0,1,1", "camera list": "", "camera remove": "c-ME",
    "access exposed": "", "export": "", "apply": "empty.yaml",
    "key add": "k-ME", "key list": "", "key remove": ("r-ME", "key add r-ME"),
    "login add": "l-ME", "login list": "", "login revoke": ("l-ME", "login add l-ME"),
    "login remove": "l-ME",
    "accelerator add": "a-ME SERVER --model idle", "accelerator list": "",
    "accelerator remove": ("r-ME", "accelerator add r-ME SERVER --model idle"),
    **{f"chaos {fault}": "coral --no-jobs --watch 0 --seconds 0.05 --model idle"
       for fault in ("kill", "pause", "slow")},
}
# Without access, `profile` keeps its result here, and `chaos` looks for a local process instead.
REFUSAL = "may not|asks for a certificate|it was not uploaded|`hyps up` is not running"
FORM = (b'--b\r\nContent-Disposition: form-data; name="image"; filename="a.jpg"\r\n\r\n' + jpeg()
        + b"\r\n--b--\r\n")
TENSOR = json.dumps({"inputs": [{"name": "images", "datatype": "FP32", "shape": [1, 3, 64, 64],
                                 "data": [0] * 12288}]}).encode()
# By the text that selects the route in the gateway's source. A body makes it a POST.
ROUTES = {
    **{path: (path, None) for path in (
        "/", "/index.html", "/licenses.txt", "/mqtt.js", "/page.js", "/v1/health",
        "/v2/health/live", "/v2/health/ready", "/v1/status/ping", "/v1/server/status/ping")},
    "GET/v1/status/updateavailable": ("/v1/status/updateavailable", None), "GET/v2": ("/v2", None),
    "+/v1/vision/custom/list": ("/v1/vision/custom/list", None),
    "POST/v1/vision/detection": ("/v1/vision/detection", FORM),
    "POST/v1/vision/custom/+": ("/v1/vision/custom/det", FORM),
    "POST/v1/models/+/infer": ("/v1/models/det/infer", jpeg()),
    "+/v2/models/+/#": ("/v2/models/det/versions/1", None), "GET /": ("/v2/models/det", None),
    "GET /ready": ("/v2/models/det/ready", None), "GET /config": ("/v2/models/det/config", None),
    "POST /infer": ("/v2/models/det/infer", TENSOR),
}
ACTIONS = {
    "check": {}, "deploy": {},
    "add-camera": {"name": "new", "address": "http://127.0.0.1:1/", "model": "det"},
    "set-camera": {"name": "new", "fps": "1"},
    "edit-camera": {"name": "new", "line": ["a=0,0,1,1"]},
    "channels": {}, "forget-visits": {"name": "new", "visit": ""},
    "remove-camera": {"name": "new"}, "drain": {"name": "w2"}, "undrain": {"name": "w2"},
    "rollback": {"name": "twice"}, "log-in": {}, "log-out": {},
}


def found_in(pattern, *files):
    return {text for file in files for text in re.findall(pattern, (ROOT / file).read_text())}


def cases_in(variable, file):
    """The texts that the variable is compared with, and the keys of a table of handlers."""
    return found_in(variable + ' == "(.*?)"', file) | found_in(r'\{"([\w-]+)",\s+\[&\]', file)


class Permissions(unittest.TestCase):
    maxDiff = None

    def commands_below(self, *words):
        text = self.site.hyps(*words, "--help")
        verbs = re.findall(r"(?m)^  ([a-z][a-z-]+)  +[A-Z]", text)
        if re.search(r"(?m)^  WHAT ", text):
            choices = self.site.hyps("completion", "words", "--", *words, "").split()
            verbs = [] if words[0] in LOCAL else choices
            return [(*words, one) for one in verbs] or [words]
        return [found for verb in verbs for found in self.commands_below(*words, verb)] or [words]

    def start(self):
        site = self.site = self.enterContext(SecuredInstallation())
        for role in ROLES[1:]:
            site.issue(f"the-{role}", role.removeprefix("other-"),
                       *["--model", "idle"] * (role == "other-user"))
            for name in f"a-{role}", f"r-{role}":
                site.issue(name, "worker")
        for name in "r-nobody", "coral":
            site.issue(name, "worker")
        site.start("", {"show_pictures": "true"}, detector="det")
        site.hyps("deploy", "det.onnx", "--name", "idle")
        for role in ROLES:
            site.hyps("deploy", "det.onnx", "--name", f"v-{role}", "--no-test")
        (site.home / "in.jpg").write_bytes(jpeg())
        (site.home / "empty.yaml").write_text("models: {idle: {file: det.onnx}}\n")
        job = site.json("infer", "in.jpg", "--model", "det", "--keep-outputs")[0]["job"]
        self.words = {"JOB": job, "URL": start_webcam(site).url, "SERVER": FrigateServer(site).url}
        self.words["HOOK"] = f"http://127.0.0.1:{start_service(site).server_port}/"
        site.hyps("accelerator", "add", "coral", self.words["SERVER"], "--model", "idle",
                  "--known", "in.jpg")
        self.keys = {"user": site.hyps("key", "add", "all").strip(),
                     "other-user": site.hyps("key", "add", "one", "--model", "idle").strip()}
        self.logins = {role: site.add_login(role, role) for role in ("guest", "operator")}
        self.sessions = {role: site.log_in(login) for role, login in self.logins.items()}

    def filled(self, line, role):
        return [self.words.get(word, word.replace("ME", role)) for word in shlex.split(line)]

    def may_run(self, command, role):
        site, row = self.site, COMMANDS[command]
        arguments, preparation = row if isinstance(row, tuple) else (row, "")
        if preparation:
            site.hyps(*self.filled(preparation, role))
        words = [BIN / "hyps", *self.filled(f"{command} {arguments}", role)]
        certificate = site.certificate(f"the-{role}") if role != "nobody" else {
            "HYPS_BROKER_CERTIFICATE": ""}
        with subprocess.Popen(["timeout", "120", *words], env=site.environment | certificate,
                              cwd=site.home, text=True, stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
            output = ""
            for line in process.stdout:
                output += line
                if command == "watch" and re.search(r"\bw1\b", line):
                    process.terminate()
                    return True
        is_refused = bool(re.search(REFUSAL, output))
        if process.returncode != 0 and not is_refused:
            self.failures.append((command, role, output))
        return not is_refused

    def try_commands(self):
        self.assertCountEqual([" ".join(words) for words in self.commands_below()],
                              {*(one.split(" --")[0] for one in COMMANDS), *LOCAL})
        with ThreadPoolExecutor(len(ROLES)) as pool:
            for command in COMMANDS:
                each = map if command.startswith(("backup", "chaos", "profile")) else pool.map
                yield f"hyps {command}", list(each(self.may_run, [command] * len(ROLES), ROLES))

    def request(self, role, path, body, headers):
        # Each role has an address of its own, so that its wrong password slows down no other.
        with contextlib.closing(http.client.HTTPSConnection(
                "127.0.0.1", self.site.http_port, timeout=120,
                source_address=(f"127.0.0.{ROLES.index(role) + 2}", 0),
                context=self.site.context_of(f"the-{role}"))) as connection:
            connection.request("GET" if body is None else "POST", path, body, headers)
            reply = connection.getresponse()
            return reply.status, reply.read()

    def is_served(self, role, path, *rest):
        # The gateway is not ready while the hub takes more than a second to reply.
        retried = 503 if path == "/v2/health/ready" else None
        status, text = eventually(
            lambda: (reply := self.request(role, path, *rest))[0] != retried and reply)
        if (path, status) == ("/v1/health", 503):  # Other rows leave the cluster degraded.
            return True
        self.assertIn(status, (200, 401, 403), (path, role, text))
        return status == 200

    def secret_of(self, role):
        return self.keys.get(role) or self.sessions.get(role, {}).get("session", "")

    def try_routes(self):
        folder = "services/gateway/http/"
        files, = found_in(r"(?s)paths\{(.*?)\}", folder + "dashboard.cpp")
        self.assertEqual(
            found_in(r'(?:\bis\(|request\.path == |action [!=]= )"([^"]+)"', folder + "api.cpp",
                     folder + "routes.cpp") | set(re.findall(r'"(.*?)"', files)), set(ROUTES))
        for path, body in ROUTES.values():
            yield f"{'GET' if body is None else 'POST'} {path}", [
                self.is_served(role, path, body, {
                    "X-API-Key": self.secret_of(role),
                    "Content-Type": "multipart/form-data; boundary=b"}) for role in ROLES]

    def try_actions(self):
        self.assertEqual(cases_in("action", "services/gateway/http/actions.cpp"), set(ACTIONS))
        job = self.site.json("infer", "in.jpg", "--model", "det", "--keep-outputs")[0]["job"]
        ACTIONS["channels"]["name"] = f"{job}/output0"
        for keep in "all", "newest":
            self.site.hyps("deploy", "det.onnx", "--name", "twice", "--keep", keep)
        model = (self.site.home / "det.onnx").read_bytes()
        upload = json.dumps({"model": "new.onnx", "files": {"new.onnx": len(model)}})
        for action, fields in ACTIONS.items():
            body = model if action == "deploy" else json.dumps(fields).encode()
            cells = []
            for role in ROLES:
                login = self.logins.get(role, {"name": role, "password": self.secret_of(role)})
                headers = {"Hyps-Upload": upload,
                           "Hyps-Login": json.dumps(login | {"session": self.secret_of(role)})}
                cells.append(self.is_served(role, f"/dashboard/{action}", body, headers))
            yield f"dashboard: {action}", cells

    def may_ask(self, role, what):
        client = self.clients[role]
        name = "hyps-" + role.split("-")[0] if role in SESSIONS else f"the-{role}"
        topic = f"hyps/c/{name}/{what}-{role}/reply"
        query = json.dumps({"what": what, "name": ""})
        before = len(self.witness.payloads("hyps/query"))
        client.publish("hyps/query", query, topic)
        if len(self.witness.payloads("hyps/query")) == before:
            return False
        return not re.search(b"ask for workers|only operators",
                             eventually(lambda: client.payloads(topic))[0])

    def try_queries(self):
        commands = found_in(r'k\w+(?:Visits|Worker|Back) = "(\w+)"',
                            "common/cluster/protocol/client.hpp")
        for what in sorted(cases_in("what", "services/hub/api/queries.cpp") | commands):
            yield f"query {what}", [self.may_ask(role, what) for role in self.clients]

    def passes(self, writer, reader, pattern, name):
        topic = re.sub(r"[+#]|\(.*\)", "any", pattern).replace("NAME", name).replace("MODEL", "det")
        self.count += 1
        writer.publish(topic, str(self.count))
        return str(self.count).encode() in reader.payloads(topic)

    def try_topics(self):
        self.count = 0
        names = {role: "hyps-gateway-" + role.split("-")[0] if role in SESSIONS else f"the-{role}"
                 for role in self.clients}
        for pattern in [right["topic"] for right in self.site.json("certs", "topics")]:
            for other in ["", "ANOTHER"] if "NAME" in pattern else [""]:
                shown = pattern.replace("NAME", other or "NAME")
                tries = [(client, "manager" if other else names[role])
                         for role, client in self.clients.items()]
                yield f"write {shown}", [self.passes(client, self.witness, pattern, name)
                                         for client, name in tries]
                yield f"read {shown}", [self.passes(self.witness, client, pattern, name)
                                        for client, name in tries]

    def test_every_cell(self):
        self.start()
        site, self.failures = self.site, []
        rows = [*self.try_commands(), *self.try_routes()]
        self.assertEqual(self.failures, [])
        self.witness = site.client("hub")
        self.clients = {role: site.client(f"the-{role}") for role in ROLES} | {
            f"{role}-session": site.browser(session) for role, session in self.sessions.items()}
        rows += self.try_queries()
        topics = list(self.try_topics())
        for client in self.witness, *self.clients.values():
            client.close()
        rows += [*self.try_actions(), *topics]

        columns = [role.replace("-", " ") for role in ROLES + SESSIONS]
        preface = TABLE.read_text().partition("\n| |")[0]
        lines = [preface, f"| | {' | '.join(columns)} |", "|---" * (len(columns) + 1) + "|"]
        for name, cells in rows:
            texts = ["yes" if cell else "·" for cell in cells] + [""] * (len(columns) - len(cells))
            lines.append(f"| `{name}` | {' | '.join(texts)} |")
        lines.append("\nThese commands need only the rights of a user on their machine: "
                     + ", ".join(f"`{command}`" for command in LOCAL) + ".\n")
        if os.environ.get("HYPS_WRITE"):
            TABLE.write_text("\n".join(lines))
        self.assertEqual("\n".join(lines), TABLE.read_text())
