#!/bin/sh
# Writes the executable DIR/library-python, which runs Python with the SDK of this checkout and what both libraries need.
set -eu
root=$(cd "$(dirname "$0")/../.." && pwd)
venv=$1/.python # shared with the SDK's benchmark
rm -f "$1/library-python"
[ -x "$venv/bin/pip" ] || python3 -m venv "$venv"
"$venv/bin/pip" install --quiet --disable-pip-version-check -c "$root/sdk/python/requirements-dev.txt" \
  -r "$root/examples/library/requirements.txt" asyncpg googleapis-common-protos grpcio protobuf pydantic
cat >"$1/library-python" <<SCRIPT
#!/bin/sh
PYTHONPATH='$root/sdk/python/src' PYTHONPYCACHEPREFIX='$venv/pycache' exec '$venv/bin/python' "\$@"
SCRIPT
chmod +x "$1/library-python"
