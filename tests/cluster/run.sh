#!/usr/bin/env bash
# Builds the image and the package, and tests deploy/cluster.sh with them. See README.md.
#
#   tests/cluster/run.sh [TEST...]
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
work=$(mktemp -d /var/tmp/hyps-cluster.XXXXXX)
trap 'rm -rf --one-file-system "$work"' EXIT

if [[ $EUID != 0 ]]; then
  echo "cluster: SKIPPED: the test machines need root"
  exit 0
fi
IMAGE=yes "$root/deploy/package.sh" "$(dpkg --print-architecture)" 13

# The machines have no route out, so the browser tests get their packages now.
export HYPS_PAGE=$work/page
mkdir "$HYPS_PAGE"
cp "$root"/page/package*.json "$root"/tests/page/*.js "$HYPS_PAGE"
(cd "$HYPS_PAGE" && npm ci --silent)

"$root/tests/cluster/cluster_test.py" "$@"
