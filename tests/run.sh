#!/usr/bin/env bash
# Builds hyps and runs its tests. On a fresh Debian 12 or 13, it first installs what is missing.
#
#   tests/run.sh            the libraries, the simulation, and the main job with real processes: split, publish, kill, vote
#   tests/run.sh --all      all that .ci/run checks, in full, and the fuzzers and the long tests; it takes hours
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

search_for_bugs() {
  local status=0
  # File by file: so built, every file must include what it uses.
  cmake --preset fuzz -DCMAKE_UNITY_BUILD=OFF >/dev/null
  tests/fuzz/run.sh || status=$?
  tests/arm_digests.sh || status=$?
  tests/sim/bite.sh || status=$?
  return $status
}

test_libraries() {
  compile_tests unit_tests sim_tests && run_tests "$preset/tests" '^(unit|sim)$'
}

test_in_one_process() {
  compile_tests {unit,contract,conformance,sim}_tests && run_tests "$preset" '^(unit|contract|conformance|sim)$'
}

test_main_job() {
  jobs=3 run_tests "$preset/tests/system" '^main$'
}

say "Installing what is missing"
if [[ $extent == --all ]]; then
  deploy/install.sh test
  prepare_checks
else
  deploy/install.sh basic-test
fi

say "Building the programs"
deploy/compiler/build.sh "$preset" -DHYPS_TESTS=ON -DHYPS_BENCH=ON

if [[ $extent == --quick ]]; then
  stage "Unit, contract, conformance and simulation tests" test_in_one_process
  finish
fi

# Tests of real processes wait about half of the time, so the libraries are tested meanwhile.
# With a lower priority, they would starve on a busy machine.
niceness=0 in_background libraries test_libraries
stage "The main job with real processes: split, publish, kill and vote" test_main_job
stage "The libraries and the simulation" show_background libraries

if [[ $extent == --all ]]; then
  run_other_tests
  run_checks
  in_background searches search_for_bugs
  niceness=0 in_background soak tests/gateway/soak.py
  stage "Hubs, gateways and control nodes under the sanitizers" logged tests/sanitized.sh build/asan/bin
  stage "20,000 jobs through every fault of the control nodes" logged tests/failover/run.py --rounds 2 --jobs 20000
  stage "The history without fencing" logged tests/failover/run.py --unfenced --rounds 3 delay_commit
  stage "Two gateways that read one camera" logged tests/gateway/two_readers.py
  stage "The cost of the event history" logged tests/failover/events_test.py
  stage "2,000 mixed photos while the command, the hub and the folder go away" logged tests/recovery/archive.py
  stage "The gateway with real clients" logged tests/gateway/clients.sh
  stage "Real inference servers" logged tests/gateway/accelerators.sh
  stage "The export of DETR, and trained models from Hugging Face" logged tests/docs/export.sh
  stage "Home Assistant and ntfy" logged tests/gateway/home_assistant.sh
  stage "This machine's Debian package" logged tests/package/run.sh
  stage "deploy/cluster.sh on four machines" logged tests/cluster/run.sh
  stage "An upgrade from the latest release" logged tests/cluster/upgrade.sh build/release/bin
  stage "Four streams for 30 minutes" log_background soak
  stage "Fuzzing, the digests of Raspberry Pis, and the simulation's planted bugs" log_background searches
else
  skip "the other tests of real processes and of conformance, the dashboard, the containers, the linters," \
    "the sanitizers and the Raspberry Pi package; in .ci/run, and here only with --all"
  skip "the release build, the long tests, real third-party clients and fuzzing; only with --all"
fi

finish
