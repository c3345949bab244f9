#!/usr/bin/env bash
# Exports DETR with the commands of docs/own-model.md, and runs it on a photo. It then compares the trained models that hyps
# builds itself with their libraries. It downloads several GB.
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
bash -ec "$(grep '^    .*exporter' "$root/docs/own-model.md")"
"${HYPS_BIN:-$root/build/release/bin}/hyps" run detr --input 1x3x480x864 --input "$photo" | grep -w dog
export XDG_CACHE_HOME=$PWD/cache
exporter/bin/python -B "$root/tests/pretrained/tensors.py" .
if [[ ! -f $HYPS_ASSETS/coco/boxes.tsv ]]; then
  echo "SKIPPED: the agreement with the libraries; HYPS_ASSETS has no labelled photos"
  exit
fi
# The exporter needs Transformers 4, so the current libraries get an environment of their own.
python3 -m venv libraries
libraries/bin/pip install --upgrade transformers timm onnxruntime opencv-python-headless sentencepiece protobuf
for script in trained sizes photo_search; do libraries/bin/python -B "$root/tests/pretrained/$script.py"; done
