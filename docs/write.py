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
from typing import Any, Callable, Iterable, Sequence

ROOT = Path(__file__).resolve().parent.parent
RESULTS = ROOT / "tests/bench/results"
FIGURES = re.compile(r"<!-- figures (\w+) -->\n.*?<!-- end of figures -->", re.DOTALL)
SERVICES = {"hub": "hyps-hub", "manager": "hyps-manager", "voter": "hyps-voter", "worker": "hyps-worker", "gateway": "hyps-gateway"}


def say(program: Path, *arguments: str) -> str:
    # Settings of who runs this are not the defaults.
    environment = {name: value for name, value in os.environ.items() if not name.startswith("HYPS_")}
    return subprocess.run([program, *arguments], capture_output=True, text=True, check=True, env=environment).stdout


# Figures: each comes from a file in RESULTS, and is found by the name of its row.

Json = dict[str, Any]
DETECTORS = {"yolox_nano": "YOLOX-nano", "yolo11n": "YOLO11n"}


def result(bench: str) -> Json:
    content: Json = json.loads((RESULTS / f"bench_{bench}.json").read_text())
    return content


def rows(bench: str, pattern: str = "(.*)") -> dict[str, Json]:
    """The rows whose names match, keyed by the pattern's group."""
    return {found[1]: row for row in result(bench)["rows"] if (found := re.fullmatch(pattern, row["name"]))}


def series(bench: str, plot: str, name: str) -> dict[Any, float]:
    drawn = next(entry for entry in result(bench)["notes"]["plots"] if entry["file"] == plot)
    return dict(zip(drawn["x"], next(entry["values"] for entry in drawn["series"] if entry["name"] == name)))


def script_result(name: str) -> tuple[dict[str, list[str]], str]:
    """The rows and the source of a script's result: a line of conditions, an empty line and a table."""
    conditions, _, _, _, *lines = (RESULTS / f"{name}.md").read_text().splitlines()
    cells = [[cell.strip() for cell in line.strip("|").split("|")] for line in lines]
    return {row[0]: row[1:] for row in cells}, f"\n[Source](../tests/bench/results/{name}.md): {conditions}\n"


def source(bench: str) -> str:
    run = result(bench)
    machine = run["machine"]
    command = " ".join([f"bench_{run['bench']}", *run["arguments"]])
    return (f"\n[Source](../tests/bench/results/bench_{bench}.json): `{command}`; {machine['cpu']}, {machine['cores']} cores, "
            f"{machine['isa']}; {machine['release']}-dev, `{machine['commit']}`.\n")


def number(value: float) -> str:
    return f"{value:,.0f}" if value >= 100 else f"{value:.3g}"


def median(row: Json, side: str = "a") -> str:
    return f"{number(row[side]['median'])} {row['unit']}".strip()


def figure_table(head: Sequence[str], body: Iterable[Sequence[str]]) -> str:
    return table_row(*head) + "|---" * len(head) + "|\n" + "".join(table_row(*cells) for cells in body)


def target(row: Json) -> str:
    _, relation, bound = row["aim"].split()
    return f"{'≤' if relation == '<=' else '≥'} {bound}{'' if row['met'] else ', **missed**'}"


def camera_table(bench: str) -> str:
    body = []
    found = rows(bench)
    for name, row in found.items():
        if f"{name.removesuffix(', slowest camera').removesuffix(', latency')}, latency" in found:
            continue  # See rtsp_table().
        if name.endswith("hub and broker on the first device"):
            continue  # The default cases replace these rows of 0.3.0.
        model, what = name.split(", ", 1)
        compared = [f"{median(row, 'b')} ({row['b']['name']})", f"{row['ratio']:.2f}"] if "b" in row else ["", ""]
        measured = median(row) + ("" if row["a"]["name"] == "cluster" else f" ({row['a']['name']})")
        body.append([DETECTORS.get(model, model), what, measured, *compared, target(row) if row.get("aim") else ""])
    return figure_table(["Model", "Case", "Measured", "Compared with", "Ratio", "Target"], body) + source(bench)


def rtsp_table(bench: str) -> str:
    """One row for each arrangement of cameras."""
    found = rows(bench, "yolo11n, (.*)")
    body = []
    for name, row in found.items():
        if latency := found.get(f"{name}, latency"):
            share = found[f"{name}, slowest camera"]
            figures = [(row, row["ratio"]), (share, share["a"]["median"]), (latency, latency["ratio"])]
            body.append([name, median(row), *(f"{value:.2f}" + (f" ({target(one)})" if one.get("aim") else "") for one, value in figures)])
    return figure_table(["Case", "Computed", "Over the baseline", "Slowest camera over the mean", "Latency over the frame time"], body)


def cameras() -> str:
    return "\n".join(table(bench) for bench in ("cameras", "cameras-others") for table in (rtsp_table, camera_table))


def camera_faults() -> str:
    return rtsp_table("cameras-faults") + source("cameras-faults")


def events() -> str:
    body = [[name.replace("yolox_nano, ", "YOLOX-nano, "), median(row), f"{median(row, 'b')} ({row['b']['name']})" if "b" in row else "",
             target(row) if row.get("aim") and "b" not in row else ""] for name, row in rows("cameras-events").items()]
    return figure_table(["Case", "Measured", "Compared with", "Target"], body) + source("cameras-events")


def publishers() -> str:
    return camera_table("cameras-publishers")


def camera_headline() -> str:
    found = rows("cameras", r"yolo11n, (\d+) cameras")
    (few, first), *_, (many, last) = found.items()
    return f"""\
- Six emulated devices, which also run the hub, the broker and video decoding, compute {first['a']['median']:.1f} frames/s of YOLO11n (random weights)
  for {few} RTSP cameras, and {last['a']['median']:.1f} for {many}. That is {first['ratio']:.0%} and {last['ratio']:.0%} of what six independent processes
  compute from JPEGs. Each device has 0.2 cores and 100 Mbit/s.
"""


def gateway() -> str:
    body = [[name, median(row), median(row, "b") + " (one device)" if "b" in row else "", f"{row['ratio']:.2f}" if "b" in row else "", target(row)]
            for name, row in rows("gateway").items()]
    return figure_table(["Case", "Measured", "Compared with", "Ratio", "Target"], body) + source("gateway")


def recovery() -> str:
    times, origin = script_result("recovery")
    cases = {
        "kill -9, warm standby: of all it computed": "A worker is killed, with a warm standby",
        "kill -9, bundle in the cache: of all it computed": "A worker is killed, and its replacement loads from its disk cache",
        "SIGSTOP, warm standby: of all it computed": "A worker freezes, with a warm standby",
        "cut link, warm standby: of all it computed": "A worker's link is cut, with a warm standby",
        "broker restart: the next answer": "The broker restarts",
        "hub restart, 10000 jobs stored: first result of an unfinished job": "The hub restarts with 10,000 stored jobs",
    }
    return figure_table(["Failure", "Rounds", "Median", "Worst"],
                        ([label, times[name][0], f"{times[name][1]} ms", f"{times[name][4]} ms"] for name, label in cases.items())) + origin


def fp32_latencies() -> dict[str, str]:
    """By memory limit. Side B is fp32 in a result that also measures fp16."""
    return {limit: f"{row.get('b', row['a'])['median'] / 1000:.2g} s" for limit, row in rows("memory", r"vgg16 in (\d+ MB)").items()}


def memory() -> str:
    latencies = fp32_latencies()
    peaks = rows("memory", r"peak resident set in (\d+ MB)(?:, full weights)?")
    return figure_table(["Memory limit", *latencies],
                        [["Latency", *latencies.values()], ["Peak resident set", *map(median, peaks.values())]]) + source("memory")


def engine() -> str:
    one, two = (rows("onnxruntime", f"(.*), threads: {count}") for count in (1, 2))
    peak, gain = rows("onnxruntime", "(.*), share of the peak on 1"), rows("onnxruntime", "(.*), speedup")

    def ratios(row: Json) -> str:
        return f"{row['ratio']:.2f} ({row['ratio_of_minima']:.2f})"

    return figure_table(["Network", "hyps, one thread", "ONNX Runtime", "Ratio", "Target", "Share of the peak", "Ratio with two threads",
                         "Gain from the second thread"],
                        ([name, median(row), median(row, "b"), ratios(row), target(row), ratios(peak[name]), ratios(two[name]), ratios(gain[name])]
                         for name, row in one.items())) + source("onnxruntime")


def failover() -> str:
    def part(title: str, cases: dict[str, list[str]], origin: str) -> str:
        return figure_table([title, "Trials", "Median gap", "Worst gap"], ([f"`{name}`", *cells] for name, cells in cases.items())) + origin

    losses, losses_origin = script_result("failover")
    faults, origin = script_result("failover-history")
    others = {name: cells for name, cells in faults.items() if name not in losses}
    return part("Loss of a node", losses, losses_origin) + "\n" + part("Other fault", others, origin)


def failover_cost() -> str:
    return figure_table(["Case", "Three control nodes", "One", "Ratio", "Target"],
                        ([name, median(row), *([median(row, "b"), f"{row['ratio']:.2f}"] if "b" in row else ["", ""]), target(row) if row.get("aim") else ""]
                         for name, row in rows("cameras-control", "yolo11n, (.*)").items())) + source("cameras-control")


def failover_memory() -> str:
    cases, origin = script_result("failover-memory")
    return figure_table(["Open jobs", "Single hub", "Hub with etcd", "Extra"], ([jobs, *cells] for jobs, cells in cases.items())) + origin


def frame() -> str:
    row = rows("frame")["1080p frame"]
    return (f"Decoding and letterboxing a 1080p JPEG, plus YOLO11n's postprocessing, take {median(row)} in hyps and {median(row, 'b')} with OpenCV.\n"
            + source("frame"))


def script_tables(*names: str) -> str:
    """The tables of these scripts' results as they were printed, each followed by its source."""
    tables = [(RESULTS / f"{name}.md").read_text().split("\n\n")[1] + script_result(name)[1] for name in names]
    return "\n".join(tables)


def threads() -> str:
    return script_tables("threads")


def estimates() -> str:
    return script_tables("estimates-pi4", "estimates-pi5")


def accuracy() -> str:
    return script_tables("accuracy-fp16", "accuracy-jpeg")


def overhead() -> str:
    cut = rows("cluster")["vgg16, 4 V-partitions, fc6 in 4 H-partitions"]
    secure = rows("sealing")["vgg16, what certificates and sealing add"]
    local, link = (rows(bench, ".*: the same, (compressed) where it pays")["compressed"] for bench in ("transport", "transport-100mbit"))
    votes = rows("votes")
    sentences = {
        "cluster": f"VGG16 in four V-partitions and four slices of fc6 takes {median(cut)} on four local workers, and {median(cut, 'b')} uncut in one process.",
        "sealing": f"Certificates and end-to-end encryption together multiply a partitioned VGG16's latency by {secure['ratio']:.2f} on a local cluster.",
        "transport": f"A feature map of 12.8 MB takes {median(local, 'b')} from worker to worker over loopback, including its checkpoint.",
        "transport-100mbit": f"Over 100 Mbit/s it takes {median(link, 'b')}, or {median(link)} with compression if half of its values are zero.",
        "votes": f"Three local replicas of SqueezeNet send {votes['outputs and what is said about them, a job']['ratio']:.2f} "
                 "times as many bytes to the hub as one.",
    }
    return "".join(f"- {sentence}\n  {source(bench).lstrip()}" for bench, sentence in sentences.items())


def plot_link(label: str, file: str) -> str:
    return f"[{label}](../tests/bench/results/{file}.svg)"


def hybrid() -> str:
    layers = rows("figures", "figure 8: (.*), communication")
    sizes = series("figures", "figure-09", "output")
    cuts = rows("figures")["figure 11: communication, 6 V-partitions"]
    fc6, job = (rows("figures", rf"figure 12: fc6 in (\d+) H-partitions, {what}") for what in ("both", "latency of the job"))
    return figure_table(["Figure", "In the paper", "In hyps"], [
        [plot_link("8", "figure-08"), "Communication time follows the size of the feature map.",
         f"It is {median(layers['conv1_2'])} for conv1_2, {median(layers['pool1'])} for pool1 and {median(layers['pool5'])} for pool5."],
        [plot_link("9", "figure-09"), "Feature maps are smallest after pooling layers.",
         f"The same layers output {number(sizes['conv1_2'])}, {number(sizes['pool1'])} and {number(sizes['pool5'])} kB."],
        [plot_link("11", "figure-11"), "Cuts after pooling layers need less communication.",
         f"It takes {median(cuts)}, against {median(cuts, 'b')} with cuts after convolutions."],
        [plot_link("12", "figure-12"), "On one device, inference takes twice as long with 50 H-partitions of fc6 as with 4.",
         f"On six devices, fc6 takes {median(fc6['50'])} instead of {median(fc6['4'])}, and the job {median(job['50'])} instead of {median(job['4'])}."],
    ]) + source("figures")


def tile_speedups() -> str:
    body = []
    for bench, links in (("tiles-100mbit", "100 Mbit/s"), ("tiles-gigabit", "1 Gbit/s")):
        for name, row in rows(bench, "speedup: (.*)").items():
            network, plan = name.split(", ", 1)
            body.append([DETECTORS.get(network, "YOLOv2"), links, plan, median(row), median(row, "b"), f"{row['ratio']:.2f}",
                         target(row) if row.get("aim") else "", f"{row['more']['bound_by_serial_part']:.1f}",
                         f"{row['more']['bound_with_link']:.1f}"])
    return figure_table(["Network", "Links", "Plan", "One device", "Six devices", "Speedup", "Target", "Serial bound", "Link bound"],
                        body) + source("tiles-100mbit") + source("tiles-gigabit")


def tile_figures(bench: str, suffix: str) -> str:
    found = rows(bench)
    strategies = ["ftp-wst-s", "ftp-steal-reuse", "ftp-steal", "ftp-share", "modnn"]

    def line(figure: int, label: str, name: str, paper: str) -> list[str]:
        return [plot_link(f"{figure}: {label}", f"deepthings-{figure}{suffix}"),
                *(median(found[f"figure {figure}: {name.format(strategy)}"]) for strategy in strategies), paper]

    depth = series(bench, f"deepthings-15{suffix}", "tiles")
    return figure_table([f"Links of {result(bench)['notes']['devices']['rate'].removesuffix('mbit')} Mbit/s",
                         *(f"`{strategy}`" for strategy in strategies), "In the paper"], [
        line(11, "memory of the largest worker", "{}, memory of the largest worker", "Maps and weights: below 23 MB"),
        line(12, "traffic per image", "{} on 6 devices, moved for a picture", "MoDNN 19.6 MB, work sharing 13.8 MB"),
        line(13, "latency of one image", "{} on 6 devices, one picture", "6.8 s, MoDNN 8.1 s, one device 23.8 s"),
        [plot_link("14: images per second, six sources", f"deepthings-14{suffix}"),
         *(number(series(bench, f"deepthings-14{suffix}", name)[6]) for name in strategies), "Stealing up to 0.20, sharing 0.11, MoDNN 0.12"],
    ]) + f"""
One device takes {median(found['figure 13: one device alone over all devices'])}. \
With the first 4, 8 or 16 layers as one group of tiles, the speedup is {depth[4]:.1f}, {depth[8]:.1f} or {depth[16]:.1f} \
({plot_link('figure 15', f'deepthings-15{suffix}')}).
""" + source(bench)


def tiles() -> str:
    return tile_figures("tiles", "") + "\n" + tile_figures("tiles-paper", "-paper")


def tile_reuse() -> str:
    body = []
    for bench, links in (("tiles", "100 Mbit/s"), ("tiles-paper", "the paper's ratio")):
        for grid, paper in (("3x3", "0.84"), ("5x5", "0.67")):
            found = rows(bench, f"reuse: {grid}, (.*)")
            body.append([grid, links, *(f"{found[what]['ratio']:.2f}" for what in ("operations", "traffic", "latency")), paper])
    return figure_table(["Grid", "Links", "Operations", "Traffic", "Latency", "Latency in the paper"], body)


def end_edge() -> str:
    cases = [(hub, link) for hub in ("edge", "end") for link in ("3G", "4G", "WiFi")]
    columns = [rows("end_edge", f"(.*), {link}, hub at the {hub}") for hub, link in cases]

    def cell(row: Json) -> str:
        return number(row["a"]["median"]) + (f" ({number(row['b']['median'])})" if row["ratio"] != 1 else "")

    return figure_table(["Network", *(plot_link(f"Hub at {hub}, {link}", f"end-edge-hub-at-{hub}-{link}-measured") for hub, link in cases)],
                        ([name, *(cell(column[name]) for column in columns)] for name in columns[0])) + source("end_edge")


def profile() -> str:
    layers = rows("profile", "R² of (.*), unseen shapes and loads")
    (count, error), = rows("profile", r"whole networks, mean error over (\d+)").items()
    return figure_table(["R²", *layers], [
        ["With load as a feature", *map(median, layers.values())],
        ["Without", *(median(row, "b") for row in layers.values())],
        ["The paper's best, with load", *(row["aim"].split()[-1] for row in layers.values())],
    ]) + f"\nThe predicted CPU time of {count} whole networks is off by {median(error)} on average.\n" + source("profile")


def changing() -> str:
    row = rows("changing")["resnet18, while the faster device is loaded"]
    return (f"While five other processes load the faster of two devices (0.4 cores and one core), ResNet-18 takes {median(row)} with replanning\n"
            f"and {median(row, 'b')} with a fixed plan ({plot_link('plot', 'changing')}).\n" + source("changing"))


def headline() -> str:
    rounds, typical, _, _, worst, _ = script_result("recovery")[0]["kill -9, warm standby: of all it computed"]
    (small, slow), *_, (large, fast) = fp32_latencies().items()
    ratios = {name: row["ratio"] for name, row in rows("onnxruntime", "(.*), threads: 1").items()}
    return camera_headline() + f"""\
- With a small model and a warm standby, a killed worker's tasks are finished elsewhere after {typical} ms (median of {rounds}; worst {worst} ms).
- VGG16 takes {slow} per image on one worker with {small} of memory, where it rereads the weights from disk, and {fast} with {large}.
- On one x86 core, YOLO11n takes {ratios['yolo11n']:.2f} times as long as in ONNX Runtime.
  Across {len(ratios)} networks, the ratio is {min(ratios.values()):.2f} to {max(ratios.values()):.2f}.
"""


def topics(programs: Path) -> str:
    lines = "| Topic | Written by | Read by | Contents |\n|---|---|---|---|\n"
    for right in json.loads(say(programs / "hyps", "certs", "topics", "-o", "json")):
        lines += table_row(f"`{right['topic']}`", right["written_by"], right["read_by"], right["what"])
    return lines


BLOCKS: dict[str, Callable[[], str]] = {block.__name__: block for block in (
    headline, cameras, camera_faults, events, publishers, gateway, recovery, failover, failover_cost, failover_memory, memory, engine, frame, threads,
    estimates, accuracy, overhead, hybrid, tile_speedups, tiles, tile_reuse, end_edge, profile, changing)}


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
