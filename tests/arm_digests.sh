#!/usr/bin/env bash
# Compares the engine's results on an emulated Raspberry Pi 4 and 5 with the digests in
# unit/engine/bits_test.cpp. If one is missing, this prints its row and fails.
set -euo pipefail
cd "$(dirname "$0")/.."
build=build/digests-arm64
deploy/cross/root.sh arm64 13
deploy/cross/inside.sh build/sysroot-arm64-13 arm64 "
  set -o pipefail
  cmake --preset release -B $build -DHYPS_BENCH=OFF >/dev/null
  cmake --build $build --target unit_engine | tail -n 30"
for cpu in cortex-a72 cortex-a76; do
  QEMU_CPU=$cpu tests/support/emulate_pi.sh $build/bin/unit_engine --gtest_filter='Bits.*' | tee $build/test.log
  if grep -q SKIPPED $build/test.log; then exit 1; fi
done
