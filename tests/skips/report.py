#!/usr/bin/python3
"""Lists the skipped tests in the given logs. In CI, a skip that expected.txt lacks is an error."""

import os
import re
import sys
from pathlib import Path

GOOGLETEST = re.compile(r": Skipped\n(.*)\n(?:.*\n)*?\[  SKIPPED \] ([^\s,]+)")
SCRIPT = re.compile(r"SKIPPED: (.*)")

logs = "\n".join(Path(name).read_text(errors="replace") for name in sys.argv[1:])
skips = {f"{test}; {reason or 'no reason given'}" for reason, test in GOOGLETEST.findall(logs)}
skips.update(SCRIPT.findall(logs))
lines = Path(__file__).with_name("expected.txt").read_text().splitlines()
expected = re.compile("|".join(line for line in lines if line and not line.startswith("#")))
unexpected = {skip for skip in skips if not expected.search(skip)}
for skip in sorted(skips):
    print("UNEXPECTED" if skip in unexpected else "expected  ", skip)
if unexpected and os.environ.get("CI"):
    sys.exit(f"{len(unexpected)} unexpected skips. Install what they need.")
