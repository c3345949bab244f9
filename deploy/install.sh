#!/usr/bin/env bash
# Installs from Debian's own packages what hyps needs, on Debian 12 and 13. Safe to run again; says
# nothing when nothing is missing.
#
#   deploy/install.sh run     what the programs need: libraries and the Mosquitto broker
#   deploy/install.sh build   run, and compilers and headers
#   deploy/install.sh dev     build, and clang and lld for the quicker dev preset
#   deploy/install.sh basic-test   dev, and what tests/run.sh needs: ONNX's test data and a few Python modules
#   deploy/install.sh test    basic-test, and what .ci/run needs: a container engine, a browser, the linters,
#                             libFuzzer, Prometheus and more
#   deploy/install.sh bench   build, and what some benchmarks compare hyps with
#   deploy/install.sh list SET   only prints the packages, as this machine's Debian
#                             calls them (elsewhere: as Debian 12 does)
#
# Debian starts a broker of its own on 127.0.0.1:1883 when it installs Mosquitto. deploy/compose.yaml
# needs that port, so this script turns that broker off, unless the machine already had one. hyps and
# its tests start their own brokers, Prometheus and etcd.
set -euo pipefail

# HYPS_OS_RELEASE: another file that says what this machine runs.
os_release=${HYPS_OS_RELEASE:-/etc/os-release}
word_of() { # NAME: of that file
  # shellcheck disable=SC1090
  [[ ! -r $os_release ]] || (. "$os_release" && echo "${!1:-}")
}
system=$(word_of ID)
release=$(word_of VERSION_ID)

# Libraries whose names hold a version, and what else is called otherwise.
case $system$release in
  debian13)
    versioned=(
      librocksdb9.10 libdnnl3.6 libxnnpack0.20241108 libonnx1t64 libprotobuf32t64
      libpng16-16t64 libzip5 libspdlog1.15 libfmt10 libyaml-cpp0.8 libutf8proc3
      libheif-plugin-libde265 libssl3t64 libcurl4t64
    )
    test_versioned=(docker-cli)
    ;;
  *)
    versioned=(
      librocksdb7.8 libdnnl2 libxnnpack0 libonnx1 libprotobuf32
      libpng16-16 libzip4 libspdlog1.10 libfmt9 libyaml-cpp0.7 libssl3 libutf8proc2 libcurl4
    )
    test_versioned=()
    ;;
esac
run=(
  mosquitto mosquitto-clients curl ca-certificates
  libpaho-mqttpp3-1 libpaho-mqtt1.3 libmosquitto1
  libpthreadpool0 libjpeg62-turbo libwebp7 libheif1 libtiff6 libgif7 libxxhash0 libzstd1
  libprometheus-cpp-core1.0 libzmq5 sentencepiece
  "${versioned[@]}"
)
build=(
  g++ cmake ninja-build ccache pkg-config git
  libpaho-mqttpp-dev libpaho-mqtt-dev libmosquitto-dev mosquitto-dev libssl-dev
  librocksdb-dev
  libdnnl-dev libxnnpack-dev libpthreadpool-dev
  libonnx-dev libprotobuf-dev protobuf-compiler
  libjpeg62-turbo-dev libpng-dev libwebp-dev libheif-dev libtiff-dev libgif-dev libzip-dev
  libstb-dev fonts-dejavu-core
  libspdlog-dev libfmt-dev libyaml-cpp-dev libxxhash-dev libzstd-dev libutf8proc-dev
  libcereal-dev nlohmann-json3-dev libcli11-dev libeigen3-dev
  prometheus-cpp-dev libboost-dev libzmq3-dev libcurl4-openssl-dev
  libgtest-dev libgmock-dev
)
dev=(clang-22 lld)
basic_test=(
  libonnx-testdata python3-onnx python3-numpy python3-pil python3-paho-mqtt procps patch openssl libomp-22-dev
)
test=(
  python3-kubernetes systemd systemd-container
  docker.io docker-compose mmdebstrap
  iproute2 iptables clang-format chromium-headless-shell
  python3-yaml python3-zmq mypy flake8 man-db prometheus
  clang-tidy-22 libclang-rt-22-dev shellcheck qemu-user-static binfmt-support arch-test
  libcivetweb-dev ffmpeg gir1.2-gst-rtsp-server-1.0 gstreamer1.0-plugins-good python3-gi python3-jinja2
  etcd-server keepalived strace e2fsprogs python3-venv zstd time
  ansible-core ansible-lint openssh-client dpkg-dev gnupg gpgv
  "${test_versioned[@]}"
)
bench=(
  libopencv-dnn-dev p7zip python3-opencv qemu-user
)

fail() {
  echo "install.sh: $*" >&2
  exit 1
}

packages_of() {
  case $1 in
    run) printf '%s\n' "${run[@]}" ;;
    build) printf '%s\n' "${run[@]}" "${build[@]}" ;;
    dev) printf '%s\n' "${run[@]}" "${build[@]}" "${dev[@]}" ;;
    basic-test) printf '%s\n' "${run[@]}" "${build[@]}" "${dev[@]}" "${basic_test[@]}" ;;
    test) printf '%s\n' "${run[@]}" "${build[@]}" "${dev[@]}" "${basic_test[@]}" "${test[@]}" ;;
    bench) printf '%s\n' "${run[@]}" "${build[@]}" "${bench[@]}" ;;
    *) fail "unknown set '$1'; there are run, build, dev, basic-test, test and bench" ;;
  esac
}

# Of the packages given, those not installed.
missing_of() {
  local package
  for package in "$@"; do
    [[ $(dpkg-query --show --showformat='${db:Status-Status}' "$package" 2>/dev/null) == installed ]] ||
      echo "$package"
  done
}

require_known_system() {
  local architecture
  architecture=$(dpkg --print-architecture 2>/dev/null) || architecture=unknown
  case $architecture in
    armhf | armel | i386)
      fail "this is a 32-bit system ($architecture), and oneDNN, which computes the networks, exists for" \
        "64 bits only. On a Raspberry Pi 3 or later install Raspberry Pi OS (64-bit)"
      ;;
  esac
  [[ $system$release == debian1[23] ]] ||
    fail "this machine runs '${system:-unknown} ${release}', and these packages are those of Debian 12 and 13" \
      "(bookworm and trixie; Raspberry Pi OS of these releases too). Elsewhere use containers: deploy/compose.yaml"
}

as_root() {
  if [[ $(id -u) == 0 ]]; then
    "$@"
  elif command -v sudo >/dev/null; then
    sudo "$@"
  else
    fail "packages are missing, and installing them needs root: run this as root, or install sudo"
  fi
}

has_broker_service() {
  systemctl is-enabled --quiet mosquitto 2>/dev/null || systemctl is-active --quiet mosquitto 2>/dev/null
}

turn_new_broker_off() {
  has_broker_service || return 0
  echo "install.sh: turning off the broker that Debian has just started on port 1883"
  as_root systemctl --quiet disable --now mosquitto ||
    echo "install.sh: that failed; to free the port, run 'sudo systemctl disable --now mosquitto'" >&2
}

[[ $# -ge 1 ]] || fail "usage: install.sh run|build|dev|basic-test|test|bench"
only_list=no
if [[ $1 == list ]]; then
  only_list=yes
  shift
fi
wanted=()
for set_name in "$@"; do
  list=$(packages_of "$set_name")
  mapfile -t -O "${#wanted[@]}" wanted <<<"$list"
done
if [[ $only_list == yes ]]; then
  printf '%s\n' "${wanted[@]}" | sort -u
  exit
fi

require_known_system
mapfile -t missing < <(missing_of "${wanted[@]}" | sort -u)
[[ ${#missing[@]} != 0 ]] || exit 0
echo "install.sh: installing ${#missing[@]} packages: ${missing[*]}"
# apt may fail after it has started the broker, and the next run would take that for the user's.
if [[ " ${missing[*]} " == *' mosquitto '* ]] && ! has_broker_service; then trap turn_new_broker_off EXIT; fi
as_root apt-get update --quiet=2 ||
  fail "apt-get update failed; is this machine online?"
as_root env DEBIAN_FRONTEND=noninteractive apt-get install --yes --quiet=2 --no-install-recommends \
  -o Dpkg::Use-Pty=0 "${missing[@]}" >/dev/null ||
  fail "apt-get could not install them; see its message above"
