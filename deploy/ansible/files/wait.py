"""Waits until a machine's worker is online.

Usage: wait.py NAME [member|redundant|single]

With `member`, its control node must be online too. With `redundant`, all three must be.
With `single`, the cluster must have no control nodes any more.
"""
import json
import subprocess
import sys
import time
from typing import Any, Callable

WORKER_TIMEOUT_S = 120
COPY_TIMEOUT_S = 600  # A new control node copies the whole store.


def wait(what: str, timeout_s: int, problem_of: Callable[[Any], str]) -> None:
    deadline = time.monotonic() + timeout_s
    while True:
        run = subprocess.run(["hyps", "get", what, "-o", "json"], stdin=subprocess.DEVNULL,
                             capture_output=True, text=True)
        problem = problem_of(json.loads(run.stdout)) if run.returncode == 0 else run.stderr
        if run.returncode == 0 and not problem:
            return
        if time.monotonic() > deadline:
            sys.exit(f"After {timeout_s} s: {problem}")
        time.sleep(1)


def worker_problem(reply: Any) -> str:
    online = [worker["id"] for worker in reply["workers"] if worker["online"]]
    return "" if sys.argv[1] in online else f"the worker {sys.argv[1]} is not online"


def control_problem(status: Any) -> str:
    control = status.get("control", {})
    if sys.argv[2] == "single":
        return "the cluster still has control nodes" if control else ""
    states = {node["name"]: node["state"] for node in control.get("nodes", [])}
    is_member = states.get(sys.argv[1]) not in (None, "offline")
    if control.get("survives_failure") or (sys.argv[2] == "member" and is_member):
        return ""
    return control.get("problem") or "the cluster does not have three control nodes"


if sys.argv[2:] != ["single"]:
    wait("workers", WORKER_TIMEOUT_S, worker_problem)
if sys.argv[2:]:
    wait("status", COPY_TIMEOUT_S, control_problem)
