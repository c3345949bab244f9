#!/usr/bin/env bash
# A compiler launcher for CMake. It runs ccache so that clones in different folders share their objects.
set -euo pipefail
root=${0%/deploy/ccache.sh}
# Without the depend mode, ccache confuses precompiled headers whose sources differ only in comments.
export CCACHE_BASEDIR=$root CCACHE_NOHASHDIR=1 CCACHE_DEPEND=1 CCACHE_SLOPPINESS=pch_defines,time_macros

# A header that clang has precompiled refers to its own clone, and is useless once that is deleted.
if [[ $1 == *clang* && $* == *" -x c++-header "* ]]; then exec "$@"; fi

# The units of a unity build name their files by absolute paths. The copy finds them through the include path.
unit=${!#}
if [[ $unit == */Unity/*.cxx ]]; then
  text=$(<"$unit")
  echo "${text//"\"$root/"/\"}" >"${unit%.cxx}.cpp"
  set -- "${@:1:$#-1}" "${unit%.cxx}.cpp"
  [[ "$* " == *" -I$root "* ]] || set -- "$@" "-I$root"
fi
exec ccache "$@"
