#!/usr/bin/env python3
"""Writes what the pages have from the programs and from tests/bench's results.

    docs/write.py build/release/bin            after a change of options, of settings, or of results
    docs/write.py build/release/bin --check    writes nothing; exit code 1 if something would change
"""

import json
import os
import re
import subprocess
import sys
from pathlib import Path
from typing import Callable

ROOT = Path(__file__).resolve().parent.parent
RESULTS = ROOT / "tests/bench/results"
FIGURES = re.compile(r"<!-- figures (\w+) -->\n.*?<!-- end of figures -->", re.DOTALL)
SERVICES = {"hub": "hyps-hub", "manager": "hyps-manager", "voter": "hyps-voter", "worker": "hyps-worker"}


def say(program: Path, *arguments: str) -> str:
    # Settings of who runs this are not the defaults.
    environment = {name: value for name, value in os.environ.items() if not name.startswith("HYPS_")}
    return subprocess.run([program, *arguments], capture_output=True, text=True, check=True, env=environment).stdout


# Figures: each stands in a result, and is found by the name of its row.

def row(bench: str, name: str) -> dict[str, float]:
    rows = json.loads((RESULTS / f"bench_{bench}.json").read_text())["rows"]
    found = next(entry for entry in rows if entry["name"] == name)
    return {"median": found["a"]["median"], "ratio": found.get("ratio") or 0.0}


def seconds(milliseconds: float) -> str:
    return f"{milliseconds / 1000:.2g} s"


def recovery(what: str) -> list[str]:
    """Rounds, median and worst of a line of the table that tests/chaos/recovery.sh makes."""
    for line in (ROOT / "tests/bench/README.md").read_text().splitlines():
        cells = [cell.strip() for cell in line.strip("|").split("|")]
        if cells[0] == what:
            return [cells[2], cells[3], cells[6]]
    raise KeyError(what)


def headline() -> str:
    rounds, median, worst = recovery("kill -9, warm standby: of all it computed")
    small, large = (row("memory", f"vgg16 in {size} MB")["median"] for size in (48, 1024))
    devices = row("stream-5", "tower on 5 devices of 0.3 core")["ratio"] * 5
    vgg, mobile = (row("onnxruntime", f"{name}, threads: 1")["ratio"] for name in ("vgg16", "mobilenet_v2"))
    return f"""\
- With a warm standby, a killed worker's tasks are finished elsewhere after {median} ms (median of {rounds}; worst {worst} ms).
- VGG16 takes {seconds(small)} per image on one worker with 48 MB, and {seconds(large)} with 1 GB.
- On a synthetic network of sixty equal convolutions, five emulated devices reach
  {devices:.1f} times the throughput of one. The hub's link was unlimited.
- On one core, VGG16 takes {vgg:.2f} of ONNX Runtime's time and MobileNetV2 {mobile:.2f}.
  Current YOLO models are slower than in ONNX Runtime.
"""


def papers() -> str:
    plots = json.loads((RESULTS / "bench_figures.json").read_text())["notes"]["plots"]
    lines = ["| VGG16 on six emulated devices of 0.3 cores behind 100 Mbit/s | |", "|---|---|"]
    lines += [f"| [{plot['title']}](../tests/bench/results/{plot['file']}.svg) | {plot['here']} |" for plot in plots]
    return "\n".join(lines) + "\n"


def planning() -> str:
    ratios = [f"{row(f'stream-{count}', f'tower on {count} devices of 0.3 core')['ratio'] * count:.1f}" for count in range(2, 6)]
    return f"""\
On a synthetic network of sixty equal convolutions, pipelines of 2, 3, 4 and 5 devices reach
{', '.join(ratios[:-1])} and {ratios[-1]} times the throughput of one.
"""


def topics(programs: Path) -> str:
    lines = "| Topic | Written by | Read by | Contents |\n|---|---|---|---|\n"
    for right in json.loads(say(programs / "hyps", "certs", "topics", "-o", "json")):
        lines += table_row(f"`{right['topic']}`", right["written_by"], right["read_by"], right["what"])
    return lines


BLOCKS: dict[str, Callable[[], str]] = {"headline": headline, "papers": papers, "planning": planning}


def with_figures(text: str) -> str:
    return FIGURES.sub(lambda found: f"<!-- figures {found[1]} -->\n{BLOCKS[found[1]]()}<!-- end of figures -->", text)


# The command line: its manual page, in Markdown.

def plain(roff: str) -> str:
    for written, meant in ((r"\-", "-"), (r"\(ga", "`"), (r"\(aq", "'"), (r"\&", ""), (r"\e", "\\")):
        roff = roff.replace(written, meant)
    return roff


def words(roff: str) -> str:
    """What is bold or italic, together with what joins it, is code."""
    code = re.sub(r"\\f[BI].*\\fR", lambda found: "`" + re.sub(r"\\f[BIR]", "", found[0]) + "`", roff)
    return plain(code)


def table_row(*cells: str) -> str:
    return "| " + " | ".join(cell.replace("|", "\\|") for cell in cells) + " |\n"


def command_line(programs: Path) -> str:
    page = "# Command line\n\nDefaults are shown in square brackets. `hyps manual | man -l -` shows this reference as a manual page.\n"
    lines = iter(say(programs / "hyps", "manual").partition(".SH OPTIONS\n")[2].splitlines())
    before = ""
    for line in lines:
        if line == ".TP":
            page += ("" if before == ".TP" else "\n| | |\n|---|---|\n") + table_row(words(next(lines)), words(next(lines)))
        elif line == ".nf":
            page += "\n```text\n" + "".join(plain(text) + "\n" for text in iter(lambda: next(lines), ".fi")) + "```\n"
        elif line.startswith(".SS "):
            page += f"\n## {re.sub(r'.f[IR]', '', plain(line[4:]))}\n\n"
        elif not line.startswith("."):
            page += words(line) + "\n"
        before = line
    return page


# Configuration: what each service prints.

def configuration(programs: Path) -> str:
    page = """\
# Configuration

A service reads its settings from a YAML file (`--config`, such as `/etc/hyps/hub.yaml`), from the environment (`HYPS_` and the key in capitals) and from
`--set key=value`. Later sources override earlier ones, and `--print-config` prints the result. An unknown key or an invalid value is an error.

Sizes accept the binary suffixes K, M and G, so `512M` equals `512Mi`. Lists are written as `[door, yard]` or `door, yard`.
"""
    tables: dict[str, dict[str, str]] = {service: {} for service in SERVICES}
    for service, program in SERVICES.items():
        for what, key, usual in re.findall(r"# (.*?)\. Environment: \w+\n(\w+): (.*)\n", say(programs / program, "--print-config")):
            tables[service][key] = table_row(f"`{key}`", f"`{usual}`" if usual != '""' else "", what.replace(", K, M and G allowed", ""))
    shared = {key: line for key, line in tables["hub"].items() if all(table.get(key) == line for table in tables.values())}
    for name, table in {"all": shared, **tables}.items():
        page += f"\n## {'All services' if name == 'all' else f'hyps-{name}'}\n\n| Key | Default | Meaning |\n|---|---|---|\n"
        page += "".join(line for key, line in table.items() if name == "all" or key not in shared)
    return page


def main() -> int:
    arguments = sys.argv[1:]
    if len(arguments) not in (1, 2) or arguments[1:] not in ([], ["--check"]):
        sys.exit(__doc__)
    programs = Path(arguments[0])
    BLOCKS["topics"] = lambda: topics(programs)
    pages = {
        ROOT / "docs/command-line.md": command_line(programs),
        ROOT / "docs/configuration.md": configuration(programs),
        ROOT / "deploy/package/hyps.1": say(programs / "hyps", "manual"),
    }
    for page in [ROOT / "README.md", *(ROOT / "docs").glob("*.md")]:
        if page not in pages:
            pages[page] = with_figures(page.read_text())
    changed = [page for page, text in pages.items() if not page.exists() or page.read_text() != text]
    for page in changed:
        print(f"{page.relative_to(ROOT)}: {'is not what the programs and results say' if arguments[1:] else 'written'}")
        if not arguments[1:]:
            page.write_text(pages[page])
    return 1 if changed and arguments[1:] else 0


if __name__ == "__main__":
    sys.exit(main())
