#!/usr/bin/python3
"""Does what README.md and docs/ tell people to do, page after page, in their order (README.md beside this file).

    tests/docs/run.py build/release/bin            all pages
    tests/docs/run.py build/release/bin camera     only docs/camera.md
"""

import contextlib
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, Iterator, NamedTuple

import models

sys.path.append(str(Path(__file__).resolve().parents[1] / "gateway"))
from ports import free_port  # noqa: E402

ROOT = Path(__file__).resolve().parent.parent.parent
BLOCK = re.compile(r"^( *)```(\w+)\n(.*?)^\1```$", re.DOTALL | re.MULTILINE)
SETTINGS = re.compile(r"`(/etc/hyps/[\w./]+\.(?:yaml|conf)|(?<=Save this as `)\w+\.yaml)`")
LINK = re.compile(r"\]\((?!https?:)([^)#]*)(?:#([^)]*))?\)")
PATH = re.compile(r"`((?:common|deploy|docker|docs|models|page|services|tests)/[\w./-]+)")
ON_PIS = re.compile(r"^## (On Raspberry Pis|Containers on Pis)\n.*?(?=^## )", re.DOTALL | re.MULTILINE)  # tests/cluster runs these sections.
BESIDE_THE_CODE = ["deploy/clusters.md", "services/README.md", "services/worker/accelerators/usage.md", "tests/bench/results/README.md"]
PATIENCE_S = 240
AT_A_TIME = 4  # pages wait more than they compute


class Block(NamedTuple):
    line: int
    kind: str
    text: str
    settings: str  # the file that the sentence before it names


def blocks_of(page: Path) -> Iterator[Block]:
    text = ON_PIS.sub(lambda found: "\n" * found[0].count("\n"), page.read_text())
    end = 0
    for found in BLOCK.finditer(text):
        named = SETTINGS.findall(text[end:found.start()])
        end = found.end()
        body = re.sub(f"^{found[1]}", "", found[3], flags=re.MULTILINE)
        yield Block(text.count("\n", 0, found.start()) + 2, found[2], body, named[-1] if named else "")


def pages() -> list[Path]:
    """In the order of the index, which must list every page."""
    index = ROOT / "docs/README.md"
    listed = [index.with_name(name) for name in dict.fromkeys(re.findall(r"\]\(([\w-]+\.md)", index.read_text()))]
    missing = set((ROOT / "docs").glob("*.md")) - {index, *listed}
    assert not missing, f"docs/README.md does not lead to {missing}"
    return [ROOT / "README.md", index, *listed, *(ROOT / page for page in BESIDE_THE_CODE)]


# Links.

def anchor(heading: str) -> str:
    return re.sub(r"[^\w\- ]", "", re.sub(r"\[(.*?)\]\(.*?\)", r"\1", heading).lower()).replace(" ", "-")


def check_links(page: Path) -> None:
    text = re.sub(r"```.*?```", "", page.read_text(), flags=re.DOTALL)
    for target, heading in LINK.findall(text):
        file = (page.parent / target).resolve() if target else page
        assert file.exists(), f"{page.name} leads to {target}, which is not there"
        if heading:
            headings = [anchor(line) for line in re.findall(r"^#+ (.*)$", file.read_text(), re.MULTILINE)]
            assert heading in headings, f"{page.name} leads to {target}#{heading}; there are {headings}"
    for path in PATH.findall(text):
        assert (ROOT / path).exists() or path == "deploy/.env", f"{page.name} names {path}, which is not there"


# Commands.


class Sandbox:
    """A folder that has what a reader's machine has; stand_ins.sh has the commands that need others."""

    def __init__(self, folder: Path, programs: Path) -> None:
        self.folder = folder
        self.checkout = folder / "checkout"
        self.broker, self.page, self.home_broker = free_port(), free_port(), free_port()
        self.http = str(free_port())
        self.levels = {port: str(free_port()) for port in ("1901", "1902", "1903")}  # deploy/clusters.md
        for name in ("home", "tmp", "etc/hyps/mosquitto.d", "var/lib/hyps", "out"):
            (folder / name).mkdir(parents=True)
        for preset in ("dev", "release"):
            (self.checkout / "build" / preset).mkdir(parents=True)
            (self.checkout / "build" / preset / "bin").symlink_to(programs)
        for entry in ("CMakePresets.json", "common", "docker", "docs", "models", "page", "services"):
            (self.checkout / entry).symlink_to(ROOT / entry)
        shutil.copytree(ROOT / "deploy", self.checkout / "deploy")
        for script in ("deploy/package.sh", "tests/run.sh", "bin/cmake"):
            (self.checkout / script).parent.mkdir(exist_ok=True)
            shutil.copy(ROOT / "tests/docs/stand_in.sh", self.checkout / script)
        (self.checkout / "bin/python3").symlink_to("/usr/bin/python3")  # Debian's, which has what it needs
        models.write(self.checkout)
        settings = (ROOT / "deploy/mosquitto.conf").read_text()
        settings = settings.replace("listener 1883", f"listener {self.broker} 127.0.0.1") \
            .replace("listener 8080", f"listener {self.page} 127.0.0.1").replace("/usr/local/share/hyps/page", f"{ROOT}/page/www")
        (folder / "etc/hyps/mosquitto.conf").write_text(settings + ("user root\n" if os.getuid() == 0 else ""))
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith("HYPS_")} | {
            "HOME": str(folder / "home"), "TMPDIR": str(folder / "tmp"), "SANDBOX": str(folder), "ROOT": str(ROOT), "BROKER": str(self.broker),
            "HYPS_SESSIONS_FOLDER": str(folder / "var/lib/hyps/broker"),
            "HTTP": self.http, "HOME_BROKER": str(self.home_broker), "PATH": f"{self.checkout}/bin:{programs}:{os.environ['PATH']}:/usr/sbin"}

    def here(self, text: str) -> str:
        """What a page says, with this machine's ports, folders and addresses, and less patience."""
        local = {"/etc/hyps": f"{self.folder}/etc/hyps", "/var/lib/hyps": f"{self.folder}/var/lib/hyps",
                 "/usr/local/share/hyps": str(self.checkout), "/usr/share/hyps": str(self.checkout),
                 "192.168.1.5:1883": f"127.0.0.1:{self.home_broker}", "mqtts://192.168.1.10:8883": f"127.0.0.1:{self.broker}",
                 "192.168.1.10": "127.0.0.1", "hub.local": "127.0.0.1", "-p 1884": f"-p {self.broker}", " --port 1884": "",
                 "parent_port: 1884": f"parent_port: {self.levels['1901']}", **self.levels,
                 "32168": self.http, "--seconds 20": "--seconds 2", "--for 30": "--for 5", "--probes 100": "--probes 30"}
        # One pass is needed, because a local port such as 19012 contains a port of the manual.
        return re.sub("|".join(map(re.escape, local)), lambda found: local[found[0]], text)

    def script(self, page: Path) -> str:
        """What each block says goes to a file that is named after its line."""
        script = f"source {ROOT}/tests/docs/stand_ins.sh\nbegin {page.stem}\n"
        for block in blocks_of(page):
            text = self.here(block.text)
            if block.kind == "sh":
                action = text
            elif block.kind == "python":
                action = f"/usr/bin/python3 - <<'END OF PYTHON'\n{text}END OF PYTHON\n"
            elif block.settings:
                action = f"cat >>{self.here(block.settings)} <<'END OF FILE'\n{text}END OF FILE\n"
            else:
                continue
            script += f"at {page.relative_to(ROOT)}:{block.line} {self.folder}/out/{block.line}\n{action}"
        return script + (ask_all(self.folder / "out") if page.stem == "API" else "")


def run(page: Path, sandbox: Sandbox) -> None:
    script = sandbox.folder / "script"
    script.write_text(sandbox.script(page))
    shell = subprocess.Popen(["bash", script], cwd=sandbox.checkout, env=sandbox.environment, stdin=subprocess.DEVNULL, start_new_session=True)
    try:
        code = shell.wait(PATIENCE_S)
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(shell.pid, signal.SIGKILL)  # what it has left in the background
    if code != 0:
        raise RuntimeError(f"{page.name} failed with exit code {code}")


def shape_of(line: str) -> str:
    """What stays the same from run to run. A partition's state follows the next heartbeat, and what a crash interrupts varies."""
    line = re.sub(r"( crashed|ms  (started|stored|recovered))\b.*|^ {16}\w.*", r"\1", line)
    line = re.sub(r" (assigned|loaded) +(?=\d)", " STATE ", line)
    return " ".join(re.sub(r"\b([0-9a-f]{8}){1,2}\b|[\d.,:-]*\d", "#", line).split())


def check_output(page: Path, out: Path) -> None:
    """A block of text shows what the commands before it say."""
    said = ""
    for block in blocks_of(page):
        if block.kind in ("sh", "python"):
            said = (out / str(block.line)).read_text()
            assert '"state":"refused"' not in said, f"{page.name}:{block.line} was refused:\n{said}"
        elif block.kind == "text" and said:
            shapes = [shape_of(line) for line in said.splitlines()]
            for line in block.text.splitlines():
                pattern = ".*".join(re.escape(part.strip()) for part in shape_of(line).split("…"))
                assert not pattern or any(re.fullmatch(pattern, shape) for shape in shapes), f"{page.name}:{block.line} shows '{line}', but it said:\n{said}"


# What the reference says of JSON and YAML.

QUESTIONS = {"workers": "", "models": "", "jobs": "", "partitions": "", "votes": "", "hour": "", "status": "", "worker": "w1", "model": "shapes", "job": "JOB",
             "checkpoints": "JOB", "overview": ""}


def ask_all(out: Path) -> str:
    """Commands for the end of a page's script."""
    return "".join(f"at question:{what} {out}/{what}.json\nmosquitto_rr -V 5 -t hyps/query -e hyps/c/docs/reply "
                   f"-m '{json.dumps({'what': what, 'name': name})}'\n" for what, name in QUESTIONS.items())


def keys_in(value: Any) -> set[str]:
    if isinstance(value, dict):
        return set(value).union(*(keys_in(entry) for key, entry in value.items() if key != "plan_json"))  # common/plan/partition has those
    return set().union(*map(keys_in, value)) if isinstance(value, list) else set()


def check_json(out: Path) -> None:
    """Every key that the hub tells is in the reference, and every key there is in the hub."""
    text = (ROOT / "docs/API.md").read_text()
    told = set().union(*(keys_in(json.loads((out / f"{what}.json").read_text())) for what in QUESTIONS))
    missing = {key for key in told if not re.search(rf"[`\"]{key}[`\"]", text)}
    assert not missing, f"docs/API.md does not have {missing}"
    source = "".join(file.read_text() for folder in ("services/hub", "common") for file in (ROOT / folder).rglob("*.cpp"))
    source += (ROOT / "common/api/replies/replies.hpp").read_text()
    lists = re.findall(r"HYPS_\w*KEYS\(([^)]*)\)", source)
    known = {*re.findall(r'"(\w+)(?=")', source), *re.findall(r"\w+", " ".join(lists))}
    gone = set(re.findall(r'(?<!: )(?<!\[)"(\w+)"(?=[:,}])', text)) - known
    assert not gone, f"docs/API.md has {gone}, which no answer has"


def check_yaml(sandbox: Sandbox) -> None:
    """An unknown key is refused with the list of all."""
    page = (ROOT / "docs/model-settings.md").read_text() + (ROOT / "common/vision/answer/README.md").read_text()
    for known in ("", "detector: yolov8\n"):
        (sandbox.checkout / "unknown.yaml").write_text(f"{known}ghost: 1\n")
        said = subprocess.run(["hyps", "run", "yolo11n.onnx", "--preprocess", "unknown.yaml", "--input", "photo.jpg"], cwd=sandbox.checkout,
                              env=sandbox.environment, capture_output=True, text=True).stderr
        keys = re.findall(r"\w+", said.partition("known are")[2])
        assert keys, said
        assert all(f"| `{key}` |" in page for key in keys), f"docs/model-settings.md and the layout keys lack one of {keys}"


def check(page: Path, sandbox: Sandbox) -> None:
    begin = time.monotonic()
    run(page, sandbox)
    check_output(page, sandbox.folder / "out")
    if page.stem == "API":
        check_json(sandbox.folder / "out")
        check_yaml(sandbox)
    print(f"docs: {page.name} does what it says ({time.monotonic() - begin:.0f} s)", flush=True)


def main() -> None:
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    programs = Path(sys.argv[1]).resolve()
    subprocess.run([ROOT / "docs/write.py", programs, "--check"], check=True)
    chosen = [page for page in pages() if not sys.argv[2:] or page.stem in sys.argv[2:]]
    for page in [*chosen, ROOT / "CONTRIBUTING.md", ROOT / "CHANGELOG.md"]:
        check_links(page)
    with tempfile.TemporaryDirectory(prefix="hyps-docs.") as folder, ThreadPoolExecutor(AT_A_TIME) as pool:
        with_commands = [page for page in chosen if any(block.kind == "sh" for block in blocks_of(page))]
        sandboxes = [Sandbox(Path(folder) / page.stem, programs) for page in with_commands]
        for _ in pool.map(check, with_commands, sandboxes):
            pass


if __name__ == "__main__":
    main()
