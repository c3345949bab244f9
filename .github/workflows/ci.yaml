name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 360 # Without the caches, it also builds every earlier release.
    # The tests boot machines and start their own container engine, which needs a real file system.
    # With cgroup v2, that engine can limit memory only in the host's cgroup namespace.
    container:
      image: node:26-bookworm
      options: --privileged --init --cgroupns=host
      volumes: [/tmp, /var/tmp]
    env:
      CI: "true" # An unexpected skip is a failure.
      DOCKER_HOST: unix:///nonexistent
      GIT_CONFIG_COUNT: "1"
      GIT_CONFIG_KEY_0: safe.directory
      GIT_CONFIG_VALUE_0: "*"
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # The linters and the earlier releases need the history.
          persist-credentials: false
      - run: deploy/install.sh test
      - uses: azure/setup-kubectl@v4 # Debian 12's is too old for the test of the k3s manifests.
      # Both scripts keep what is still right, so an older cache helps too.
      - uses: actions/cache/restore@v4
        id: material
        with:
          path: build/material
          key: material-bookworm-${{ hashFiles('tests/material/*') }}
          restore-keys: material-bookworm-
      - run: tests/material/download.py
      - run: tests/material/build_release.py
      # The cache is saved before the tests, so that a failure does not discard the builds.
      - uses: actions/cache/save@v4
        if: steps.material.outputs.cache-hit != 'true'
        with:
          path: build/material
          key: ${{ steps.material.outputs.cache-primary-key }}
      - uses: actions/cache/restore@v4
        id: compilers
        with:
          path: |
            ~/.cache/ccache
            ~/.cache/hyps-tidy
          key: compilers-bookworm-${{ github.sha }}
          restore-keys: compilers-bookworm-
      - run: .ci/run
      - uses: actions/cache/save@v4
        if: always() && steps.compilers.outputs.cache-primary-key && steps.compilers.outputs.cache-hit != 'true'
        with:
          path: |
            ~/.cache/ccache
            ~/.cache/hyps-tidy
          key: ${{ steps.compilers.outputs.cache-primary-key }}
