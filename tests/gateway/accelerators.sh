#!/usr/bin/env bash
# Runs accelerators.py, and installs its servers from PyPI unless the folder SERVERS_PREFIX already has them.
set -euo pipefail
cd "$(dirname "$0")/../.."
prefix=${SERVERS_PREFIX:-build/servers}
if [[ ! -f ${HYPS_ASSETS:-}/detectors/yolox_nano.onnx ]]; then
  echo "SKIPPED: real inference servers; HYPS_ASSETS has no YOLOX-nano"
  exit
fi
if [[ ! -f $prefix/installed ]]; then
  python3 -m venv "$prefix"
  "$prefix/bin/pip" install -q kserve onnx onnxruntime opencv-python-headless paho-mqtt==1.6.1 pillow pyzmq
  touch "$prefix/installed"
fi
exec "$prefix/bin/python" -B tests/gateway/accelerators.py "$@"
