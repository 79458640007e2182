#!/bin/sh
# Installs a virtual environment and the stubs generated from the .proto files into a directory. Does nothing if they
# are already installed for the same files.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
protocol=$(cd "$here/../../../proto" && pwd)
into=$1
want=$(cat "$here/requirements.txt" "$protocol"/chief_of_state/v1/*.proto | cksum)
[ "$(cat "$into/done" 2>/dev/null || true)" = "$want" ] && exit 0
mkdir -p "$into/stubs"
python3 -m venv "$into/venv"
"$into/venv/bin/pip" install --quiet --disable-pip-version-check -r "$here/requirements.txt"
cd "$protocol"
"$into/venv/bin/python" -m grpc_tools.protoc -I . --python_out="$into/stubs" --grpc_python_out="$into/stubs" chief_of_state/v1/*.proto
echo "$want" >"$into/done"
