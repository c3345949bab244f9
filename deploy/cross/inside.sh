#!/usr/bin/env bash
# Runs a shell command in a root that root.sh has made, with the checkout as /src and with ccache.
# It needs root's rights. Its mounts end with it.
#
#   deploy/cross/inside.sh ROOT ARCHITECTURE COMMAND
set -euo pipefail
cd "$(dirname "$0")/../.."
cache=${CCACHE_DIR:-${HOME:-/root}/.cache/ccache}
mkdir -p "$cache"
# shellcheck disable=SC2016 # expanded by the inner shell
exec unshare --mount --fork --pid --kill-child bash -euc '
  mkdir -p "$1/src" "$1/ccache"
  mount --bind . "$1/src"
  mount --bind "$2" "$1/ccache"
  mount -t proc proc "$1/proc"
  exec chroot "$1" env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/tmp LC_ALL=C.UTF-8 CCACHE_DIR=/ccache \
    CCACHE_BASEDIR=/src CCACHE_NOHASHDIR=1 CCACHE_DEPEND=1 CCACHE_SLOPPINESS=pch_defines,time_macros \
    CMAKE_CXX_COMPILER_LAUNCHER=ccache HYPS_ROOT=/ DEB_HOST_ARCH="$3" bash -euc "cd /src; $4"
' inside "$1" "$cache" "$2" "$3"
