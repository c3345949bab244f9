#!/usr/bin/env bash
# Makes a root that compiles for another machine: Debian's compilers for this one, its libraries and
# headers for the other one. Takes some minutes and 1 GB; does nothing if the root is there.
#
#   deploy/cross/root.sh [arm64|amd64] [12|13] [FOLDER]     by default arm64, 12, build/root-ARCH-RELEASE
set -euo pipefail
cd "$(dirname "$0")/../.."

fail() {
  echo "root.sh: $*" >&2
  exit 1
}

target=${1:-arm64}
release=${2:-12}
root=${3:-build/root-$target-$release}
case $target in arm64 | amd64) ;; *) fail "unknown architecture '$target'; there are arm64 and amd64" ;; esac
case $release in
  12) suite=bookworm ;;
  13) suite=trixie ;;
  *) fail "unknown release '$release' of Debian; there are 12 and 13" ;;
esac
headers=$(deploy/install.sh list build | grep -e '-dev$' -e '^fonts-' | paste -sd,)
if [[ -e $root ]]; then
  for package in ${headers//,/ }; do
    grep -qxF "Package: $package" "$root/var/lib/dpkg/status" ||
      fail "$root lacks $package; delete that folder and run this again"
  done
  exit 0
fi
command -v mmdebstrap >/dev/null || fail "mmdebstrap is missing: sudo apt install mmdebstrap"

here=$(dpkg --print-architecture)
architectures=$here compiler=g++:native
if [[ $target != "$here" ]]; then
  [[ $target == arm64 ]] || fail "only for arm64 can be compiled elsewhere; this machine is $here"
  architectures=$here,$target compiler=g++-aarch64-linux-gnu:native
fi
tools='protobuf-compiler, cmake:native, ninja-build:native, ccache:native, dpkg-dev:native, file:native'

# Debian's links to /lib lead out of a root that is looked at from outside.
# shellcheck disable=SC2016 # expanded by the shell that mmdebstrap starts
links='cd "$1" && find usr/lib -type l -lname "/*" | while read -r link; do
  ln -sfnr ".$(readlink "$link")" "$link"; done'

rm -rf --one-file-system "$root.part" # An interrupted run leaves it behind.
mkdir -p "$(dirname "$root")"
echo "root.sh: making $root: Debian $release, compiles for $target"
mmdebstrap --quiet --variant=apt --architectures="$architectures" \
  --customize-hook="chroot \"\$1\" env DEBIAN_FRONTEND=noninteractive apt-get satisfy --yes --quiet=2 --no-install-recommends \
    --host-architecture $target '$headers, $tools, $compiler' >/dev/null" \
  --customize-hook="$links" "$suite" "$root.part" || {
  rm -rf "$root.part"
  fail "mmdebstrap could not make it; see its message above"
}
mv "$root.part" "$root"
