#!/usr/bin/env bash
# Makes images of the latest release's programs and of those in BIN, and upgrades clusters from one to the other.
#
#   tests/cluster/upgrade.sh BIN [TEST...]
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
bin=$(cd "$1" && pwd)
work=$(mktemp -d /var/tmp/hyps-upgrade.XXXXXX)

say() { echo "upgrade: $*"; }
fail() {
  echo "upgrade: FAILED: $*" >&2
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
read -r commit version < <(tail -n 1 "$root/tests/material/releases.txt")
for old_bin in "$root"/{../*,build/material}/released/"$commit"/bin ''; do
  [[ -n $old_bin ]] || skip "the programs of $version do not start here; run tests/material/build_release.py $version"
  if "$old_bin/hyps" --version >/dev/null 2>&1; then break; fi
done

export HYPS_OLD_CLONE=$work/clone HYPS_OLD=$work/old.tar HYPS_NEW=$work/new.tar
mkdir "$HYPS_OLD_CLONE"
git -C "$root" archive "$commit" | tar -C "$HYPS_OLD_CLONE" --extract

say "building the images"
start_engine
make_base_image
root=$HYPS_OLD_CLONE ETCD=yes build_image hyps-upgrade-old prebuilt "$old_bin"
ETCD=yes build_image hyps-upgrade-new prebuilt "$bin"
docker save --output "$HYPS_OLD" hyps-upgrade-old
docker save --output "$HYPS_NEW" hyps-upgrade-new
docker image rm hyps-upgrade-old hyps-upgrade-new >/dev/null
stop_engine

"$root/tests/cluster/upgrade_test.py" "${@:2}"
