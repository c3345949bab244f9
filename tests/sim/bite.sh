#!/usr/bin/env bash
# Shows that the simulation bites: puts each bug of tests/sim/bugs into a copy of the tree, builds what
# the simulation needs, and prints the first seed that finds it. Fails if one is not found.
#
#   tests/sim/bite.sh [BUG…]          names without .patch; default: all
#   tests/sim/bite.sh --check         only checks that every patch applies
#   SEEDS=2000                        how many are tried
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
if [[ ${1:-} == --check ]]; then
  for bug in "$root"/tests/sim/bugs/*.patch; do
    patch --dry-run --quiet --force --strip=1 --directory "$root" <"$bug" || { echo "update $bug" >&2; exit 1; }
  done
  exit
fi
copy=$(mktemp -d)
trap 'rm -rf "$copy"' EXIT
export CMAKE_CXX_COMPILER_LAUNCHER=$copy/deploy/ccache.sh

(cd "$root" && git ls-files -z | tar --null --files-from=- -c) | tar -x -C "$copy"
cd "$copy"
cmake --preset release -DHYPS_TESTS=ON -DHYPS_BENCH=OFF >/dev/null
build() { cmake --build build/release --target sim_cluster >build/log 2>&1 || { tail -n 30 build/log >&2; return 1; }; }
build

# The lowest of so many seeds that fails, and what it says. Each shard ends at its first failure.
lowest_failure() { # SEEDS
  tests/sim/many "$1" 2>/dev/null | sed -n 's/^seed \([0-9]*\): \(.*\)/\1 \2/p' | sort -n | head -n 1
}

# A tenth of the seeds finds most bugs, and spares the shards that would run to their end.
first_seed() {
  local seeds=${SEEDS:-2000} found
  found=$(lowest_failure $((seeds / 10)) || true)
  [[ -n $found ]] || found=$(lowest_failure "$seeds")
  echo "$found"
}

bugs=("$@")
[[ ${#bugs[@]} -gt 0 ]] || mapfile -t bugs < <(cd tests/sim/bugs && ls -- *.patch | sed 's/\.patch$//')
missed=0
echo '| bug | first seed | what it says |'
echo '|---|---|---|'
for bug in "${bugs[@]}"; do
  patch --quiet --strip=1 <"tests/sim/bugs/$bug.patch"
  found=
  if ! build; then
    echo "| $bug | **does not build** | |"
    missed=1
  elif found=$(first_seed || true) && [[ -n $found ]]; then
    echo "| $bug | ${found%% *} | ${found#* } |"
  else
    echo "| $bug | **not found** | |"
    missed=1
  fi
  patch --quiet --strip=1 --reverse <"tests/sim/bugs/$bug.patch"
done
exit $missed
