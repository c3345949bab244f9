# shellcheck shell=bash
# What tests/run.sh and .ci/run share. Source it in the checkout's root, with `log` set to a new file's name,
# and `extent` to the option of tests/run.sh.
jobs=$(nproc)
export CMAKE_CXX_COMPILER_LAUNCHER=$PWD/deploy/ccache.sh CMAKE_BUILD_PARALLEL_LEVEL=${CMAKE_BUILD_PARALLEL_LEVEL:-$jobs}

# Only --all tests the programs as they are packaged, and runs the long variants of the seeded tests.
if [[ ${extent?} == --all ]]; then
  preset=release
  export HYPS_LONG=1
else
  preset=dev
  long_tests=$(grep '^[^#]' tests/long.txt | paste -sd'|')
  export HYPS_SEEDS=${HYPS_SEEDS:-400} HYPS_PLANS=${HYPS_PLANS:-6} HYPS_GRAPHS=${HYPS_GRAPHS:-100}
  export HYPS_SOAK_SECONDS=${HYPS_SOAK_SECONDS:-45}
fi
export HYPS_BIN=$PWD/build/$preset/bin

for assets in ../*/assets build/material/assets; do
  if [[ -z ${HYPS_ASSETS:-} && -d $assets/models ]]; then HYPS_ASSETS=$(cd "$assets" && pwd); fi
done
export HYPS_ASSETS=${HYPS_ASSETS:-}

say() { printf '\n== %s (%d s)\n' "$*" $SECONDS; }

# The report of skipped tests is made from the log.
mkdir -p build
: >"${log:?}"
logged() { "$@" 2>&1 | tee -a "$log"; }
skip() { echo "SKIPPED: $*" >>"$log"; }

# A stage that fails does not keep the later ones from running. Bash ignores `set -e` within its command.
failed=()
stage() { # TITLE COMMAND...
  say "$1"
  "${@:2}" || failed+=("$1")
}
finish() {
  say "Skipped"
  tests/skips/report.py "$log" || failed+=("Unexpected skips")
  if ((${#failed[@]})); then
    printf 'FAILED: %s\n' "${failed[@]}"
    exit 1
  fi
  say "All tests that ran passed"
  exit
}

# It also lists the tests, because two runs of ctest must not discover them at once. A second call waits for the first.
compile_tests() { # TARGET...
  flock "build/$preset" -c "cmake --build build/$preset --target $* >build/compiling.log &&
    ctest --test-dir build/$preset -N >/dev/null 2>&1" || { tail -n 100 build/compiling.log; return 1; }
}

# Of the tests that pass, it lists only those that took at least ten seconds. Concurrent calls need different folders.
run_tests() { # FOLDER_IN_BUILD LABELS [more arguments of ctest]
  local status=0
  ctest --test-dir "build/$1" --label-regex "$2" "${@:3}" --parallel "$jobs" --output-on-failure --no-tests=error \
    --exclude-regex "${long_tests:-^$}" --timeout 900 |
    sed -uE '/^ *(Start +[0-9]+:|[0-9]+\/[0-9]+ Test +#.* Passed +[0-9]\.)/d; s/\.{10,}/.../' || status=$?
  cat "build/$1/Testing/Temporary/LastTest.log" >>"$log"
  return $status
}

# Runs a command on the CPU time that the tests leave over.
declare -A background=()
trap 'kill -- "${background[@]/#/-}" 2>/dev/null || true' EXIT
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
  local status=0
  wait "${background[$1]}" || { status=$?; tail -n 200 "build/$1.log"; }
  unset "background[$1]"
  return $status
}
show_background() { # NAME
  local status=0
  wait "${background[$1]}" || status=$?
  unset "background[$1]"
  cat "build/$1.log"
  return $status
}
