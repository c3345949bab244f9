#!/usr/bin/env bash
# A compiler launcher for CMake. It runs ccache so that clones in different folders share their objects.
set -euo pipefail
root=${0%/deploy/ccache.sh}
# Without the depend mode, ccache confuses precompiled headers whose sources differ only in comments.
export CCACHE_BASEDIR=$root CCACHE_NOHASHDIR=1 CCACHE_DEPEND=1 CCACHE_SLOPPINESS=pch_defines,time_macros

# A header that clang has precompiled refers to its own clone, so it is not cached. For the files that use it, ccache
# reads a checksum of its preprocessed text instead, which is the same in every clone.
if [[ $1 == *clang* ]]; then
  # shellcheck source=deploy/compiler/malloc.sh
  source "$root/deploy/compiler/malloc.sh"
  export CCACHE_PCH_EXTSUM=1
  if [[ $* == *" -x c++-header "* ]]; then
    output=${*: -3:1} # The command ends with: -o OUTPUT -c SOURCE
    "$@" -E -P -dD -w -o - | sed "s|$root/||g" | sha256sum >"$output.sum"
    exec "$@"
  fi
fi

# The units of a unity build name their files by absolute paths. The copy finds them through the include path.
unit=${!#}
if [[ $unit == */Unity/*.cxx ]]; then
  text=$(<"$unit")
  echo "${text//"\"$root/"/\"}" >"${unit%.cxx}.cpp"
  set -- "${@:1:$#-1}" "${unit%.cxx}.cpp"
  [[ "$* " == *" -I$root "* ]] || set -- "$@" "-I$root"
fi
exec ccache "$@"
