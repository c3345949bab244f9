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
    timeout-minutes: 90
    # The tests boot machines and start their own container engine, which needs a real file system.
    container:
      image: node:20-bookworm
      options: --privileged --init
      volumes: [/tmp, /var/tmp]
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # The linters select files by their history.
          persist-credentials: false
      - run: .ci/run
        env:
          # The runner has no pretrained models and no earlier releases, so tests may be skipped.
          CI: ""
          DOCKER_HOST: unix:///nonexistent
          GIT_CONFIG_COUNT: "1"
          GIT_CONFIG_KEY_0: safe.directory
          GIT_CONFIG_VALUE_0: "*"
