#!/bin/sh
# Checks the generated modules, and runs the client tests with the oldest and the newest supported dependencies.
# It keeps its virtual environments in the directory $1. It needs `gesta` on PATH, and Python 3.11 or 3.12.
set -eu
mkdir -p "${1:?usage: compat.sh DIRECTORY}"
into=$(cd "$1" && pwd)
cd "$(dirname "$0")/.."

export PIP_DISABLE_PIP_VERSION_CHECK=1
pip=$into/oldest/bin/pip # also installs into the other environment
[ -x "$pip" ] || "${PYTHON:-python3}" -m venv "$into/oldest"
"${PYTHON:-python3}" -m venv --without-pip "$into/newest"

check() {
	venv=$into/$1
	shift
	"$pip" --python "$venv/bin/python" install --quiet --no-compile "$(grep '^pytest==' requirements-dev.txt)" "$@"
	"$venv/bin/python" -c 'import google.protobuf as p; print("protobuf", p.__version__)'
	PYTHONPATH=$PWD/src "$venv/bin/python" -m pytest -q -p no:cacheprovider tests/test_batching.py tests/test_client.py tests/test_entity.py tests/test_hidden_values.py tests/test_pitfalls.py tests/test_protobuf.py tests/test_values.py
}

check oldest -r requirements-oldest.txt
"$into/oldest/bin/python" tools/generate.py --check
# Only Protobuf is unpinned, so that a release of another package cannot change the result.
check newest --upgrade protobuf $(grep -E '^(googleapis-common-protos|grpcio|pydantic)==' requirements-dev.txt)
