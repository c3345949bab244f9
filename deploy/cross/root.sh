#!/usr/bin/env bash
# Unpacks a sysroot with Debian's libraries and headers for the target. Its folder `tools` gets the same release's
# compiler and build tools for this PC. It needs no root, and does nothing if both are there.
#
#   deploy/cross/root.sh [arm64|amd64] [12|13] [FOLDER]     by default arm64, 12, build/sysroot-ARCH-RELEASE
set -euo pipefail
cd "$(dirname "$0")/../.."

fail() {
  echo "root.sh: $*" >&2
  exit 1
}

target=${1:-arm64}
release=${2:-12}
root=${3:-build/sysroot-$target-$release}
case $target in
  arm64) processor=aarch64 ;;
  amd64) processor=x86_64 ;;
  *) fail "unknown architecture '$target'; there are arm64 and amd64" ;;
esac
[[ $release == 1[23] ]] || fail "unknown release '$release' of Debian; there are 12 and 13"
compiler=g++
[[ $processor == "$(uname -m)" ]] || compiler=g++-${processor/_/-}-linux-gnu

mapfile -t headers < <(deploy/install.sh list build | grep -e '-dev$' -e '^fonts-')
deploy/cross/debian.py unpack "$release" "$root" --architecture "$target" base-files libc6-dev libgomp1 "${headers[@]}"
# The compiler must use the sysroot's C library instead of its own copy.
deploy/cross/debian.py unpack "$release" "$root/tools" --without libc6-dev --without "libc6-dev-$target-cross" \
  "$compiler" ccache cmake dpkg ninja-build openssl
