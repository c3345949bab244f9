#!/usr/bin/env python3
"""Prints the files that were added after a commit. Those that have only moved do not count.

Usage: added.py COMMIT
"""
import subprocess
import sys

# Git cannot recognise a file that was both rewritten and moved, so it compares each side of the
# commit that moved the libraries separately.
MOVE = "fb845dee"


def git(*arguments: str) -> list[str]:
    return subprocess.check_output(["git", *arguments], text=True).splitlines()


def added_after(commit: str) -> list[str]:
    added: set[str] = set()
    for step in [commit, MOVE + "^"], [MOVE + "^", MOVE], [MOVE]:
        changes = [line.split("\t") for line in git("diff", "--name-status", "-M", "-l0", *step)]
        arrived = {change[-1] for change in changes
                   if change[0] == "A" or (change[0].startswith("R") and change[1] in added)}
        added = added - {change[1] for change in changes if change[0][0] in "DR"} | arrived
    return sorted(added) + git("ls-files", "--others", "--exclude-standard")


if __name__ == "__main__":
    print(*added_after(sys.argv[1]), sep="\n")
