#!/bin/sh
# Writes the executable DIR/application-python, which runs application.py with the SDK of this checkout.
set -eu
sdk=$(cd "$(dirname "$0")/.." && pwd)
venv=$1/.python # the go command ignores directories that start with a dot
rm -f "$1/application-python"
[ -x "$venv/bin/pip" ] || python3 -m venv "$venv"
"$venv/bin/pip" install --quiet --disable-pip-version-check -c "$sdk/requirements-dev.txt" \
  asyncpg googleapis-common-protos grpcio protobuf 'psycopg[binary]' pydantic
cat >"$1/application-python" <<SCRIPT
#!/bin/sh
export PYTHONPATH='$sdk/src' PYTHONPYCACHEPREFIX='$venv/pycache' PYTHONDONTWRITEBYTECODE=
exec '$venv/bin/python' '$sdk/bench/application.py' "\$@"
SCRIPT
chmod +x "$1/application-python"
