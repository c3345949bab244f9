#!/usr/bin/env bash
# Exports DETR with the commands of docs/models.md, and runs it on a photo. It downloads several GB.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
photo=${HYPS_ASSETS:-}/photos/darknet_dog.jpg
if [[ ! -f $photo ]]; then
  echo "SKIPPED: the export of DETR; HYPS_ASSETS has no photos"
  exit
fi
mkdir -p "$root/build/export"
cd "$root/build/export"
rm -rf detr
bash -ec "$(grep '^    .*exporter' "$root/docs/models.md")"
"${HYPS_BIN:-$root/build/release/bin}/hyps" run detr/model.onnx --input 1x3x480x864 --input "$photo" | grep -w dog
