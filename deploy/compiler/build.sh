#!/usr/bin/env bash
# Builds the programs of a CMake preset. It shows one line of progress, and the compiler's output only after a failure.
#
#   deploy/compiler/build.sh PRESET [OPTIONS OF CMAKE…]     in the checkout's root
set -euo pipefail
preset=${1:?usage: build.sh PRESET [OPTIONS OF CMAKE…]}
mkdir -p build
log=build/$preset.log

# A terminal gets a counter, and a file gets a dot for each step.
show_progress() {
  local line
  printf 'Building '
  while IFS= read -r line; do
    [[ $line =~ ^\[([1-9][0-9]*)/([0-9]+)\] ]] || continue
    if [[ -t 1 ]]; then
      printf '\r\033[KBuilding step %d of %d, after %d:%02d' "${BASH_REMATCH[@]:1}" $((SECONDS / 60)) $((SECONDS % 60))
    else
      printf .
    fi
  done
  echo
}

# The tests have this launcher too. With another, they would compile the demo's programs again.
export CMAKE_CXX_COMPILER_LAUNCHER=$PWD/deploy/ccache.sh
export NINJA_STATUS='[%f/%t] ' CMAKE_BUILD_PARALLEL_LEVEL=${CMAKE_BUILD_PARALLEL_LEVEL:-$(nproc)}
if ! { cmake --preset "$@" && cmake --build "build/$preset" --target programs; } 2>&1 | tee "$log" | show_progress; then
  grep -v '^\[[0-9]' "$log" >&2
  echo "The build failed. Its whole output is in $log." >&2
  exit 1
fi
