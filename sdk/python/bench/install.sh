#!/bin/sh
# Writes DIR/application-python and DIR/production-python, which run the programs here with the SDK of this checkout.
set -eu
sdk=$(cd "$(dirname "$0")/.." && pwd)
venv=$1/.python # the go command ignores directories that start with a dot
rm -f "$1/application-python" "$1/production-python"
[ -x "$venv/bin/pip" ] || python3 -m venv "$venv"
"$venv/bin/pip" install --quiet --disable-pip-version-check -c "$sdk/requirements-dev.txt" \
  asyncpg googleapis-common-protos grpcio protobuf 'psycopg[binary]' pydantic
for program in application production; do
  cat >"$1/$program-python" <<SCRIPT
#!/bin/sh
export PYTHONPATH='$sdk/src' PYTHONPYCACHEPREFIX='$venv/pycache' PYTHONDONTWRITEBYTECODE=
exec '$venv/bin/python' '$sdk/bench/$program.py' "\$@"
SCRIPT
  chmod +x "$1/$program-python"
done
