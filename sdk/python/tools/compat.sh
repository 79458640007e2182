#!/bin/sh
# Checks the generated modules, and runs the client tests with the oldest and the newest Python and dependencies.
# It keeps its virtual environments in the directory $1. It needs `gesta` on PATH.
set -eu
mkdir -p "${1:?usage: compat.sh DIRECTORY}"
into=$(cd "$1" && pwd)
cd "$(dirname "$0")/.."

export PIP_DISABLE_PIP_VERSION_CHECK=1
# The environments are recreated, because an existing one would keep its interpreter.
tools/oldest-python.sh -m venv --clear "$into/oldest"
python3 -m venv --clear "$into/newest"

check() {
	venv=$into/$1
	shift
	"$venv/bin/python" -m pip install --quiet --no-compile "$(grep '^pytest==' requirements-dev.txt)" "$@"
	"$venv/bin/python" -c 'import google.protobuf as p, platform; print("Python", platform.python_version(), "protobuf", p.__version__)'
	PYTHONPATH=$PWD/src "$venv/bin/python" -m pytest -q -p no:cacheprovider tests/test_batching.py tests/test_client.py tests/test_entity.py tests/test_hidden_values.py tests/test_pitfalls.py tests/test_protobuf.py tests/test_values.py
}

check oldest -r requirements-oldest.txt
"$into/oldest/bin/python" tools/generate.py --check
# Only Protobuf is unpinned, so that a release of another package cannot change the result.
check newest --upgrade protobuf $(grep -E '^(googleapis-common-protos|grpcio|pydantic)==' requirements-dev.txt)
