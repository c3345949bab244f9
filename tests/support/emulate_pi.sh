#!/usr/bin/env bash
# Runs an arm64 program on an emulated Raspberry Pi processor, with the libraries of build/sysroot-arm64-13.
#
#   tests/support/emulate_pi.sh [QEMU_OPTION...] PROGRAM [ARGUMENT...]
#
# QEMU_CPU is cortex-a72 (Pi 4, the default) or cortex-a76 (Pi 5).
set -euo pipefail
build=$(cd "$(dirname "$0")/../../build" && pwd)

export QEMU_CPU=${QEMU_CPU:-cortex-a72}
case $QEMU_CPU in
  cortex-a72) part=0xd08 features='' ;;
  cortex-a76) part=0xd0b features='atomics fphp asimdhp asimdrdm lrcpc dcpop asimddp' ;;
  *) echo "emulate_pi.sh: QEMU_CPU must be cortex-a72 or cortex-a76" >&2; exit 2 ;;
esac

# The libraries choose their kernels from /proc/cpuinfo, which QEMU would take from the host.
machine=$build/$QEMU_CPU
mkdir -p "$machine/proc"
ln -sfn "$build"/sysroot-arm64-13/{lib,usr} "$machine"
for ((cpu = 0; cpu < $(nproc --all); ++cpu)); do
  printf '%s\t: %s\n' processor $cpu Features "fp asimd cpuid $features" 'CPU implementer' 0x41 \
    'CPU architecture' 8 'CPU variant' 0x0 'CPU part' $part 'CPU revision' 3
  echo
done >"$machine/proc/cpuinfo"

# The static emulator cannot load plugins, but it is the one that the other tests install.
exec "$(command -v qemu-aarch64 || echo qemu-aarch64-static)" -L "$machine" "$@"
