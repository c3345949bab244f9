#!/usr/bin/env bash
# Builds the images and the package, and tests deploy/cluster.sh with them. See README.md.
#
#   tests/cluster/run.sh [TEST...]
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
work=$(mktemp -d /var/tmp/hyps-cluster.XXXXXX)

say() { echo "cluster: $*"; }
fail() {
  echo "cluster: FAILED: $*" >&2
  exit 1
}
skip() {
  say "SKIPPED: $*"
  exit 0
}
# shellcheck source=tests/e2e/engine.sh
source "$root/tests/e2e/engine.sh"
trap 'stop_engine; rm -rf --one-file-system "$work"' EXIT

[[ $EUID == 0 ]] || skip "the test machines need root"
IMAGE=yes "$root/deploy/package.sh" "$(dpkg --print-architecture)" 13

for programs in "$root"/{../*,build/material}/released/f0fbec8/bin; do
  "$programs/hyps" --version >/dev/null 2>&1 || continue
  say "building an image of release 0.7.0"
  start_engine
  make_base_image
  ETCD=yes build_image hyps-0.7.0 prebuilt "$programs"
  export HYPS_OLD_IMAGE=$work/hyps-0.7.0.tar
  docker save --output "$HYPS_OLD_IMAGE" hyps-0.7.0
  break
done
stop_engine

# The machines have no route out, so the browser tests get their packages now.
export HYPS_PAGE=$work/page
mkdir "$HYPS_PAGE"
cp "$root"/page/package*.json "$root"/tests/page/*.js "$HYPS_PAGE"
(cd "$HYPS_PAGE" && npm ci --silent)

"$root/tests/cluster/cluster_test.py" "$@"
