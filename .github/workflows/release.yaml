name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: write
  packages: write

jobs:
  release:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: deploy/release.sh build "$GITHUB_REF_NAME"
      - uses: docker/login-action@v3
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      - run: deploy/release.sh publish "$GITHUB_REF_NAME" "ghcr.io/$GITHUB_REPOSITORY"
        env:
          GH_TOKEN: ${{ github.token }}
