#!/usr/bin/env bash
# Checks that the programs in a folder open the stored data of earlier releases, and keep the latest one's commands.
#
#   tests/released.sh build/release/bin     exit code 77: there are no earlier releases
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
exec "$check" "$bin"
