"""Test helpers: tests of one entity or of several, which need no server, and a real node for integration tests."""

import asyncio
import contextlib
import http.client
import importlib.metadata
import json
import os
import shutil
import subprocess
import tempfile
import time
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any

from gestadb._async import AsyncClient
from gestadb._errors import GestaError
from gestadb._given import Given, When, given
from gestadb._sync import Client
from gestadb._world import Kind, PendingTimer, World

__all__ = ["Given", "Kind", "PendingTimer", "Server", "When", "World", "given", "server"]


@dataclass(frozen=True)
class Server:
    """A running node."""

    addr: str
    """The gRPC address, as HOST:PORT."""
    url: str
    """The base URL of the HTTP API."""
    data: Path
    """The data directory."""

    def client(self, timeout: float = 30.0, *, strict: bool = False, reveal_hidden: bool = False) -> Client:
        """Return a client without the credentials of the environment."""
        return Client(self.addr, token="", tls=False, timeout=timeout, strict=strict, reveal_hidden=reveal_hidden)

    def async_client(self, timeout: float = 30.0, *, strict: bool = False, reveal_hidden: bool = False) -> AsyncClient:
        """Return an async client without the credentials of the environment."""
        return AsyncClient(self.addr, token="", tls=False, timeout=timeout, strict=strict, reveal_hidden=reveal_hidden)

    def advance(self, duration: float | timedelta) -> datetime:
        """Move the timers' clock forward, wait until all due actions have been delivered, and return the new time."""
        seconds = duration.total_seconds() if isinstance(duration, timedelta) else duration
        body, headers = json.dumps({"duration_seconds": seconds}), {"Content-Type": "application/json"}
        with contextlib.closing(http.client.HTTPConnection(self.url.removeprefix("http://"))) as connection:
            connection.request("POST", "/v1/timers/advance", body, headers)
            response = connection.getresponse()
            result = json.load(response)
        if response.status != http.HTTPStatus.OK:
            raise GestaError(result["code"], result["detail"])
        return datetime.fromisoformat(result["now"])

    async def async_advance(self, duration: float | timedelta) -> datetime:
        """Call `advance` without blocking the event loop, in which a handler may be running."""
        return await asyncio.to_thread(self.advance, duration)


@contextlib.contextmanager
def server(*args: str, binary: str | os.PathLike[str] = "gesta", timeout: float = 60.0) -> Iterator[Server]:
    """Run `gesta serve` with these additional arguments, on free ports and with a temporary data directory.

    The program is searched for in PATH, and then in the installed package gestadb-server.
    """
    program = _find_program(os.fspath(binary))
    env = {name: value for name, value in os.environ.items() if not name.startswith("GESTA_")}
    env["GESTA_TIMERS_TEST_CLOCK"] = "true"
    with tempfile.TemporaryDirectory(prefix="gesta-") as directory:
        data, log = Path(directory, "data"), Path(directory, "log")
        command = [program, "serve", f"--data={data}", "--grpc=127.0.0.1:0", "--http=127.0.0.1:0", "--log-format=json"]
        with log.open("wb") as output:
            process = subprocess.Popen(
                [*command, *args], stdin=subprocess.DEVNULL, stdout=output, stderr=output, env=env
            )
        try:
            ready = _await_ready(process, log, timeout)
            yield Server(ready["grpc"], "http://" + ready["http"], data)
        finally:
            process.kill()  # the data is discarded, so there is no reason to wait for open calls
            process.wait()


def _find_program(binary: str) -> str:
    # PATH lacks the package's program if the environment is not activated, as in `.venv/bin/pytest`.
    program = shutil.which(binary) or shutil.which(binary, path=_package_directory())
    if program is None:
        raise FileNotFoundError(
            f"cannot find the program {binary}; add it to PATH, pass binary, or install the server's wheel: "
            "run `make packages` in a clone of Gesta, and then `pip install CLONE/dist/local/*.whl`"
        )
    return program


def _package_directory() -> str:
    """Return the directory in which the package gestadb-server has installed its program, or "" if there is none."""
    try:
        files = importlib.metadata.files("gestadb-server") or []
    except importlib.metadata.PackageNotFoundError:
        return ""
    for file in files:
        if file.name in ("gesta", "gesta.exe"):
            return str(Path(file.locate()).resolve().parent)
    return ""


def _await_ready(process: subprocess.Popen[bytes], log: Path, timeout: float) -> Any:
    deadline = time.monotonic() + timeout
    while True:
        exited, text = process.poll() is not None, log.read_text(errors="replace")
        for line in text.splitlines(keepends=True):
            if '"msg":"ready"' in line and line.endswith("\n"):
                return json.loads(line)
        if exited or time.monotonic() > deadline:
            raise RuntimeError(f"gesta {'exited' if exited else 'is not ready'}; its output:\n{text}")
        time.sleep(0.02)
