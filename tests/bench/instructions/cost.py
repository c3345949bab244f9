#!/usr/bin/python3
"""Turns traces into instructions, core cycles, memory traffic and an estimated time on a Pi.

A trace has one line per step, with fields separated by tabs: the subject, the step, the subject's
multiply-adds, the bytes that passed each cache, and the executed blocks as RUNS:HEXADECIMAL_CODE.
../README.md explains the model.
"""

import argparse
import os
import re
import subprocess
import sys
from collections import defaultdict
from typing import Iterable, NamedTuple

FEATURES = "-mattr=+v8.2a,+fullfp16,+dotprod,+rcpc,+crypto"
# llvm-mca rejects these, or has no throughput for them.
UNPRICED = re.compile(r"svc|mrs|msr|dc|dmb|dsb|isb|hint|bti|paci|auti|cas|swp|ldadd")
# A comment about an operand may precede the encoding, on a line of its own.
LISTED = re.compile(r"^\s*(.*?)\s*//(?:.*\n\s*//)*? encoding: \[(.*?)\]", re.MULTILINE)


class Cost(NamedTuple):
    """All in millions."""
    instructions: float
    cycles: float
    past_256k: float
    past_1m: float
    past_2m: float


class Board(NamedTuple):
    name: str
    scheduler: str  # llvm-mca's model of the core
    dispatch: int
    ms_per_cycles: float
    ms_per_mb: float
    traffic: str  # the field of Cost that the time depends on

    def milliseconds(self, cost: Cost) -> float:
        megabytes: float = getattr(cost, self.traffic)
        return self.ms_per_cycles * cost.cycles + self.ms_per_mb * megabytes


BOARDS = {"cortex-a72": Board("Pi 4", "cortex-a72", 3, 0.76 / 7.2, 0.163, "past_256k"),
          "cortex-a76": Board("Pi 5", "neoverse-n1", 4, 1.34 / 9.6, 0.093, "past_2m")}


class Step(NamedTuple):
    subject: str
    name: str
    products: float
    traffic: list[int]
    blocks: list[tuple[int, str]]


def parse(line: str) -> Step:
    subject, name, products, *traffic, blocks = line.rstrip("\n").split("\t")
    pairs = [block.split(":") for block in blocks.split()]
    return Step(subject, name, float(products), list(map(int, traffic)),
                [(int(runs), code) for runs, code in pairs])


def llvm(tool: str, arguments: list[str], source: str) -> str:
    return subprocess.run([f"{tool}-22", FEATURES, *arguments], input=source, text=True,
                          capture_output=True, check=True).stdout


def words_of(block: str) -> list[str]:
    return re.findall("........", block)


def disassemble(words: Iterable[str]) -> dict[str, str]:
    source = "".join(f"[{' '.join(map(hex, bytes.fromhex(word)[::-1]))}]\n" for word in words)
    listing = llvm("llvm-mc", ["--disassemble", "-triple=aarch64", "--show-encoding"], source)
    texts = {}
    for text, encoding in LISTED.findall(listing):
        word = bytes(int(byte, 16) for byte in encoding.split(","))[::-1].hex()
        is_call = re.match(r"blr?\s", text)  # llvm-mca would assume that it takes 100 cycles.
        texts[word] = "nop" if UNPRICED.match(text) else "b #4" if is_call else text
    return texts


def cycles_of(blocks: list[str], board: Board) -> dict[str, float]:
    """Each block's cycles if no instruction waits for another or for memory."""
    texts = disassemble({word for block in blocks for word in words_of(block)})
    bodies = ("\n".join(texts.get(word, "nop") for word in words_of(block)) for block in blocks)
    source = "".join(f"# LLVM-MCA-BEGIN\n{body}\n# LLVM-MCA-END\n" for body in bodies)
    options = ["-mtriple=aarch64", f"-mcpu={board.scheduler}", f"-dispatch={board.dispatch}",
               "-iterations=1", "-skip-unsupported-instructions=any", "-all-views=0",
               "-summary-view"]
    cycles = re.findall(r"Block RThroughput: (\S+)", llvm("llvm-mca", options, source))
    return dict(zip(blocks, map(float, cycles), strict=True))


def cost_of(steps: list[Step], cycles: dict[str, float]) -> Cost:
    blocks = [block for step in steps for block in step.blocks]
    return Cost(sum(runs * len(code) // 8 for runs, code in blocks) / 1e6,
                sum(runs * cycles[code] for runs, code in blocks) / 1e6,
                *(sum(of_cache) / 1e6 for of_cache in zip(*(step.traffic for step in steps))))


def print_row(*cells: str) -> None:
    print("| " + " | ".join(cells) + " |")


def print_heading(*cells: str) -> None:
    print_row(*cells)
    print("|---" * len(cells) + "|")


def print_layers(subjects: dict[str, list[Step]], cycles: dict[str, float]) -> None:
    print_heading("Instructions per multiply-add", "hyps", "XNNPACK alone")
    for subject, steps in subjects.items():
        # Only a layer that stands alone has to reorder its maps.
        engine = [step for step in steps if not step.name.startswith(("bare", "layer: copy"))]
        bare = [step for step in steps if step.name == "bare"]
        counts = (cost_of(part, cycles).instructions * 1e6 for part in (engine, bare))
        print_row(subject, *(f"{count / steps[0].products:.2f}" for count in counts))


def print_networks(subjects: dict[str, list[Step]], cycles: dict[str, float], board: Board,
                   each_step: bool) -> None:
    print_heading(board.name, "Instructions (M)", "Core cycles (M)", "MB past 256 KB", "1 MB",
                  "2 MB", "Estimated ms")
    digits = 2 if each_step else 1
    for subject, steps in subjects.items():
        for name, part in [(step.name, [step]) for step in steps if each_step] + [(subject, steps)]:
            cost = cost_of(part, cycles)
            print_row(name, *(f"{value:.{digits}f}" for value in (*cost, board.milliseconds(cost))))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--steps", action="store_true", help="list every step")
    each_step = parser.parse_args().steps
    board = BOARDS[os.environ.get("QEMU_CPU", "cortex-a72")]
    steps = [parse(line) for line in sys.stdin]
    if not steps:
        sys.exit("cost.py: the trace is empty")
    cycles = cycles_of(list({code for step in steps for _, code in step.blocks}), board)
    subjects: dict[str, list[Step]] = defaultdict(list)
    for step in steps:
        subjects[step.subject].append(step)
    if not each_step and any(step.name == "bare" for step in steps):
        print_layers(subjects, cycles)
    else:
        print_networks(subjects, cycles, board, each_step)


if __name__ == "__main__":
    main()
