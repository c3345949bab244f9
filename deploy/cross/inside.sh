#!/usr/bin/env bash
# Runs a shell command in the checkout, with the tools of a sysroot from root.sh. CMake then compiles for that
# sysroot, and none of this PC's compiler settings apply.
#
#   deploy/cross/inside.sh ROOT ARCHITECTURE COMMAND
set -euo pipefail
cd "$(dirname "$0")/../.."
root=$(cd "$1" && pwd)
exec env -i HOME="$HOME" PATH="$root/tools/usr/bin:$PATH" LC_ALL=C TERM="${TERM:-dumb}" TMPDIR="${TMPDIR:-/tmp}" \
  HYPS_ROOT="$root" HYPS_OS_RELEASE="$root/etc/os-release" DPKG_ROOT="$root" DEB_HOST_ARCH="$2" \
  CMAKE_TOOLCHAIN_FILE="$PWD/deploy/cross/$2.cmake" CMAKE_CXX_COMPILER_LAUNCHER="$PWD/deploy/ccache.sh" \
  CCACHE_DIR="${CCACHE_DIR:-${XDG_CACHE_HOME:-$HOME/.cache}/ccache}" \
  CCACHE_COMPILERCHECK="string:$(sha256sum <"$root/tools/var/lib/dpkg/status")" bash -euc "$3"
