#!/usr/bin/env bash
# Builds and runs all tests; what CI calls. From a clean clone on a fresh Debian 12 or 13 it installs what is
# missing first.
#
#   tests/run.sh            all tests, linters, the Raspberry Pi package, and some libraries under sanitizers
#   tests/run.sh --all      also every library under sanitizers, the fuzzers and the long tests; it takes hours
#   tests/run.sh --quick    release build, unit, contract, conformance and simulation tests only
#   CI=true …               an unexpected skip is a failure (tests/skips/expected.txt)
#   HYPS_ASSETS=DIR …       with a folder of pretrained models and photos (default: a folder `assets`
#                           in a folder beside the checkout; tests that need it are
#                           skipped, saying so, where there is none)
set -euo pipefail
cd "$(dirname "$0")/.."
case ${1:-} in
  '' | --quick | --all) extent=${1:-} ;;
  *) echo "usage: tests/run.sh [--quick | --all]" >&2; exit 2 ;;
esac
jobs=$(nproc)
begin=$SECONDS

say() { printf '\n== %s (%d s)\n' "$*" $((SECONDS - begin)); }

# The report of skipped tests is made from this log.
log=$PWD/build/tests.log
mkdir -p build
: >"$log"
logged() { "$@" 2>&1 | tee -a "$log"; }
skip() { echo "SKIPPED: $*" >>"$log"; }
finish() {
  say "Skipped"
  tests/skips/report.py "$log"
  say "All tests that ran passed"
  exit
}

say "Installing what is missing"
deploy/install.sh test
# ccache takes a precompiled header only so. A clone in another folder finds little in it: files that are compiled
# together are named with their folder. CCACHE_DEPEND: else it takes one for another that differs in comments only, and the compiler, which compares whole files,
# then reads the headers in it a second time.
export CMAKE_CXX_COMPILER_LAUNCHER=ccache CCACHE_BASEDIR=$PWD CCACHE_NOHASHDIR=1 CCACHE_DEPEND=1 \
  CCACHE_SLOPPINESS=pch_defines,time_macros

if [[ -z ${HYPS_ASSETS:-} ]]; then
  assets=$(ls -d ../*/assets/reference.tsv 2>/dev/null | head -n 1 || true)
  [[ -z $assets ]] || HYPS_ASSETS=$(cd "$(dirname "$assets")" && pwd)
fi
export HYPS_ASSETS=${HYPS_ASSETS:-}

# Every version breaks lines otherwise; the code is as Debian 12's has it.
if clang-format --version | grep -q 'version 14\.'; then
  say "Formatting"
  git ls-files '*.cpp' '*.hpp' | xargs clang-format --dry-run -Werror
else
  skip "formatting, which is checked with clang-format 14 (Debian 12)"
fi

# What runs under AddressSanitizer. The default set handles bytes from the network.
sanitized=(unit_base unit_bus unit_compression unit_http unit_protocol unit_runtime unit_seal)
if [[ $extent == --all ]]; then
  folders=(tests/unit/*)
  sanitized=("${folders[@]/#tests\/unit\//unit_}" contract_store sim_cluster)
fi

# Without --all, not null, alignment, vptr and object-size: they make compiling half as long again, and find little
# that AddressSanitizer does not.
checks=address,bool,bounds,builtin,enum,integer-divide-by-zero,pointer-overflow,return,shift
checks+=,signed-integer-overflow,unreachable
[[ $extent != --all ]] || checks=address,undefined

# Who measures builds the benchmarks; here it is enough that they would compile.
check_benchmarks() {
  ninja -C build/release -t commands benches | grep -F ' -c ' | grep -F /tests/bench/CMakeFiles/ |
    sed -E 's/ -MD -MT [^ ]+ -MF [^ ]+ -o [^ ]+/ -fsyntax-only/' |
    (cd build/release && xargs -d '\n' -P "$jobs" -I{} sh -c '{}')
}

build_the_rest() {
  check_benchmarks
  # With --all, the tests themselves too: else they are the release build's, and ccache has them.
  local all=OFF
  [[ $extent != --all ]] || all=ON
  cmake --preset asan -DHYPS_BENCH=OFF -DHYPS_SANITIZE_TESTS=$all -DHYPS_SANITIZE=$checks
  cmake --build --preset asan --target "${sanitized[@]}"
  [[ $all == OFF ]] || cmake --build --preset asan --target hyps hyps-{gateway,hub,manager,voter,worker} hyps_faults
  cmake --preset tsan -DHYPS_BENCH=OFF
  cmake --build --preset tsan --target unit_runtime unit_bus contract_bus
  if [[ $EUID == 0 ]]; then IMAGE=no deploy/package.sh arm64 13; fi
}

# Runs a command on the CPU time that the tests leave over.
declare -A background=()
trap 'for group in "${background[@]}"; do kill -- "-$group" 2>/dev/null || true; done' EXIT
in_background() { # NAME COMMAND...
  set -m
  (
    renice -n "${niceness:-19}" $BASHPID >/dev/null
    set -e
    "${@:2}"
  ) >"build/$1.log" 2>&1 &
  background[$1]=$!
  set +m
}
wait_for_background() { # NAME
  wait "${background[$1]}" || { tail -n 200 "build/$1.log"; exit 1; }
  unset "background[$1]"
}
show_background() { # NAME
  local status=0
  wait "${background[$1]}" || status=$?
  unset "background[$1]"
  cat "build/$1.log"
  return $status
}

# These take hours together, so a failure does not keep the others from running.
failed=()
long_test() { # TITLE COMMAND...
  say "$1"
  "${@:2}" > >(tee -a "$log") 2>&1 || failed+=("$1")
}

search_for_bugs() {
  local status=0
  # File by file: so built, every file must include what it uses.
  cmake --preset fuzz -DCMAKE_UNITY_BUILD=OFF >/dev/null
  tests/fuzz/run.sh || status=$?
  tests/arm_digests.sh || status=$?
  tests/sim/bite.sh || status=$?
  return $status
}

# Nothing depends on the linters, so they also yield to the builds in the background.
[[ $extent == --quick ]] || in_background lint chrt --idle 0 tests/lint/run.sh

say "Building"
cmake --preset release -DHYPS_TESTS=ON -DHYPS_BENCH=ON >/dev/null
cmake --build --preset release

run_tests() { # PRESET LABELS [more arguments of ctest]
  ctest --test-dir "build/$1" --label-regex "$2" "${@:3}" --parallel "$jobs" --output-on-failure --no-tests=error \
    --timeout 900 | grep -vE '^ *(Start +[0-9]+:|[0-9]+/[0-9]+ Test +#.* Passed )'
  cat "build/$1/Testing/Temporary/LastTest.log" >>"$log"
}

say "Unit, contract and conformance tests"
run_tests release '^(unit|contract|conformance|sim)$'
if [[ $extent == --quick ]]; then finish; fi

# The tests that follow wait more than they compute: meanwhile, what comes after them is built.
in_background builds build_the_rest

say "Real processes: the command line, bad input, whole clusters, kills, chaos, earlier releases"
# They wait more than they compute.
jobs=$((jobs + 1)) run_tests release '^(integration|chaos)$'

say "The page in a browser"
logged tests/page/run.sh

say "Containers"
ETCD=${extent:+yes} E2E_REQUIRED=${CI:+1} logged tests/e2e/run.sh

say "Checking benchmarks; building for sanitizers and for the Raspberry Pi"
wait_for_background builds

say "The Raspberry Pi package (arm64, Debian 13) on an emulated Cortex-A72"
PACKAGE_CONTROL=${extent:+1} logged tests/package/run.sh arm64 13

say "AddressSanitizer and UndefinedBehaviorSanitizer"
# A program in one go: each start takes half a second there, and there are thousands of tests.
# The simulation is over twenty times slower there, so it runs fewer seeds than in the release build.
printf '%s\n' "${sanitized[@]}" | HYPS_SEEDS=200 LSAN_OPTIONS=suppressions=$PWD/tests/lsan.supp,print_suppressions=0 \
  xargs -P "$jobs" -I{} sh -c 'timeout 1500 build/asan/bin/{} >build/asan/{}.log 2>&1 &&
    echo "{} passed" || { grep -vF "[       OK ]" build/asan/{}.log; exit 1; }'
for program in "${sanitized[@]}"; do cat "build/asan/$program.log"; done >>"$log"

say "Event loop and bus under ThreadSanitizer"
TSAN_OPTIONS=suppressions=$PWD/tests/tsan.supp \
  run_tests tsan '^(unit|contract)$' --tests-regex '^(unit_runtime|unit_bus|contract_bus)\.'

say "Linting"
wait_for_background lint
logged cat build/lint.log

if [[ $extent == --all ]]; then
  in_background searches search_for_bugs
  niceness=0 in_background soak tests/gateway/soak.py
  long_test "Hubs, gateways and control nodes under the sanitizers" tests/sanitized.sh build/asan/bin
  long_test "20,000 jobs through every fault of the control nodes" tests/failover/run.py --rounds 2 --jobs 20000
  long_test "The history without fencing" tests/failover/run.py --unfenced --rounds 3 delay_commit
  long_test "The gateway with real clients" tests/gateway/clients.sh
  long_test "This machine's Debian package" tests/package/run.sh
  long_test "deploy/cluster.sh on four machines" tests/cluster/run.sh
  long_test "Four streams for 30 minutes" show_background soak
  long_test "Fuzzing, the digests of Raspberry Pis, and the simulation's planted bugs" show_background searches
  if ((${#failed[@]})); then
    printf 'FAILED: %s\n' "${failed[@]}"
    exit 1
  fi
else
  skip "the other libraries, the store, the simulation and the services under AddressSanitizer; only with --all"
  skip "tritonclient, Ultralytics and the camera soak test; only with --all"
  skip "the long history of the control nodes, and that without fencing; only with --all"
  skip "the search for the simulation's planted bugs; only with --all"
  skip "fuzzing; only with --all"
  skip "the digests of emulated Raspberry Pis; only with --all"
  skip "this machine's Debian package; only with --all"
  skip "deploy/cluster.sh on four machines; only with --all"
fi

finish
