#!/bin/sh
# Writes the executable DIR/application-java, which runs the application with the SDK of this checkout.
set -eu
rm -f "$1/application-java"
"$(dirname "$0")/../../../tools/sdk" java-bench "$1/.java"
cat >"$1/application-java" <<SCRIPT
#!/bin/sh
exec java -XX:+UseSerialGC -Xms256m --enable-native-access=ALL-UNNAMED -cp '$1/.java/lib/*' bench.Application "\$@"
SCRIPT
chmod +x "$1/application-java"
