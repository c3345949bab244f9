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

ROOT = Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests/bench"))
import figures  # noqa: E402

SERVICES = {"hub": "hyps-hub", "manager": "hyps-manager", "voter": "hyps-voter", "worker": "hyps-worker", "gateway": "hyps-gateway"}
# The keys that operators need, in the order of the page. All others are listed as advanced.
EVERYDAY_KEYS = {
    "all": "broker_host broker_port broker_username broker_password_file broker_certificate log_level",
    "hub": "data_folder backup_folder store_key_file show_pictures store_event_pictures keep_events_hours "
           "home_assistant home_assistant_labels metrics_address link_mbit",
    "worker": "id memory threads zone",
    "gateway": "http_address http_port http_certificate dashboard_origins",
}


def say(program: Path, *arguments: str) -> str:
    # Settings of who runs this are not the defaults.
    environment = {name: value for name, value in os.environ.items() if not name.startswith("HYPS_")}
    return subprocess.run([program, *arguments], capture_output=True, text=True, check=True, env=environment).stdout


def topics(programs: Path) -> str:
    lines = "| Topic | Written by | Read by | Contents |\n|---|---|---|---|\n"
    for right in json.loads(say(programs / "hyps", "certs", "topics", "-o", "json")):
        lines += table_row(f"`{right['topic']}`", right["written_by"], right["read_by"], right["what"])
    return lines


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
`--print-config` also gives each number's range.
"""
    tables: dict[str, dict[str, str]] = {service: {} for service in SERVICES}
    for service, program in SERVICES.items():
        for what, key, usual in re.findall(r"# (.*?)\. Environment: \w+\n(\w+): (.*)\n", say(programs / program, "--print-config")):
            what = re.sub(r"; (true or false|\d+ to \d+( bytes, K, M and G allowed)?)$", "", what)
            tables[service][key] = table_row(f"`{key}`", f"`{usual}`" if usual != '""' else "", what)
    shared = {key: line for key, line in tables["hub"].items() if all(table.get(key) == line for table in tables.values())}
    tables = {"all": shared} | {name: {key: line for key, line in table.items() if key not in shared} for name, table in tables.items()}
    page += "\n## Everyday settings\n\n| Service | Key | Default | Meaning |\n|---|---|---|---|\n"
    page += "".join(f"| {name} {tables[name].pop(key)}" for name, keys in EVERYDAY_KEYS.items() for key in keys.split())
    page += "\n## Advanced settings\n\nMost clusters need none of these.\n"
    for name, table in tables.items():
        page += f"\n### {'All services' if name == 'all' else f'hyps-{name}'}\n\n| Key | Default | Meaning |\n|---|---|---|\n"
        page += "".join(table.values())
    return page


def main() -> int:
    arguments = sys.argv[1:]
    if len(arguments) not in (1, 2) or arguments[1:] not in ([], ["--check"]):
        sys.exit(__doc__)
    programs = Path(arguments[0])
    pages = figures.generate({"topics": lambda: topics(programs)}) | {
        ROOT / "docs/command-line.md": command_line(programs),
        ROOT / "docs/configuration.md": configuration(programs),
        ROOT / "deploy/package/hyps.1": say(programs / "hyps", "manual"),
    }
    changed = [page for page, text in pages.items() if not page.exists() or page.read_text() != text]
    for page in changed:
        print(f"{page.relative_to(ROOT)}: {'is not what the programs and results say' if arguments[1:] else 'written'}")
        if not arguments[1:]:
            page.write_text(pages[page])
    return 1 if changed and arguments[1:] else 0


if __name__ == "__main__":
    sys.exit(main())
