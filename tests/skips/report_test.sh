#!/usr/bin/env bash
# An unexpected skip fails in CI, and only there.
set -euo pipefail
report=$(dirname "$0")/report.py
for log in 'page: SKIPPED: no npm' $'a.cpp:1: Skipped\nno npm\n\n[  SKIPPED ] Suite.Test (0 ms)'; do
  [[ $(CI='' "$report" /dev/stdin <<<"$log") == UNEXPECTED*'no npm' ]]
  if CI=true "$report" /dev/stdin <<<"$log" >/dev/null 2>&1; then exit 1; fi
done
[[ $(CI=true "$report" /dev/stdin <<<'SKIPPED: fuzzing; only with --all') == expected* ]]
[[ $(CI='' "$report" /dev/stdin <<<$'1/2 Test: first\nOK\n2/2 Test: second\nOK (skipped=1)') == 'UNEXPECTED second;'* ]]

# The sample files may be missing only beside the downloaded assets.
assets=$(mktemp -d)
trap 'rm -r "$assets"' EXIT
for reason in 'HYPS_ASSETS has no folder cases beside it' 'no HYPS_ASSETS/../cases'; do
  [[ $(CI='' HYPS_ASSETS=$assets "$report" /dev/stdin <<<"SKIPPED: $reason") == UNEXPECTED* ]]
  touch "$assets/fingerprint.txt"
  [[ $(CI=true HYPS_ASSETS=$assets "$report" /dev/stdin <<<"SKIPPED: $reason") == expected* ]]
  rm "$assets/fingerprint.txt"
done
