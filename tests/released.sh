#!/usr/bin/env bash
# Holds the programs of a folder against earlier releases: their stores, programs and commands go on working.
#
#   tests/released.sh build/release/bin     exit code 77: there is nothing to hold them against
#
# It calls released/check if a folder beside the checkout has one. Otherwise it tests the releases that
# tests/material/build_release.py made.
set -euo pipefail
bin=$(cd "$1" && pwd)
cd "$(dirname "$0")/.."
check=$(compgen -G '../*/released/check' | head -n 1 || true)
if [[ -z $check ]]; then
  if ! compgen -G 'build/material/released/*/bin/hyps' >/dev/null; then
    echo "SKIPPED: earlier releases; run tests/material/build_release.py"
    exit 77
  fi
  cd tests/material
  HYPS_BIN=$bin exec /usr/bin/python3 -B -m unittest compatibility_test
fi
for program in "${check%/check}"/*/bin/hyps; do
  "$program" --version >/dev/null 2>&1 && continue
  echo "SKIPPED: earlier releases; their programs do not start on this Debian: $program"
  exit 77
done
# The check starts each cluster in the background, and immediately reads its address from a log that the previous
# cluster used too. If truncating that log is delayed, it uses the old address. A run for each release begins without
# such a log, and in memory the truncation cannot wait for a busy disk.
if [[ $(findmnt -no OPTIONS /dev/shm) != *noexec* && $(df --output=avail /dev/shm | tail -n 1) -gt 2000000 ]]; then
  export TMPDIR=/dev/shm
fi
status=0
for release in "${check%/check}"/*/; do
  # By default, the hub of every release deletes a finished job's checkpoints after a day. Recorded ones are older than
  # that, so the hub must be told to keep them before the check can compare their bytes.
  settings=()
  [[ ! -f $release/said/checkpoints.txt ]] || settings=(HYPS_KEEP_FEATURE_MAPS_HOURS=100000)
  env "${settings[@]}" "$check" "$bin" "$(basename "$release")" || status=$?
done
exit $status
