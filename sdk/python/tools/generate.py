"""Generate the Protobuf modules from api/gesta/v1. Run it through generate.sh, which pins the compiler.

With --check, it changes nothing and fails if the checked-in modules are out of date.
"""

import re
import subprocess
import sys
import tempfile
from pathlib import Path

SDK = Path(__file__).resolve().parent.parent
API = SDK.parent.parent / "api"
FILES = [
    "builds",
    "cluster",
    "constraints",
    "consumers",
    "cursors",
    "entities",
    "erasures",
    "owners",
    "event",
    "handlers",
    "log",
    "node",
    "queries",
    "resources",
    "runtime",
    "subscriptions",
]


def protoc(*args: str) -> None:
    files = [f"gesta/v1/{name}.proto" for name in FILES]
    subprocess.run([sys.executable, "-m", "grpc_tools.protoc", f"-I{API}", *args, *files], check=True)


def private(code: str) -> str:
    """Move a module into gestadb._pb and its descriptor pool, where it cannot conflict with an application's stubs."""
    code = code.replace("from gesta.v1 import", "from gestadb._pb import")
    code = code.replace(
        "from google.protobuf import descriptor_pool as _descriptor_pool", "from gestadb._pb import POOL"
    )
    code = code.replace("_descriptor_pool.Default()", "POOL")
    return re.sub(r"'gesta\.v1\.(\w+_pb2)'", r"'gestadb._pb.\1'", code)


def main() -> None:
    with tempfile.TemporaryDirectory() as out:
        protoc(f"--python_out={out}", f"--pyi_out={out}")
        made = Path(out, "gesta/v1")
        wanted = {SDK / "src/gestadb/_pb" / f.name: private(f.read_text()) for f in made.glob("*_pb2.py*")}
    for path, code in sorted(wanted.items()):
        if sys.argv[1:] != ["--check"]:
            path.write_text(code)
        elif not path.exists() or path.read_text() != code:
            sys.exit(f"{path} is out of date; run sdk/python/tools/generate.sh")


if __name__ == "__main__":
    main()
