#!/usr/bin/env bash
# Makes the Debian package of hyps on any PC with Debian or Ubuntu, in a root of the release it is for, so that
# compiler and libraries are that release's; with a container engine also the image hyps:ARCH, with
# ffmpeg and etcd, and its archive for `docker load`.
#
#   deploy/package.sh [arm64|amd64] [12|13]     by default for a Raspberry Pi (arm64) with Debian 12
#   IMAGE=no …                                  only the package
#   IMAGE=yes …                                 installs a container engine if there is none
#
# The first time takes minutes for the root (deploy/cross/root.sh) and for compiling. Asks sudo for root's
# rights, which working in a root needs.
set -euo pipefail
cd "$(dirname "$0")/.."

fail() {
  echo "package.sh: $*" >&2
  exit 1
}

target=${1:-arm64}
release=${2:-12}
mkdir -p build # It must belong to the caller.
if [[ $(id -u) != 0 ]]; then
  command -v sudo >/dev/null || fail "working in a root needs root's rights: run this as root, or install sudo"
  exec sudo --preserve-env=IMAGE,CCACHE_DIR "$0" "$@"
fi
tools=()
command -v mmdebstrap >/dev/null || tools+=(mmdebstrap)
[[ -e /usr/share/keyrings/debian-archive-keyring.gpg ]] || tools+=(debian-archive-keyring)
if [[ ${IMAGE:-} == yes ]]; then
  command -v docker >/dev/null || tools+=(docker.io)
  # The packages of another architecture are installed under qemu-user.
  [[ $target == "$(dpkg --print-architecture)" || -e /proc/sys/fs/binfmt_misc/qemu-aarch64 ]] ||
    tools+=(qemu-user-static binfmt-support)
fi
if ((${#tools[@]})); then
  echo "package.sh: installing ${tools[*]}"
  apt-get update --quiet=2
  apt-get install --yes --quiet=2 "${tools[@]}" >/dev/null
fi
[[ ${IMAGE:-} != yes ]] || docker info >/dev/null || fail "the image needs a running Docker engine"
root=build/root-$target-$release
build=build/package-$target-$release
deploy/cross/root.sh "$target" "$release"
mkdir -p "$build"

cross=
[[ $target == "$(dpkg --print-architecture)" ]] || cross=-DCMAKE_TOOLCHAIN_FILE=deploy/cross/$target.cmake
echo "package.sh: compiling for Debian $release on $target"
deploy/cross/inside.sh "$root" "$target" "
  cmake --preset release -B $build -DHYPS_TESTS=OFF -DHYPS_BENCH=OFF -DHYPS_PACKAGE=$release \
    -DCMAKE_INSTALL_PREFIX=/usr $cross >$build/configure.log || { cat $build/configure.log; exit 1; }
  cmake --build $build --parallel $(nproc)
  cd $build
  rm -f hyps_*.deb
  cpack >cpack.log || { cat cpack.log; exit 1; }"
package=$(ls "$build"/hyps_*.deb)
mv "$package" build/
package=build/${package##*/}

if [[ ${IMAGE:-} != no ]] && command -v docker >/dev/null && docker info >/dev/null 2>&1; then
  echo "package.sh: making the image hyps:$target"
  suite=$([[ $release == 12 ]] && echo bookworm || echo trixie)
  # Docker's classic builder takes a local image of this name, whatever its architecture.
  base=debian
  [[ -z $cross ]] || base=${target/arm64/arm64v8}/debian
  docker build --platform "linux/$target" --network host --build-arg "BASE=$base" --build-arg "DEBIAN=$suite" \
    --build-arg FFMPEG=yes --build-arg ETCD=yes -f docker/Dockerfile --target runtime -t "hyps-runtime:$target" .
  [[ $(docker image inspect --format '{{.Architecture}}' "hyps-runtime:$target") == "$target" ]] ||
    fail "the local image $base:$suite-slim is not for $target; remove it with 'docker rmi', and try again"
  docker build --platform "linux/$target" -f docker/Dockerfile.prebuilt \
    --build-arg "RUNTIME=hyps-runtime:$target" -t "hyps:$target" "$build/bin"
  archive=${package%.deb}.image.tar.gz
  docker save "hyps:$target" | gzip --no-name >"$archive.part"
  mv "$archive.part" "$archive"
  echo "package.sh: made $archive"
fi
[[ -z ${SUDO_UID:-} ]] || chown -R "$SUDO_UID:${SUDO_GID:-0}" "$build" "${package%.deb}".*
echo "package.sh: made $package; on a machine: sudo apt install ./${package##*/}"
