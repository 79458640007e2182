#!/bin/sh
# Creates a virtual environment in a directory (./build by default), and installs the SDK from this checkout.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
into=${1:-$here/build}
python3 -m venv "$into/venv"
"$into/venv/bin/pip" install --quiet --disable-pip-version-check "$here/../../sdk/python"
