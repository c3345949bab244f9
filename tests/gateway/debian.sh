#!/usr/bin/env bash
# Builds hyps in a root of a Debian release, and runs the gateway's tests with that release's ffmpeg,
# Mosquitto and libzmq. It needs root's rights.
#
#   tests/gateway/debian.sh [12|13]     by default 13
set -euo pipefail
cd "$(dirname "$0")/../.."
release=${1:-13}
root=build/root-gateway-$release
build=build/gateway-$release
packages=(ffmpeg mount mosquitto mosquitto-clients curl openssl procps prometheus gir1.2-gst-rtsp-server-1.0
  gstreamer1.0-plugins-good python3-{gi,jinja2,onnx,paho-mqtt,pil,yaml,zmq})

if [[ ! -e $root ]]; then
  # The libraries' names differ between the releases, and their headers depend on them.
  mapfile -t -O ${#packages[@]} packages < <(deploy/install.sh list build | awk '/-dev$/ || !/^lib/')
  rm -rf --one-file-system "$root.part" # An interrupted run leaves it behind.
  mkdir -p build
  mmdebstrap --quiet --variant=apt --include="${packages[*]}" "$([[ $release == 12 ]] && echo bookworm || echo trixie)" "$root.part"
  mv "$root.part" "$root"
fi
# shellcheck disable=SC2016 # The inner shell expands it. The mounts end with that shell.
unshare --mount --fork --pid --kill-child bash -euc '
  mkdir -p "$0/src"
  mount --bind . "$0/src"
  mount -t proc proc "$0/proc"
  exec chroot "$0" env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/tmp LC_ALL=C.UTF-8 bash -euo pipefail -c "$1"' "$root" "
  cd /src
  mount -t sysfs -o ro sysfs /sys
  cmake --preset release -B $build -DHYPS_BENCH=OFF >/dev/null
  cmake --build $build --target hyps hyps-{gateway,hub,manager,voter,worker} unit_gateway | tail -n 30
  $build/bin/unit_gateway --gtest_brief=1
  cd tests/gateway
  HYPS_BIN=/src/$build/bin python3 -B -m unittest discover --pattern '*_test.py'"
