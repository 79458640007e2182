#!/bin/sh
# Regenerates the Protobuf modules with the oldest supported compiler, whose output every later runtime can load.
# It needs Python 3.11 or 3.12; PYTHON selects the interpreter.
set -eu
sdk=$(cd "$(dirname "$0")/.." && pwd)
venv=$(mktemp -d)
trap 'rm -rf "$venv"' EXIT
"${PYTHON:-python3}" -m venv "$venv"
"$venv/bin/pip" install --quiet --disable-pip-version-check --no-compile -c "$sdk/requirements-oldest.txt" grpcio-tools
"$venv/bin/python" "$sdk/tools/generate.py"
