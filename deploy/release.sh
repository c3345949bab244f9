#!/usr/bin/env bash
# Builds and publishes a release. The release workflow calls it for a tag.
#
#   deploy/release.sh build TAG            writes the packages, images, wheel and checksums to build/TAG
#   deploy/release.sh publish TAG IMAGE    pushes IMAGE:VERSION and IMAGE:latest, and creates the GitHub release
#   RELEASES=13 …                          builds only for this Debian release
#
# To publish, log in with `docker login` and `gh auth login`, or set GH_TOKEN.
set -euo pipefail
cd "$(dirname "$0")/.."

fail() {
  echo "release.sh: $*" >&2
  exit 2
}

version=$(sed -n 's/^project(hyps VERSION \([0-9.]*\).*/\1/p' CMakeLists.txt)
tag=${2:-}
folder=build/$tag
architectures=(arm64 amd64)

build() {
  grep -qxF "version = \"$version\"" deploy/clients/python/pyproject.toml ||
    fail "the Python client's version is not $version"
  /usr/bin/python3 -c 'import build.env, setuptools, wheel' 2>/dev/null ||
    sudo sh -c 'apt-get update --quiet=2 && apt-get install --yes --quiet=2 python3-build python3-setuptools python3-wheel'
  rm -rf "$folder"
  mkdir -p "$folder"
  local architecture release image
  for release in ${RELEASES:-12 13}; do
    for architecture in "${architectures[@]}"; do
      image=no
      [[ $release != 13 ]] || image=yes
      IMAGE=$image deploy/package.sh "$architecture" "$release"
      cp "build/hyps_$version+deb${release}_$architecture".* "$folder"
    done
  done
  (cd deploy/clients/python && rm -rf build && /usr/bin/python3 -m build --wheel --no-isolation --outdir "../../../$folder" >/dev/null)
  (cd "$folder" && sha256sum hyps* | tee SHA256SUMS)
}

publish() { # IMAGE
  local image=${1,,} architecture name parts=()
  (cd "$folder" && sha256sum --check --quiet SHA256SUMS)
  for architecture in "${architectures[@]}"; do
    parts+=("$image:$version-$architecture")
    docker load --quiet --input "$folder/hyps_$version+deb13_$architecture.image.tar.gz"
    docker tag "hyps:$architecture" "${parts[-1]}"
    docker push --quiet "${parts[-1]}"
  done
  for name in "$version" latest; do
    docker manifest create --amend "$image:$name" "${parts[@]}"
    docker manifest push --purge "$image:$name"
  done
  awk -v version="$version" '/^## / { inside = $2 == version; next } inside' CHANGELOG.md |
    gh release create "$tag" --verify-tag --title "hyps $version" --notes-file - "$folder"/*
}

case ${1:-}:$# in
  build:2 | publish:3) ;;
  *) fail "usage:"$'\n'"$(sed -n 's/^#   /  /p' "$0")" ;;
esac
[[ $tag == "v$version" ]] || fail "the tag is $tag, but CMakeLists.txt has the version $version"
"$1" "${@:3}"
