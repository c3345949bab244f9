#!/usr/bin/env bash
# Stands in for programs that a page calls and that have done their work here already, or would take too long. What
# they are asked for has to be something that they know.
set -euo pipefail
usage() { sed -n '2,/^[^#]/s/^# *//p' "$ROOT/$1"; }
knows() { # TEXT WORD…
  local word
  for word in "${@:2}"; do
    grep -qwF -e "$word" <<<"$1" || { echo "${0##*/} does not know '$word'" >&2; exit 2; }
  done
}
case $0 in
  */cmake) knows "$(cat "$ROOT/CMakePresets.json") --preset --build build/dev --target -DCMAKE_UNITY_BUILD=OFF -j 1" "$@" ;;
  *package.sh) # ARCHITECTURE RELEASE
    knows "$(usage deploy/package.sh)" "$@"
    touch "build/hyps_0+deb$2_$1.deb"
    ;;
  *run.sh) knows "$(usage tests/run.sh)" tests/run.sh "$@" ;; # which has called this
esac
