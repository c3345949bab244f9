#!/usr/bin/env bash
# Builds hyps in a root of a Debian release, and runs the gateway's tests with that release's ffmpeg,
# Mosquitto and libzmq. It needs root's rights.
#
#   tests/gateway/debian.sh [12|13]     by default 13
set -euo pipefail
cd "$(dirname "$0")/../.."
release=${1:-13}
architecture=$(dpkg --print-architecture)
root=build/root-gateway-$release
build=build/gateway-$release
packages=(ffmpeg mount mosquitto mosquitto-clients curl openssl procps prometheus gir1.2-gst-rtsp-server-1.0
  gstreamer1.0-plugins-good python3-{gi,jinja2,onnx,paho-mqtt,pil,zmq})

deploy/cross/root.sh "$architecture" "$release" "$root"
cp -L /etc/resolv.conf "$root/etc/resolv.conf"
printf '#!/bin/sh\nexit 101\n' >"$root/usr/sbin/policy-rc.d" # The packages must not start services.
chmod +x "$root/usr/sbin/policy-rc.d"
deploy/cross/inside.sh "$root" "$architecture" "
  set -o pipefail
  apt-get update --quiet=2
  DEBIAN_FRONTEND=noninteractive apt-get install --yes --quiet=2 --no-install-recommends ${packages[*]} >/dev/null
  mount -t sysfs -o ro sysfs /sys
  cmake --preset release -B $build -DHYPS_BENCH=OFF >/dev/null
  cmake --build $build --target hyps hyps-{gateway,hub,manager,voter,worker} unit_gateway | tail -n 30
  $build/bin/unit_gateway --gtest_brief=1
  cd tests/gateway
  HYPS_BIN=/src/$build/bin python3 -B -m unittest discover --pattern '*_test.py'"
