#!/usr/bin/env bash
# Builds the Debian package of hyps, and the image hyps:ARCH with ffmpeg and etcd as an archive for `docker load`.
# The PC needs Linux on x86-64 or arm64 and Python 3.11, but no root, container engine or emulator.
#
#   deploy/package.sh [arm64|amd64] [12|13]     by default for a Raspberry Pi (arm64) with Debian 12
#   IMAGE=yes …                                 builds the image too; this is the default if Docker runs here
#   IMAGE=no …                                  builds only the package
#   deploy/package.sh --check                   only says why this PC cannot build
set -euo pipefail
cd "$(dirname "$0")/.."
export PYTHONDONTWRITEBYTECODE=1

say() { echo "package.sh: $*"; }
fail() {
  say "$*" >&2
  exit 1
}

# macOS gets this far with bash 3.2.
case "$(uname -s) $(uname -m)" in
  'Linux x86_64' | 'Linux aarch64') ;;
  *) fail "building needs Linux on x86-64 or arm64, and this is $(uname -s) on $(uname -m). Run" \
    "'IMAGE=yes deploy/package.sh arm64 13' on such a machine or in a virtual one, and pass its archive to" \
    "'deploy/cluster.sh up --image FILE'" ;;
esac
python3 -c 'import lzma, ssl, sys; sys.exit(sys.version_info < (3, 11))' 2>/dev/null ||
  fail "building needs Python 3.11 or later with lzma and ssl; install your system's package python3"
[[ ${1:-} != --check ]] || exit 0

target=${1:-arm64}
release=${2:-12}
root=build/sysroot-$target-$release
build=build/package-$target-$release
staged=$build/image
inside() { deploy/cross/inside.sh "$root" "$target" "$1"; }
has_engine() { docker info >/dev/null 2>&1; }
image=${IMAGE:-$(has_engine && echo yes || echo no)}
steps=$([[ $image == no ]] && echo 3 || echo 5) step=0
begin() { say "step $((++step)) of $steps, after $((SECONDS / 60)) min: $*"; }

mkdir -p build
needed_mb=$([[ -e $root ]] && echo 1500 || echo 3000)
free_mb=$(df -Pk build | awk 'END { print int($4 / 1024) }')
((free_mb >= needed_mb)) || fail "building needs $needed_mb MB of disk space, and $PWD/build has $free_mb MB"
trap 'rm -rf "$staged"' EXIT

# deploy/README.md has the measurement behind this estimate.
say "the first build takes about $((2 + 18 / $(nproc))) to $((4 + 36 / $(nproc))) minutes on $(nproc) cores, plus downloads"

# Everything that needs the network or can fail on this PC comes before the compilation.
begin "getting the compiler and the libraries of Debian $release"
deploy/cross/root.sh "$target" "$release"
mkdir -p "$build" "$staged"
# ccache makes the sysroot's path relative, and CMake 3.25 would then misread where the compiler finds its headers.
inside "CCACHE_DISABLE=1 cmake --preset release -B $build --fresh -DHYPS_TESTS=OFF -DHYPS_BENCH=OFF \
  -DHYPS_PACKAGE=$release -DCMAKE_INSTALL_PREFIX=/usr >$build/configure.log 2>&1 || { cat $build/configure.log; exit 1; }"
if [[ $image != no ]]; then
  begin "getting the image's packages"
  mapfile -t packages < <(HYPS_OS_RELEASE=$root/etc/os-release deploy/install.sh list run)
  PATH=$PWD/$root/tools/usr/bin:$PATH deploy/cross/image.py system "$release" "$target" "$staged" "${packages[@]}" \
    etcd-server ffmpeg libnss-mdns
fi

begin "compiling for $target"
inside "cmake --build $build --parallel $(nproc)"

begin "packing the package"
inside "cd $build; rm -f hyps_*.deb; cpack >cpack.log 2>&1 || { cat cpack.log; exit 1; }"
package=$(ls "$build"/hyps_*.deb)
mv "$package" build/
package=build/${package##*/}

if [[ $image != no ]]; then
  begin "packing the image"
  archive=${package%.deb}.image.tar.gz
  inside "dpkg-deb --extract $package $staged"
  deploy/cross/image.py archive "$target" "$staged" "$archive"
  if has_engine; then docker load --quiet --input "$archive"; fi
  say "made $archive"
fi
say "made $package; on a machine: sudo apt install ./${package##*/}"
