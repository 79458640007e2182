#!/bin/sh
# Regenerates the Protobuf modules with the oldest supported compiler, whose output every later runtime can load.
set -eu
sdk=$(cd "$(dirname "$0")/.." && pwd)
venv=$(mktemp -d)
trap 'rm -rf "$venv"' EXIT
"$sdk/tools/oldest-python.sh" -m venv "$venv"
"$venv/bin/pip" install --quiet --disable-pip-version-check --no-compile -c "$sdk/requirements-oldest.txt" grpcio-tools
"$venv/bin/python" "$sdk/tools/generate.py"
