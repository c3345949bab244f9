#!/usr/bin/env bash
# Tests on emulated Raspberry Pis, on any PC with Debian: an hour and more, so CI does not run it.
#
#   tests/arm64.sh [unit_NAME ...]      unit tests of engine, cnn, image and protocol, unless named
#
# They run on a Cortex-A72 (Raspberry Pi 4) and a Cortex-A53 (3). Then a cluster has a worker of each kind
# of machine, and a liar: it alone is to be named. HYPS_ASSETS and HYPS_ROOT as in tests/run.sh and deploy/README.md.
set -euo pipefail
cd "$(dirname "$0")/.."
programs=("$@")
((${#programs[@]} > 0)) || programs=(unit_engine unit_cnn unit_image unit_protocol)

# arch-test: a test that starts its own program again needs a kernel that knows the emulator.
arch-test arm64 >/dev/null 2>&1 || {
  echo "arm64.sh: sudo apt install qemu-user-static binfmt-support arch-test" >&2
  exit 1
}
if [[ -z ${HYPS_ROOT:-} ]]; then
  deploy/cross/root.sh
  export HYPS_ROOT=$PWD/build/sysroot-arm64-12
fi
cmake --preset arm64 >/dev/null
cmake --build build/arm64 --target "${programs[@]}" hyps-worker

export QEMU_LD_PREFIX=$HYPS_ROOT
for QEMU_CPU in cortex-a72 cortex-a53; do
  export QEMU_CPU
  for program in "${programs[@]}"; do
    printf '\n== %s on a %s\n' "$program" "$QEMU_CPU"
    qemu-aarch64-static "build/arm64/bin/$program" --gtest_brief=1
  done
done

printf '\n== Votes among a PC, a Raspberry Pi and a liar\n'
cmake --preset release -DHYPS_TESTS=ON >/dev/null
cmake --build build/release --target integration_voting hyps-hub hyps-manager hyps-voter hyps-worker
HYPS_ARM64_WORKER="qemu-aarch64-static $PWD/build/arm64/bin/hyps-worker" \
  build/release/bin/integration_voting --gtest_brief=1 --gtest_filter='Mixed.ALiarAmongPisAndPcs*'
