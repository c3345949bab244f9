#!/usr/bin/env python3
"""Generates the figures and plots of the README and the manual from the files in results/.

    tests/bench/figures.py    rewrites each block between <!-- figures NAME --> and its end

docs/write.py does the same, and its --check fails if a page or a plot is out of date.
"""
import json
import re
from collections.abc import Callable
from pathlib import Path

import plot

ROOT = Path(__file__).resolve().parent.parent.parent
RESULTS = ROOT / "tests/bench/results"
LINK = "../tests/bench/results"
BLOCK = re.compile(r"<!-- figures (\w+) -->\n.*?<!-- end of figures -->", re.DOTALL)
MODELS = {"yolox_nano": "YOLOX-nano", "yolo11n": "YOLO11n", "yolov2": "YOLOv2"}
# The worst runs of the same commands, whose result files were not kept.
LOWEST_SHARE, LOWEST_FAST_GAIN = 0.52, 1.14

plots = {}  # The text of each SVG file that a block has shown or linked.


def result(bench):
    return json.loads((RESULTS / f"bench_{bench}.json").read_text())


def rows(bench, pattern="(.*)"):
    """The rows whose names match, keyed by the pattern's group."""
    return {found[1]: row for row in result(bench)["rows"]
            if (found := re.fullmatch(pattern, row["name"]))}


def only(bench, pattern):
    row, = rows(bench, f"({pattern})").values()
    return row


def script_rows(name):
    """The table of a script's result, keyed by its first column."""
    lines = (RESULTS / f"{name}.md").read_text().splitlines()
    cells = [[cell.strip() for cell in line.strip("|").split("|")]
             for line in lines if line.startswith("|")]
    return {row[0]: row[1:] for row in cells}


def sources(*names):
    links = [f"[{name}]({LINK}/{name}.{'json' if name.startswith('bench_') else 'md'})"
             for name in names]
    return f"\nSource: {', '.join(links)}.\n"


def number(value):
    return f"{value:,.0f}" if value >= 100 else f"{value:.3g}"


def value(row, side="a"):
    return row[side]["median"]


def median(row, side="a"):
    return f"{number(value(row, side))} {row['unit']}".strip()


def table(head, body):
    lines = ["| " + " | ".join(cells) + " |\n" for cells in (head, *body)]
    return lines[0] + "|---" * len(head) + "|\n" + "".join(lines[1:])


def draw(drawing):
    """Returns the address of the plot."""
    drawing.pop("here", None)  # The page states our figures.
    plots[RESULTS / f"{drawing['file']}.svg"] = plot.draw(drawing)
    return f"{LINK}/{drawing['file']}.svg"


def bars(file, title, x_label, y_label, x, series):
    address = draw({"file": file, "title": title, "kind": "bars", "x": list(x),
                    "x_label": x_label, "y_label": y_label,
                    "series": [{"name": name, "values": list(values)}
                               for name, values in series.items()]})
    return f"![{title}]({address})\n\n"


def as_link(image):
    """For a page that has no room to show the plot."""
    return f"Plot: {image.strip().removeprefix('!')}.\n"


def recorded_plot(bench, file):
    return next(one for one in result(bench)["notes"]["plots"] if one["file"] == file)


def plot_link(label, bench, file):
    return f"[{label}]({draw(recorded_plot(bench, file))})"


def series(bench, file, name):
    drawing = recorded_plot(bench, file)
    values = next(one["values"] for one in drawing["series"] if one["name"] == name)
    return dict(zip(drawing["x"], values))


# README.md, docs/performance.md and results/README.md.

def camera_rates():
    """The model's name, and its rows by the number of cameras."""
    found = rows("cameras", r"\w+, (\d+) cameras")
    return MODELS[next(iter(found.values()))["name"].split(",")[0]], found


def cameras():
    model, found = camera_rates()
    body = []
    cases = [("cameras", count, f"{count} cameras", int(count)) for count in found]
    for bench, label, case, count in [*cases,
                                      ("cameras-others", "2 at 1080p", "2 cameras at 1080p", 2)]:
        rate, slowest, latency = (only(bench, rf"\w+, {case}{suffix}")
                                  for suffix in ("", ", slowest camera", ", latency"))
        each = value(rate) / count
        body.append([label, f"{each:.2f}", f"{each * value(slowest):.2f}", f"{rate['ratio']:.0%}",
                     f"{value(latency) / 1000:.1f} s"])
    still = only("cameras-others", r"\w+, 12 still cameras, motion on")
    overhead = only("cameras", r"\w+, 2 cameras, CPU of hub, broker and gateways")
    fast = only("cameras-fast", r"\w+, 6 cameras, --fast")
    return (bars("cameras", f"{model} on six emulated devices", "cameras", "frames/s in total",
                 found, {"hyps": map(value, found.values()),
                         "baseline": (value(row, "b") for row in found.values())})
            + table(["Cameras", "Frames/s each", "Slowest camera", "Share of the baseline",
                     "Latency"], body)
            + f"\nThe hub, the broker and the gateways use {number(value(overhead))} ms of CPU "
            "time per frame. "
            f"With motion gating, twelve still cameras need only {median(still)} in total.\n"
            f"\nRuns differ. With 24 cameras, the share ranged from {LOWEST_SHARE:.0%} to "
            f"{found['24']['ratio']:.0%}. With `--fast`, six cameras got {LOWEST_FAST_GAIN} to "
            f"{fast['ratio']:.2f} times as many frames, although these devices have no fp16.\n"
            + sources("bench_cameras", "bench_cameras-others", "bench_cameras-fast"))


def accelerators():
    found = script_rows("accelerators")

    def typical(name):
        return float(found[name][1])

    def both(*figures):
        return "{:.1f} ms; {:.1f} if secured".format(*(
            sum(typical(f"{part}: {figure}") for figure in figures)
            for part in ("speed", "secured")))

    one, two = (typical(f"speed: frames/s on {count} of 50 ms") for count in (1, 2))
    dies, hangs, zeros = (f"{float(found[f'faults: {fault}, s'][2]):.1f} s"
                          for fault in ("dies", "hangs", "zeros"))
    return table(["", "Measured"], [
        ["Twelve cameras", f"{typical('speed: frames/s'):.0f} frames/s, "
         f"{typical('speed: share on the accelerator'):.0%} on the accelerator"],
        ["Median time that hyps adds, with one camera", both("added ms")],
        ["CPU time of the hub, broker and gateway per frame",
         both(*(f"CPU ms per frame, {role}" for role in ("hub", "broker", "gateway")))],
        ["One accelerator of 50 ms, and two", f"{one:.1f} and {two:.1f} frames/s"],
        ["Longest pause when it dies, and when it hangs", f"{dies}, {hangs}"],
        ["Time until the workers take over when it returns empty results", zeros],
    ]) + sources("accelerators")


def regions():
    cases = rows("regions", "(.*(?:windows|objects))")
    return table(["One 1080p frame", "One device", "Six", "Speedup"],
                 [[name, median(row), median(row, "b"), number(row["ratio"])]
                  for name, row in cases.items()]) + sources("bench_regions")


def estimates():
    pi4, pi5 = script_rows("estimates-pi4"), script_rows("estimates-pi5")
    wide, small = "1x3x384x640", "1x3x256x416"
    # For each Pi, the network by default, and as --fast computes it.
    cases = {
        "YOLO11n": ["yolo11n", f"yolo11n:{wide}", f"yolo11n:fp16:{wide}"],
        "YOLO26n": ["yolo26n", f"yolo26n:{wide}", f"yolo26n:fp16:{wide}"],
        "YOLO26n, square image": ["yolo26n", "yolo26n", "yolo26n:fp16"],
        "YOLOX-nano": ["yolox_nano", f"yolox_nano:{small}", f"yolox_nano:fp16:{small}"]}
    body = [[label, *(f"{float(row[-1]):.0f} ms"
                      for row in (pi4[usual], pi4[on_pi4], pi5[usual], pi5[on_pi5]))]
            for label, (usual, on_pi4, on_pi5) in cases.items()]
    return (table(["16:9 frames", "Pi 4", "With `--fast`", "Pi 5", "With `--fast`"], body)
            + sources("estimates-pi4", "estimates-pi5"))


def int8():
    results = ("int8-speed", "int8-speed-avx2", "int8-pi5", "int8-accuracy", "split-fast")
    vnni, timed, traced, judged, stream = map(script_rows, results)

    def on_pi(name, suffix):
        return f"{float(traced[name + suffix][-1]):.0f}" if name + suffix in traced else "–"

    names = list(timed)[2:]
    measures = {"ViT-B": "same top class", "DINOv2": "median cosine", "ResNet-50": "same top class",
                "DETR": "mAP", "YOLOX-nano": "mAP"}
    options = ["fp32", "`--fast`", "With `--calibrate`"]
    speedup, = (cells[0] for name, cells in stream.items() if " MB, " in name)
    return "\n".join([
        table(["ms on one x86 thread", *options, "Fastest peer"],
              ([f"{name}, {isa}", *times[name][:4]]
               for isa, times in (("VNNI", vnni), ("AVX2", timed)) for name in names)),
        table(["Estimated ms on a Pi 5", *options],
              ([name, *(on_pi(name, end) for end in ("", "_int8", "_int8_calibrated"))]
               for name in names)),
        table(["On 128 photos", *options],
              ([f"{name}, {measure}", *judged[name]] for name, measure in measures.items())),
        "With `--fast` and VNNI, DETR's stream on six emulated Pis with 160 MB each is "
        f"{float(speedup):.1f} times as fast as on one in fp32.\n"
    ]) + sources(*results)


def ncnn():
    traced, timed = script_rows("ncnn-pi5"), script_rows("ncnn-x86")
    published = {"YOLO11n": 94, "YOLO26n": 67}  # On a Pi 5, by Ultralytics and by Arm.
    body = []
    for label, ms in published.items():
        name = label.lower()
        ours, theirs = traced[name][-1], traced[f"{name} in ncnn"][-1]
        body.append([label, *(f"{float(time):.0f}" for time in (ours, theirs, ms, *timed[name]))])
    return (table(["640 x 640, ms", "Pi 5: hyps", "ncnn", "ncnn, published", "One x86 core: hyps",
                   "ncnn"], body) + sources("ncnn-pi5", "ncnn-x86"))


def accuracy():
    def scores(name):
        return re.findall(r"(?m) ([\d.]+) \|$", (RESULTS / f"{name}.md").read_text())

    (fp32, fp16), (full, scaled) = scores("accuracy-fp16"), scores("accuracy-jpeg")
    return (table(["Option", "mAP without it", "With it"],
                  [["`--precision fp16`", fp32, fp16], ["`jpeg: scaled`", full, scaled]])
            + sources("accuracy-fp16", "accuracy-jpeg"))


def recovery_seconds():
    """The median and the worst time for each failure."""
    single, control = script_rows("recovery"), script_rows("failover")
    cases = {
        "None": "kill -9, bundle in the cache: slowest result before",
        "Worker crashes": "kill -9, bundle in the cache: slowest result after",
        "Worker crashes, with a standby": "kill -9, warm standby: slowest result after",
        "Worker unplugged, with a standby": "cut link, warm standby: slowest result after",
        "Broker restarts": "broker restart: the next answer",
        "Hub restarts": "hub restart, 10000 jobs stored: first result of an unfinished job",
    }
    times = {label: [float(single[name][i]) / 1000 for i in (1, 4)]
             for label, name in cases.items()}
    for label, name in (("Follower unplugged", "unplug_follower"),
                        ("Leader crashes", "kill_leader"), ("Leader unplugged", "unplug_leader")):
        times[label] = [float(cell.split()[0]) for cell in control[name][1:]]
    return times


def recovery():
    times = recovery_seconds()
    typical, worst = zip(*times.values())
    return (table(["Failure", "Median", "Worst"],
                  ([label, *(f"{one:.2g} s" for one in both)] for label, both in times.items()))
            + sources("recovery", "failover")
            + as_link(bars("recovery", "Time to recover", "", "seconds", times,
                           {"median": typical, "worst": worst})))


def vgg16_seconds():
    """By memory limit. Side B is fp32 in a result that also measures fp16."""
    return {limit: value(row, "b" if "b" in row else "a") / 1000
            for limit, row in rows("memory", r"vgg16 in (\d+ MB)").items()}


def memory():
    seconds = vgg16_seconds()
    return (bars("memory", "VGG16 on one worker", "memory limit", "seconds per image", seconds,
                 {"fp32": seconds.values()}).removesuffix("\n") + sources("bench_memory"))


def footprint():
    first = only("cameras", r"\w+, 24 cameras, memory of the first device")
    etcd = script_rows("failover-memory")
    disk = only("cameras-publishers", r"\w+, disk writes per frame beside VGG16")
    return (f"- With 24 cameras, all processes on the first device use {median(first)}.\n"
            f"- A control node needs {etcd['1'][-1]} more than a single hub with one open job, "
            f"and {etcd['12'][-1]} more with twelve jobs.\n"
            f"- For a durable JPEG of {value(disk, 'b') / 1e3:.0f} KB, the hub writes "
            f"{value(disk) / 1e3:.0f} KB. One per second makes "
            f"{value(disk) * 86400 / 1e9:.0f} GB a day.\n"
            + sources("bench_cameras", "failover-memory", "bench_cameras-publishers"))


def camera_memory():
    sizes = {size: row for size, row in script_rows("camera-memory").items() if " x " in size}
    return (table(["H.264 stream", *sizes],
                  [["Memory", *(f"{row[1]} MB" for row in sizes.values())]])
            + sources("camera-memory"))


def headline():
    speedup = float(script_rows("split")["DETR on 6 x 160 MB, stream"][0])
    crash, worst = recovery_seconds()["Worker crashes"]
    silence, _ = recovery_seconds()["Worker unplugged, with a standby"]
    return (f"- Six Pi 5s that share the object detector DETR process {speedup:.1f} times as many "
            "images per second as one Pi 5. Each of the six has too little memory for the whole "
            "model.\n"
            "- A worker's crash hardly delays the results of a small model. The slowest result "
            f"typically takes {crash * 1000:.0f} ms, and took {worst * 1000:.0f} ms in the worst "
            "trial.\n"
            f"- If you unplug a worker, results are delayed by about {silence:.2g} s, provided "
            "that another worker has already loaded its partitions.\n")


# The papers: docs/papers.md and results/README.md.

def hybrid():
    layers = rows("figures", "figure 8: (.*), communication")
    sizes = series("figures", "figure-09", "output")
    cuts = only("figures", "figure 11: communication, 6 V-partitions")
    fc6 = rows("figures", r"figure 12: fc6 in (\d+) H-partitions, both")
    return table(["Figure", "In the paper", "In hyps"], [
        [plot_link("8", "figures", "figure-08"), "Communication follows the feature map's size.",
         f"{median(layers['conv1_2'])} for conv1_2, {median(layers['pool5'])} for pool5"],
        [plot_link("9", "figures", "figure-09"), "Maps are smallest after pooling.",
         f"{number(sizes['conv1_2'])} kB for conv1_2, {number(sizes['pool1'])} kB for pool1"],
        [plot_link("11", "figures", "figure-11"), "Cuts after pooling communicate less.",
         f"{median(cuts)}, against {median(cuts, 'b')} after convolutions"],
        [plot_link("12", "figures", "figure-12"),
         "On one device, 50 slices of fc6 take twice as long as 4.",
         f"On six devices, 50 take {median(fc6['50'])} and 4 take {median(fc6['4'])}."],
    ]) + sources("bench_figures")


def tile_speedups():
    body = [[MODELS[network], links, median(row), f"{row['ratio']:.2f}"]
            for bench, links in (("tiles-100mbit", "100 Mbit/s"), ("tiles-gigabit", "1 Gbit/s"))
            for network, row in rows(bench, "speedup: (.*), default options").items()]
    return (table(["Network", "Links", "One device", "Speedup on six"], body)
            + sources("bench_tiles-100mbit", "bench_tiles-gigabit"))


def tiles():
    bench = "tiles-paper"
    strategies = ["ftp-wst-s", "ftp-steal-reuse", "ftp-share", "modnn"]

    def link(figure, label):
        return plot_link(label, bench, f"deepthings-{figure}-paper")

    def measured(name):
        return [median(only(bench, name.format(strategy))) for strategy in strategies]

    depth = series(bench, "deepthings-15-paper", "tiles")
    operations, latency = (only(bench, f"reuse: 5x5, {what}")["ratio"]
                           for what in ("operations", "latency"))
    return table(["Figure", *(f"`{name}`" for name in strategies), "In the paper"], [
        [link(11, "11: process memory"), *measured("figure 11: {}, memory .*"),
         "23 MB of maps and weights"],
        [link(12, "12: traffic"), *measured("figure 12: {} on 6 .*"),
         "Sharing 13.8 MB, MoDNN 19.6"],
        [link(13, "13: latency"), *measured("figure 13: {} on 6 .*"),
         "DeepThings 6.8 s, MoDNN 8.1"],
        [link(14, "14: images/s"),
         *(number(series(bench, "deepthings-14-paper", name)[6]) for name in strategies),
         "DeepThings 0.20, sharing 0.11, MoDNN 0.12"],
    ]) + (f"\nFusing 4, 8 or 16 layers gives a speedup of {depth[4]:.1f}, {depth[8]:.1f} or "
          f"{depth[16]:.1f} ({link(15, 'figure 15')}). In a 5x5 grid, reusing overlaps leaves "
          f"{operations:.0%} of the operations and {latency:.0%} of the latency; "
          "the paper reports 67% of the latency.\n"
          + sources(f"bench_{bench}"))


def tile_baseline():
    found = rows("tiles-baseline", "baseline: (.*)")
    labels = {"share-tensors": "Sharing tensors", "ftp-share": "`ftp-share`",
              "ftp-wst-s": "`ftp-wst-s`", "ftp-steal-reuse": "`ftp-steal-reuse`",
              "uncut": "Uncut copies"}
    return table(["Six sources", "Throughput", "CPU per image", "Devices busy"], (
        [label, f"{found[way]['ratio']:.2f}", f"{number(found[way]['more']['cpu_ms'])} ms",
         f"{found[way]['more']['busy']:.0%}"] for way, label in labels.items()
    )) + sources("bench_tiles-baseline")


def end_edge():
    links = ("3G", "4G", "WiFi")
    columns = [rows("end_edge", f"(.*), {link}, hub at the end") for link in links]

    head = [plot_link(link, "end_edge", f"end-edge-hub-at-end-{link}-measured") for link in links]
    untrusted = [[case["network"], number(ms["auto"]), number(ms["neurosurgeon"])]
                 for case in result("end_edge")["notes"]["latencies"]
                 if case["air"] == "WiFi" and "untrusted" in case["hub"]
                 and (ms := case.get("measured_ms"))]
    cases = rows("end_edge")
    losses = [f"In the case *{name.replace('hub at the end-with-untrusted-', 'untrusted ')}*, it "
              f"takes {median(row)}, and the best baseline {median(row, 'b')}.\n"
              for name, row in cases.items() if row["ratio"] > 1.05]
    body = [[name, *(number(value(column[name])) for column in columns)] for name in columns[0]]
    return (table(["Network", *head], body)
            + "\nAn untrusted edge may see neither the image nor the result. On WiFi, the "
              "latencies are then:\n\n" + table(["Network", "hyps", "Neurosurgeon"], untrusted)
            + f"\nIn {len(cases) - len(losses)} of all {len(cases)} measured cases, hyps is at "
              f"most 5 % slower than the best baseline.\n{''.join(losses)}"
            + sources("bench_end_edge"))


def cuts():
    found = rows("cuts")

    def wins(gains):
        gains = {name: gain for name, gain in gains.items() if gain > 1.03}
        if not gains:
            return "never"
        best = max(gains, key=gains.get)
        return f"{len(gains)} times, up to {gains[best]:.1f}x ({best.split(': ')[1].split(',')[0]})"

    body = []
    for setting in dict.fromkeys(name.split(":")[0] for name in found):
        cases = {name: row for name, row in found.items() if name.startswith(setting)}
        second = {name: 1 / row["ratio"] for name, row in cases.items() if row["more"]["cuts"] > 1}
        branch = {name: row["more"].get("outside_branches_ms", 0) / value(row)
                  for name, row in cases.items()}
        body.append([f"{setting}, {len(cases)} cases", wins(second), wins(branch)])
    return (table(["Setting", "A second cut wins", "A cut inside a branch wins"], body)
            + sources("bench_cuts"))


def profile():
    layers = rows("profile", "R² of (.*), unseen shapes and loads")
    (count, error), = rows("profile", r"whole networks, mean error over (\d+)").items()
    return (table(["R²", *layers], [
        ["With load", *map(median, layers.values())],
        ["Without", *(median(row, "b") for row in layers.values())],
        ["Paper", *(row.get("aim", "–").split()[-1] for row in layers.values())],
    ]) + f"\nFor {count} whole networks, the predicted CPU time is off by {median(error)} on "
        "average.\n" + sources("bench_profile"))


def split():
    speedups = {name: cells[0] for name, cells in script_rows("split").items() if " MB, " in name}

    def on_devices(load):
        return [float(speedups.get(f"DETR on {count} x 160 MB, {load}", 0)) for count in (2, 4, 6)]

    return (table(["Model and workers", "fp32", "`--fast`"],
                  ([name, speedup, speedups.get(f"{name}, --fast", "–")]
                   for name, speedup in speedups.items() if not name.endswith("--fast")))
            + sources("split")
            + as_link(bars("split", "DETR on emulated Pi 5s", "devices", "speedup", "246",
                           {"without voting": on_devices("stream"),
                            "three replicas": on_devices("three replicas")})))


def wear():
    _, _, *body = ([name, *cells[1:5], f"{cells[5]} MB"]
                   for name, cells in script_rows("wear").items())
    return (table(["", "MB of an image", "MB written per image", "Predicted", "In the status",
                   "The hub's memory"], body) + sources("wear"))


def resume():
    _, _, *rows = script_rows("resume").items()
    body = ([name, *(f"{float(cell):.1f} s" for cell in cells)] for name, cells in rows)
    return table(["The hub is killed", "The job resumes", "It restarts"], body) + sources("resume")


def changing():
    row = only("changing", ".*, while the faster device is loaded")
    return (f"During the load, an image takes {median(row)} with the plan that follows it, and "
            f"{median(row, 'b')} with a fixed plan "
            f"({plot_link('over time', 'changing', 'changing')}).\n" + sources("bench_changing"))


def folder():
    _, _, *body = ([name, cells[0]] for name, cells in script_rows("folder").items())
    return table(["", "Measured"], body) + sources("folder")


def power_cuts():
    rows = script_rows("power-cuts")
    faults = {"first_machine": "Ten power cuts of the only hub's machine, at 2 images/s",
              "broker_with_backlog": "Ten kills of the broker, each a second after 500 images",
              "floating_address": "Eight power cuts of control nodes, with a floating address",
              "follower": "A cut of the leader, and one of the follower that the clients use",
              "unsynced_window": "Ten power cuts at 50 images/s, with syncs 20 ms slower"}
    return (table(["Faults", "Images", "Missing", "Lost in the last second", "Repeated results"],
                  [[text, *rows[name][:4]] for name, text in faults.items()])
            + sources("power-cuts"))


def bursts():
    _, _, *body = ([name, cells[0]] for name, cells in script_rows("bursts").items())
    return table(["", "Measured"], body) + sources("bursts")


def closed():
    header, _, *body = ([name, *cells] for name, cells in script_rows("closed").items())
    return table(header, body) + sources("closed")


BLOCKS = {block.__name__: block for block in (
    headline, cameras, regions, estimates, int8, accuracy, recovery, memory, footprint, hybrid,
    tile_speedups, tiles, tile_baseline, end_edge, cuts, profile, ncnn, accelerators,
    camera_memory, split, folder, power_cuts, bursts, closed, wear, resume, changing)}


def generate(other_blocks: dict[str, Callable[[], str]]) -> dict[Path, str]:
    """Returns the text of each page and plot. Unknown blocks stay as they are."""
    blocks = BLOCKS | other_blocks

    def fill(found):
        if found[1] not in blocks:
            return found[0]
        return f"<!-- figures {found[1]} -->\n{blocks[found[1]]()}<!-- end of figures -->"

    pages = {page: BLOCK.sub(fill, page.read_text())
             for page in [ROOT / "README.md", ROOT / "common/cluster/messaging/README.md",
                          *(ROOT / "docs").glob("*.md"), RESULTS / "README.md"]}
    pages[RESULTS / "README.md"] = pages[RESULTS / "README.md"].replace(f"({LINK}/", "(")
    return pages | plots


if __name__ == "__main__":
    for file, text in generate({}).items():
        file.write_text(text)
