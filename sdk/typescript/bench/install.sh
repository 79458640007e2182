#!/bin/sh
# Builds the SDK and application.ts in a copy under DIR, and writes the program DIR/application-typescript.
set -eu
mkdir -p "${1:?usage: install.sh DIR}/.typescript" # the go command ignores directories that start with a dot
dir=$(cd "$1" && pwd)
source=$(cd "$(dirname "$0")/.." && pwd)
cd "$dir/.typescript"
rm -rf src bench
cp -R "$source/src" "$source/bench" "$source/package.json" "$source/package-lock.json" "$source/tsconfig.json" .
if ! cmp -s package-lock.json node_modules/.installed; then
  npm ci --ignore-scripts --no-audit --no-fund --loglevel error
  cp package-lock.json node_modules/.installed
fi
npx tsc
npx tsc --ignoreConfig --target es2023 --module nodenext --noCheck --rootDir . --outDir build bench/application.ts
cat >"$dir/application-typescript" <<'END'
#!/bin/sh
exec node "$(dirname "$0")/.typescript/build/bench/application.js" "$@"
END
chmod +x "$dir/application-typescript"
