#!/usr/bin/env bash
# Counts the instructions of the engine, built for Debian 13, on an emulated Raspberry Pi processor.
#
#   tests/bench/instructions.sh [--steps]               single layers, beside bare XNNPACK
#   tests/bench/instructions.sh [--steps] NETWORK...    files in HYPS_NETWORKS, beside ONNX Runtime
#
# The counts are exact and the same on any machine, but they are not times. --steps lists every step.
# QEMU_CPU is cortex-a72 (Pi 4, the default) or cortex-a76 (Pi 5). ONNXRUNTIME names an arm64 library, and
# defaults to the one in the npm package. This needs root's rights and qemu-user.
set -euo pipefail
cd "$(dirname "$0")/../.."

steps=0
if [[ ${1:-} == --steps ]]; then
  steps=1
  shift
fi
export QEMU_CPU=${QEMU_CPU:-cortex-a72}

build=build/instructions
deploy/cross/root.sh arm64 13 >&2
deploy/cross/inside.sh build/root-arm64-13 arm64 "
  cmake --preset release -B $build -DHYPS_TESTS=OFF -DCMAKE_TOOLCHAIN_FILE=deploy/cross/arm64.cmake >/dev/null
  cmake --build $build --target bench_instructions
  aarch64-linux-gnu-g++ -O2 -o $build/bin/onnxruntime tests/bench/instructions/onnxruntime.cpp" >&2
cc -O2 -shared -fPIC -o $build/count.so tests/bench/instructions/count.c

emulate() { tests/support/emulate_pi.sh -plugin $build/count.so "$@"; }

# Reads the lines of bench_instructions. $1 is ONNX Runtime's count, if there is one.
summarise() {
  awk -F '\t' -v steps=$steps -v peer="${1:-0}" '
    function finish() {
      if (subject == "") return
      if (peer > 0) printf "| %s | %.1f | %.1f | %.2f |\n", subject, engine / 1e6, peer / 1e6, engine / peer
      else printf "| %s | %.2f | %.2f |\n", subject, engine / products, bare / products
    }
    $1 != subject { finish(); subject = $1; products = $3; engine = bare = 0 }
    steps { printf "  %-70s %12d\n", $2, $4 }
    $2 == "bare" { bare = $4; next }
    # Only a layer that stands alone has to reorder its maps.
    $2 ~ /^layer: copy/ { next }
    { engine += $4 }
    END { finish() }'
}

if (($# == 0)); then
  emulate $build/bin/bench_instructions | summarise
  exit
fi
library=${ONNXRUNTIME:-$(cd tests/bench && node -p "require.resolve('onnxruntime-node')
  .replace('dist/index.js', 'bin/napi-v6/linux/arm64/libonnxruntime.so.1')")}
for network; do
  file=${HYPS_NETWORKS:?set HYPS_NETWORKS to the folder that export.py has filled}/$network.onnx
  # The extra work of a first run matters only for the short runs of quantised networks.
  cold=--cold warm=''
  [[ $network != *_qdq ]] || cold='' warm=warm
  # ONNX Runtime's count takes minutes, and changes only with these.
  count=$build/count-$QEMU_CPU-$(cat "$library" "$file" | sha256sum | cut -c 1-16)
  [[ -s $count ]] || emulate $build/bin/onnxruntime "$library" "$file" $warm >"$count"
  emulate $build/bin/bench_instructions $cold --networks "$network" | summarise "$(cat "$count")"
done
