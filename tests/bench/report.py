#!/usr/bin/env python3
"""Tables and plots of a folder of benchmark results (run.sh fills it).

    report.py FOLDER                          writes FOLDER/table.md and FOLDER/*.svg
    report.py --stamp FILE LOAD [ARGUMENT…]   records the machine, its load before the run, and the arguments,
                                              in a benchmark's JSON or above a script's table
"""
import datetime
import json
import os
import pathlib
import platform
import re
import subprocess
import sys

import plot

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parent.parent
PACKAGES = [  # of Debian 12 and 13; those that are installed are told of
    "g++-12", "libdnnl2", "mosquitto", "libpaho-mqtt1.3", "librocksdb7.8", "libonnx1", "libopencv-dnn406",
    "g++-14", "libdnnl3.6", "librocksdb9.10", "libonnx1t64", "libopencv-dnn410",
]


def output_of(*command):
    try:
        return subprocess.run(command, capture_output=True, text=True, check=False).stdout.strip()
    except OSError:
        return ""


def found(pattern, text, default="unknown"):
    match = re.search(pattern, text, re.MULTILINE)
    return match.group(1).strip() if match else default


def machine(load_before):
    cpuinfo = pathlib.Path("/proc/cpuinfo").read_text(errors="replace")
    flags = found(r"^(?:flags|Features)\s*:(.*)$", cpuinfo, "").split()
    isa = next((name for name in ("avx512_vnni", "avx512f", "avx2", "sse4_1", "sve", "asimd") if name in flags), "")
    memory_kb = int(found(r"^MemTotal:\s*(\d+)", pathlib.Path("/proc/meminfo").read_text(), "0"))
    versions = {}
    for package in PACKAGES:
        version = output_of("dpkg-query", "--show", "--showformat=${Version}", package)
        if version:
            versions[package] = version
    dirty = "+" if output_of("git", "-C", str(ROOT), "status", "--porcelain", "--untracked-files=no",
                             "--", ":!tests/bench/results", ":!*.md") else ""
    return {
        "date": datetime.datetime.now(datetime.timezone.utc).strftime("%Y-%m-%d %H:%M UTC"),
        "cpu": found(r"^model name\s*:(.*)$", cpuinfo, platform.machine()),
        "isa": isa,
        "cores": len(os.sched_getaffinity(0)),
        "memory_gb": round(memory_kb / 1e6, 1),
        "kernel": platform.release(),
        "load_before": load_before,
        "load_after": os.getloadavg()[0],
        "commit": output_of("git", "-C", str(HERE), "rev-parse", "--short", "HEAD") + dirty,
        "packages": versions,
        "release": found(r"^## ([\d.]+)", (ROOT / "CHANGELOG.md").read_text()),
    }


def figure(value):
    return f"{value:,.0f}" if abs(value) >= 1000 else f"{value:.3g}" if abs(value) < 100 else f"{value:.1f}"


def side(part, unit):
    return f"{part['name']}: {figure(part['median'])} {unit} (p99 {figure(part['p99'])})"


def row_line(row):
    b = side(row["b"], row["unit"]) if "b" in row else ""
    ratio = f"{row['ratio']:.2f}" if row.get("ratio") is not None else ""
    aim = f"{row['aim']}: {'met' if row['met'] else '**missed**'}" if "aim" in row and "met" in row else row.get("aim", "")
    return f"| {row['name']} | {side(row['a'], row['unit'])} | {b} | {ratio} | {aim} |"


def machine_lines(facts):
    packages = ", ".join(f"{name} {version}" for name, version in facts["packages"].items())
    return [f"{facts['cpu']}, {facts['cores']} cores, {facts['isa']}, {facts['memory_gb']} GB, Linux {facts['kernel']}. "
            f"Packages: {packages}."]


def run_line(facts):
    if facts["load_before"] is None:
        return f"{facts['date']}, commit {facts['commit']}, load not recorded."
    return (f"{facts['date']}, commit {facts['commit']}, load {facts['load_before']:.1f} before and "
            f"{facts['load_after']:.1f} after.")


def results_in(folder):
    return [(file, json.loads(file.read_text())) for file in sorted(folder.glob("bench_*.json"))]


def table(folder):
    lines = []
    described = ""
    if (folder / "not-run.txt").exists():
        lines += [f"- not run: {line}" for line in (folder / "not-run.txt").read_text().splitlines()]
    for file, result in results_in(folder):
        facts = result.get("machine")
        lines += ["", f"### {file.stem}", ""]
        if facts and machine_lines(facts) != described:
            described = machine_lines(facts)
            lines += described
        if facts:
            lines += [run_line(facts), ""]
        if result["rows"]:
            lines += ["| what | A, median | B, median | A / B | aim |", "|---|---|---|---|---|"]
            lines += [row_line(row) for row in result["rows"]]
        for drawn in result.get("notes", {}).get("plots", []):
            lines += ["", f"**{drawn['title']}** ([plot]({drawn['file']}.svg))"]
            lines += [f"- {label}: {drawn[key]}" for label, key in
                      (("paper", "paper"), ("here", "here"), ("note", "note")) if key in drawn]
    return "\n".join(lines) + "\n"


def draw_all(folder):
    for file, result in results_in(folder):
        for drawn in result.get("notes", {}).get("plots", []):
            (folder / (drawn["file"] + ".svg")).write_text(plot.draw(drawn))
        compared = [row for row in result["rows"] if row.get("ratio") is not None]
        if compared:
            (folder / (file.stem + ".svg")).write_text(plot.draw_ratios(file.stem, compared))


def stamp(file, load_before, arguments):
    facts = machine(load_before)
    if file.suffix == ".json":
        stamped = json.loads(file.read_text()) | {"machine": facts, "arguments": arguments}
        file.write_text(json.dumps(stamped, indent=1) + "\n")
        return
    rows = "".join(line for line in file.read_text().splitlines(True) if line.startswith("|"))
    file.write_text(f"`{' '.join(arguments)}`; {facts['cpu']}, {facts['cores']} cores, load {load_before:.1f} before; "
                    f"{facts['release']}-dev, `{facts['commit']}`.\n\n{rows}")


def main(arguments):
    if len(arguments) >= 3 and arguments[0] == "--stamp":
        stamp(pathlib.Path(arguments[1]), float(arguments[2]), arguments[3:])
        return 0
    if len(arguments) != 1:
        print(__doc__, file=sys.stderr)
        return 2
    folder = pathlib.Path(arguments[0])
    draw_all(folder)
    text = table(folder)
    (folder / "table.md").write_text(text)
    print(text)
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
