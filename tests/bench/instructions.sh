#!/usr/bin/env bash
# Runs the engine, built for Debian 13, on an emulated Raspberry Pi processor. Prints its instructions, core
# cycles and memory traffic, and the time that a model estimates from them (README.md).
#
#   tests/bench/instructions.sh [--steps]                                      single layers, beside bare XNNPACK
#   tests/bench/instructions.sh [--steps] [--onnxruntime] [--ncnn] NETWORK...  built-in networks, or files in HYPS_NETWORKS
#
# A network may be followed by :fp16 and by an input shape, as in yolo11n:fp16:1x3x384x640.
# --steps lists every step. --onnxruntime adds ONNX Runtime, which takes minutes per network; ONNXRUNTIME names its
# arm64 library, and defaults to the one in the npm package. --ncnn adds PyPI's ncnn for each network
# without a suffix. QEMU_CPU is cortex-a72 (Pi 4, the default) or cortex-a76 (Pi 5).
# This needs the packages qemu-user and llvm-22.
set -euo pipefail
cd "$(dirname "$0")/../.."

steps=() library='' python=''
while [[ ${1:-} == --* ]]; do
  case $1 in
    --steps) steps=(--steps) ;;
    --onnxruntime) library=${ONNXRUNTIME:-$(cd tests/bench && node -p "require.resolve('onnxruntime-node')
      .replace('dist/index.js', 'bin/napi-v6/linux/arm64/libonnxruntime.so.1')")} ;;
    --ncnn) python=$PWD/build/python-arm64 ;;
    *) echo "instructions.sh: unknown option $1; the options are --steps, --onnxruntime and --ncnn" >&2; exit 2 ;;
  esac
  shift
done
for program in qemu-aarch64 llvm-mca-22; do
  command -v $program >/dev/null || { echo "instructions.sh: $program is missing: sudo apt install qemu-user llvm-22" >&2; exit 1; }
done
export QEMU_CPU=${QEMU_CPU:-cortex-a72}

build=build/instructions
deploy/cross/root.sh arm64 13 >&2
deploy/cross/inside.sh build/sysroot-arm64-13 arm64 "
  cmake --preset release -B $build -DHYPS_TESTS=OFF >/dev/null
  cmake --build $build --target bench_instructions
  aarch64-linux-gnu-g++ --sysroot=build/sysroot-arm64-13 -O2 -o $build/bin/onnxruntime tests/bench/instructions/onnxruntime.cpp" >&2
c++ -std=c++23 -O2 -shared -fPIC -o $build/trace.so tests/bench/instructions/trace.cpp
if [[ -n $python && ! -d $python/site/ncnn ]]; then
  deploy/cross/debian.py unpack 13 "$python" --architecture arm64 python3.13 >&2
  python3 -m pip install --quiet --no-deps --target "$python/site" --python-version 3.13 \
    --platform manylinux_2_28_aarch64 --only-binary :all: ncnn >&2
fi

emulate() { tests/support/emulate_pi.sh -plugin $build/trace.so "$@"; }

trace() {
  (($# > 0)) || emulate $build/bin/bench_instructions
  for network; do
    # The extra work of a first run is negligible in fp32, so no warm-up precedes it.
    local cold=--cold warm=''
    [[ $network != *_qdq && $network != *_int8* && $network != *:fp16* ]] || cold='' warm=warm
    emulate $build/bin/bench_instructions $cold --networks "$network"
    if [[ -n $python && $network != *:* ]]; then
      printf '%s in ncnn\tall\t0\t' "$network"
      emulate -E LD_LIBRARY_PATH="$python/usr/lib/aarch64-linux-gnu" -E PYTHONPATH="$python/site" \
        "$python/usr/bin/python3.13" -B tests/bench/ncnn_peer.py trace "$network"
    fi
    [[ -n $library ]] || continue
    printf '%s in ONNX Runtime\tall\t0\t' "$network"
    emulate $build/bin/onnxruntime "$library" "${HYPS_NETWORKS:?set HYPS_NETWORKS to the folder that export.py has filled}/$network.onnx" $warm
  done
}

trace "$@" >$build/trace-"$QEMU_CPU"
tests/bench/instructions/cost.py "${steps[@]}" <$build/trace-"$QEMU_CPU"
