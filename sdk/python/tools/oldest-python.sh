#!/bin/sh
# Runs the oldest Python that the SDK supports, with the given arguments. The oldest dependencies and Superset need it.
# It uses an interpreter in PATH, or else installs one from conda-forge into bin/.sdk. PYTHON selects another one.
set -eu
[ -z "${PYTHON:-}" ] || exec "$PYTHON" "$@"
sdk=$(cd "$(dirname "$0")/.." && pwd)
version=$(sed -n 's/^requires-python = ">=\(.*\)"$/\1/p' "$sdk/pyproject.toml")
prefix=$sdk/../../bin/.sdk/python$version

# The name alone is not enough: a pyenv shim fails unless its version is selected, and Debian's Python cannot create a
# virtual environment without python3-venv.
IFS=:
for dir in $PATH "$prefix/bin"; do
  if "$dir/python$version" -c 'import ensurepip' 2>/dev/null; then
    exec "$dir/python$version" "$@"
  fi
done

if ! command -v micromamba >/dev/null; then
  echo "cannot find Python $version with venv; add python$version or micromamba to PATH, or set PYTHON" >&2
  exit 1
fi
micromamba create --quiet --yes --prefix "$prefix" --override-channels --channel conda-forge "python=$version" >&2
exec "$prefix/bin/python$version" "$@"
