#!/usr/bin/env bash
# Runs home_assistant.py, and installs Home Assistant and ntfy unless the folder HOME_PREFIX already has them.
set -euo pipefail
cd "$(dirname "$0")/../.."
export HOME_PREFIX=${HOME_PREFIX:-$PWD/build/home-assistant-2026.12}
if [[ ! -x $HOME_PREFIX/bin/hass ]]; then
  if ! command -v micromamba >/dev/null; then
    echo "SKIPPED: Home Assistant and ntfy; micromamba is not installed"
    exit
  fi
  micromamba create -y -q -p "$HOME_PREFIX" -c conda-forge python=3.14 pip ntfy=2.21
  "$HOME_PREFIX/bin/pip" install --quiet homeassistant==2026.12.4 paho-mqtt==2.1.0 aiohasupervisor==0.11.0
fi
cd tests/gateway
exec /usr/bin/python3 -B -m unittest home_assistant
