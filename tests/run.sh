#!/usr/bin/env bash
# Builds hyps and runs its tests. On a fresh Debian 12 or 13, it first installs what is missing.
#
#   tests/run.sh            the tests of the libraries, real processes, the dashboard and the containers
#   tests/run.sh --all      also the checks of .ci/run in full, the fuzzers and the long tests; it takes hours
#   tests/run.sh --quick    only the unit, contract, conformance and simulation tests
#   CI=true …               an unexpected skip is a failure (tests/skips/expected.txt)
#   HYPS_ASSETS=DIR …       names the folder of trained models and photos. The default is a folder `assets` in a
#                           folder beside the checkout, or else the downloads (tests/material/README.md).
set -euo pipefail
cd "$(dirname "$0")/.."
case ${1:-} in
  '' | --quick | --all) extent=${1:-} ;;
  *) echo "usage: tests/run.sh [--quick | --all]" >&2; exit 2 ;;
esac
log=build/tests.log
source tests/stages.sh
source tests/checks.sh

finish() {
  report_skips
  say "All tests that ran passed"
  exit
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

say "Installing what is missing"
deploy/install.sh test
[[ $extent != --all ]] || prepare_checks

say "Building the programs"
deploy/compiler/build.sh $preset -DHYPS_TESTS=ON -DHYPS_BENCH=ON

# A second call waits for the first. It also lists the tests, because two runs of ctest must not discover them at once.
compile_tests() {
  flock build/$preset -c "cmake --build build/$preset >build/compiling.log && ctest --test-dir build/$preset -N >/dev/null" ||
    { tail -n 100 build/compiling.log; return 1; }
}

test_libraries() {
  compile_tests
  run_tests $preset/tests '^(unit|conformance|sim)$' # Each concurrent run of ctest needs its own folder.
}

if [[ $extent == --quick ]]; then
  say "Unit, contract, conformance and simulation tests"
  compile_tests
  run_tests $preset '^(unit|contract|conformance|sim)$'
  finish
fi

# Tests of real processes wait about half of the time, so the libraries are tested meanwhile.
cmake --build build/$preset --target hyps_faults
niceness=10 in_background libraries test_libraries

say "The dashboard, the containers, earlier releases, control nodes and the gateway"
ETCD=${extent:+yes} E2E_REQUIRED=${CI:+1} jobs=$((jobs + 2)) run_tests $preset/tests/system .

say "The command line, bad input, whole clusters, kills, chaos and the contracts"
compile_tests
jobs=$((jobs + 2)) run_tests $preset '^(integration|chaos|contract)$'

say "Unit, conformance and simulation tests"
show_background libraries

if [[ $extent == --all ]]; then
  run_checks
  in_background searches search_for_bugs
  niceness=0 in_background soak tests/gateway/soak.py
  long_test "Hubs, gateways and control nodes under the sanitizers" tests/sanitized.sh build/asan/bin
  long_test "20,000 jobs through every fault of the control nodes" tests/failover/run.py --rounds 2 --jobs 20000
  long_test "The history without fencing" tests/failover/run.py --unfenced --rounds 3 delay_commit
  long_test "Two gateways that read one camera" tests/gateway/two_readers.py
  long_test "The cost of the event history" tests/failover/events_test.py
  long_test "The gateway with real clients" tests/gateway/clients.sh
  long_test "Real inference servers" tests/gateway/accelerators.sh
  long_test "The export of DETR, and trained models from Hugging Face" tests/docs/export.sh
  long_test "Home Assistant and ntfy" tests/gateway/home_assistant.sh
  long_test "This machine's Debian package" tests/package/run.sh
  long_test "deploy/cluster.sh on four machines" tests/cluster/run.sh
  long_test "Four streams for 30 minutes" show_background soak
  long_test "Fuzzing, the digests of Raspberry Pis, and the simulation's planted bugs" show_background searches
  if ((${#failed[@]})); then
    printf 'FAILED: %s\n' "${failed[@]}"
    exit 1
  fi
else
  skip "the linters, the sanitizers and the Raspberry Pi package; in .ci/run, and here only with --all"
  skip "the release build, and the long variants in tests/README.md; only with --all"
  skip "tritonclient, Ultralytics, Home Assistant, ntfy and the camera soak test; only with --all"
  skip "the long history of the control nodes, and that without fencing; only with --all"
  skip "the search for the simulation's planted bugs; only with --all"
  skip "fuzzing; only with --all"
  skip "the digests of emulated Raspberry Pis; only with --all"
  skip "this machine's Debian package; only with --all"
  skip "deploy/cluster.sh on four machines; only with --all"
fi

finish
