# shellcheck shell=bash disable=SC2154
# What .ci/run and --all add to tests/run.sh: the other tests, the linters, the sanitizers and the Raspberry Pi package.
# Source it after stages.sh. Call prepare_checks first, and run_other_tests and run_checks once the programs are built.

# What runs under AddressSanitizer. The default set handles bytes from the network.
sanitized=(unit_base unit_bus unit_compression unit_http unit_protocol unit_runtime unit_seal)
# Without --all, not null, alignment, vptr and object-size: they make compiling half as long again, and find little
# that AddressSanitizer does not.
sanitizers=address,bool,bounds,builtin,enum,integer-divide-by-zero,pointer-overflow,return,shift
sanitizers+=,signed-integer-overflow,unreachable
# The number of shards for each program that would otherwise approach the timeout.
declare -A shards=()
if [[ $extent == --all ]]; then
  folders=(tests/unit/*)
  sanitized=("${folders[@]/#tests\/unit\//unit_}" contract_store sim_cluster)
  sanitizers=address,undefined
  shards=([sim_cluster]=4 [unit_engine]=4 [unit_hub]=4)
fi

build_for_checks() {
  # With --all, the tests themselves are instrumented too.
  local all=OFF
  [[ $extent != --all ]] || all=ON
  cmake --preset asan -DHYPS_BENCH=OFF -DHYPS_SANITIZE_TESTS=$all -DHYPS_SANITIZE=$sanitizers
  cmake --build --preset asan --target "${sanitized[@]}"
  [[ $all == OFF ]] || cmake --build --preset asan --target hyps hyps-{gateway,hub,manager,voter,worker} hyps_faults
  cmake --preset tsan -DHYPS_BENCH=OFF
  cmake --build --preset tsan --target unit_runtime unit_bus contract_bus
  IMAGE=no deploy/package.sh arm64 13
}

prepare_checks() {
  # Each version breaks lines differently, and the code follows Debian 12's.
  if clang-format --version | grep -q 'version 14\.'; then
    stage "Formatting" xargs -a <(git ls-files '*.cpp' '*.hpp') clang-format --dry-run -Werror
  else
    skip "formatting, which is checked with clang-format 14 (Debian 12)"
  fi
  # These download their tools, and a download might time out if it got only idle CPU time.
  stage "Linting the scripts" logged env LINT_ONLY=scripts tests/lint/run.sh
  # Nothing depends on clang-tidy, so it also yields to the builds.
  in_background lint chrt --idle 0 env LINT_ONLY=cpp tests/lint/run.sh "$extent"
  in_background builds build_for_checks
}

# Each program starts once per shard, because a start takes half a second there, and there are thousands of tests.
# The simulation is over twenty times slower there, so it runs fewer seeds than in the release build.
run_sanitized() {
  local program shard total runs=() status=0
  for program in "${sanitized[@]}"; do
    total=${shards[$program]:-1}
    for ((shard = 0; shard < total; shard++)); do runs+=("$program" "$shard" "$total"); done
  done
  rm -f build/asan/*.log
  # shellcheck disable=SC2016 # The inner shell expands them.
  printf '%s %s %s\n' "${runs[@]}" |
    HYPS_SEEDS=200 LSAN_OPTIONS=suppressions=$PWD/tests/lsan.supp,print_suppressions=0 \
      xargs -P "$jobs" -L 1 sh -c 'GTEST_SHARD_INDEX=$1 GTEST_TOTAL_SHARDS=$2 \
        timeout 1500 build/asan/bin/$0 >build/asan/$0-$1.log 2>&1 &&
        echo "$0, shard $1, passed" || { grep -vF "[       OK ]" build/asan/$0-$1.log; exit 1; }' || status=$?
  cat build/asan/*.log >>"$log"
  return $status
}

test_conformance() {
  compile_tests all && run_tests "$preset/tests" '^conformance$'
}

test_system() {
  ETCD=${extent:+yes} E2E_REQUIRED=${CI:+1} jobs=$((jobs + 2)) run_tests "$preset/tests/system" . --label-exclude '^main$'
}

test_integration() {
  compile_tests all && jobs=$((jobs + 2)) run_tests "$preset" '^(integration|chaos|contract)$'
}

run_other_tests() {
  stage "Building the library that injects faults" compile_tests hyps_faults
  niceness=10 in_background conformance test_conformance
  stage "The dashboard, the containers, earlier releases, control nodes and the gateway" test_system
  stage "The command line, bad input, whole clusters, kills, chaos and the contracts" test_integration
  stage "Conformance tests" show_background conformance
}

test_threads() {
  TSAN_OPTIONS=suppressions=$PWD/tests/tsan.supp \
    run_tests tsan '^(unit|contract)$' --tests-regex '^(unit_runtime|unit_bus|contract_bus)\.'
}

log_background() { # NAME
  wait_for_background "$1" && logged cat "build/$1.log"
}

run_checks() {
  in_background tools cmake --build "build/$preset" --target benches fuzz_targets
  stage "Building for the sanitizers and for the Raspberry Pi" wait_for_background builds
  niceness=0 in_background package env PACKAGE_CONTROL="${extent:+1}" tests/package/run.sh arm64 13
  stage "AddressSanitizer and UndefinedBehaviorSanitizer" run_sanitized
  stage "Event loop and bus under ThreadSanitizer" test_threads
  stage "The Raspberry Pi package (arm64, Debian 13) on an emulated Cortex-A72" log_background package
  stage "Compiling the benchmarks and the fuzz targets" wait_for_background tools
  stage "Linting the C++ files" log_background lint
}
