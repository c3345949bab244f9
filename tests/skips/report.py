#!/usr/bin/python3
"""Lists the skipped tests in the given logs. In CI, a skip that expected.txt lacks is an error."""

import os
import re
import sys
from pathlib import Path

GOOGLETEST = re.compile(r": Skipped\n(.*)\n(?:.*\n)*?\[  SKIPPED \] ([^\s,]+)")
SCRIPT = re.compile(r"SKIPPED: (.*)")
UNITTEST = re.compile(r"^OK \(skipped=\d+\)$", re.MULTILINE)
CTEST_TITLE = re.compile(r"^\d+/\d+ Test: (.*)$", re.MULTILINE)

logs = "\n".join(Path(name).read_text(errors="replace") for name in sys.argv[1:])
skips = {f"{test}; {reason or 'no reason given'}" for reason, test in GOOGLETEST.findall(logs)}
skips.update(SCRIPT.findall(logs))
for summary in UNITTEST.finditer(logs):
    titles = CTEST_TITLE.findall(logs, 0, summary.start()) or ["a script"]
    skips.add(f"{titles[-1]}; unittest reports {summary[0]}, and -v shows the reasons")

lines = Path(__file__).with_name("expected.txt").read_text().splitlines()
# The sample files have no public source, so tests/material/download.py cannot supply them.
if Path(os.environ.get("HYPS_ASSETS") or "/nonexistent", "fingerprint.txt").exists():
    lines += ["HYPS_ASSETS has no folder cases beside it$", r"no HYPS_ASSETS/\.\./cases$"]
# A system that mounts only cgroup v2, as GitHub's runners do, cannot offer v1.
if Path("/sys/fs/cgroup/cgroup.controllers").exists():
    lines.append(r"no control groups \(v1, ")
expected = re.compile("|".join(line for line in lines if line and not line.startswith("#")))
unexpected = {skip for skip in skips if not expected.search(skip)}
for skip in sorted(skips):
    print("UNEXPECTED" if skip in unexpected else "expected  ", skip)
if unexpected and os.environ.get("CI"):
    sys.exit(f"{len(unexpected)} unexpected skips. Install what they need.")
