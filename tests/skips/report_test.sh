#!/usr/bin/env bash
# An unexpected skip fails in CI, and only there.
set -euo pipefail
report=$(dirname "$0")/report.py
for log in 'page: SKIPPED: no npm' $'a.cpp:1: Skipped\nno npm\n\n[  SKIPPED ] Suite.Test (0 ms)'; do
  [[ $(CI='' "$report" /dev/stdin <<<"$log") == UNEXPECTED*'no npm' ]]
  if CI=true "$report" /dev/stdin <<<"$log" >/dev/null 2>&1; then exit 1; fi
done
[[ $(CI=true "$report" /dev/stdin <<<'SKIPPED: fuzzing; only with --all') == expected* ]]
