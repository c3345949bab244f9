#!/usr/bin/env bash
# Runs clients.py, and installs its libraries from conda-forge unless PYTHON already has them.
set -euo pipefail
cd "$(dirname "$0")/../.."
python=${PYTHON:-build/clients/bin/python}
if [[ ! -x $python ]]; then
  if ! command -v micromamba >/dev/null; then
    echo "SKIPPED: tritonclient and Ultralytics; micromamba is not installed"
    exit
  fi
  micromamba create -y -q -p "$PWD/build/clients" -c conda-forge python=3.12 ultralytics pytorch-cpu torchvision \
    onnx onnxscript onnxruntime tritonclient geventhttpclient python-rapidjson
fi
# Ultralytics reports its use over the network, so it gets only a loopback interface.
YOLO_AUTOINSTALL=false unshare --net sh -c 'ip link set lo up && exec "$@"' sh \
  "$python" -B tests/gateway/clients.py "${HYPS_BIN:-build/release/bin}"
