#!/usr/bin/env bash
# The Python client (deploy/clients/python): its types and style, and what it does with a cluster of real processes.
#
#   tests/python/run.sh build/release/bin     exit code 77: paho-mqtt for Python is missing
#   PYTHON=FILE …                             another Python than Debian's, as that of a venv with paho-mqtt 2
set -euo pipefail
bin=$(cd "$1" && pwd)
cd "$(dirname "$0")/../.."
client=deploy/clients/python
export HYPS_BIN=$bin PYTHONPATH=$PWD/$client${PYTHONPATH:+:$PYTHONPATH} PYTHONDONTWRITEBYTECODE=1
python=${PYTHON:-/usr/bin/python3}

if ! "$python" -c 'import paho.mqtt.client' 2>/dev/null; then
  echo "SKIPPED: the Python client; there is no paho-mqtt for $python: deploy/install.sh test"
  exit 77
fi
grep -qxF "__version__ = \"$("$bin/hyps" --version)\"" $client/hyps/__init__.py || {
  echo "$client/hyps/__init__.py has another version than hyps" >&2
  exit 1
}
grep -qxF "version = \"$("$bin/hyps" --version)\"" $client/pyproject.toml || {
  echo "$client/pyproject.toml has another version than hyps" >&2
  exit 1
}
if command -v mypy >/dev/null && command -v flake8 >/dev/null; then
  mypy --python-executable "$python" --cache-dir /dev/null --config-file $client/pyproject.toml $client tests/python/client_test.py
  flake8 --max-line-length 100 $client tests/python
  MYPYPATH=tests/bench mypy --strict --follow-imports silent --cache-dir /dev/null docs
  flake8 --max-line-length 160 docs tests/docs tests/k3s
else
  echo "SKIPPED: types and style; mypy or flake8 is missing: deploy/install.sh test"
fi
exec "$python" -m unittest discover --start-directory tests/python --pattern '*_test.py'
