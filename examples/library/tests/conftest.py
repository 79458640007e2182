"""Fixtures that run the real programs. They need `gesta` in PATH."""

import os
import re
import subprocess
import sys
import time
from dataclasses import dataclass
from pathlib import Path

import httpx
import pytest
from gestadb.testing import Server

APP = Path(__file__).parents[1]
TIMEOUT = 300  # generous, for loaded machines
LISTENING = r"Uvicorn running on (\S+)"


def eventually(condition):
    """Return the first true result of a function."""
    deadline = time.monotonic() + TIMEOUT
    while not (result := condition()):
        assert time.monotonic() < deadline, "timed out"
        time.sleep(0.05)
    return result


@dataclass
class Program:
    process: subprocess.Popen
    log: Path

    def wait_for(self, pattern):
        """Return the matches of a pattern in the output, as soon as there is one."""

        def find():
            assert self.process.poll() is None, self.log.read_text()
            return re.findall(pattern, self.log.read_text())

        return eventually(find)


@pytest.fixture(scope="module")
def directory(tmp_path_factory):
    return tmp_path_factory.mktemp("library")


@pytest.fixture(scope="module")
def start(directory):
    """A function that starts a program, which runs until the module's tests have ended."""
    programs = []
    base = {name: value for name, value in os.environ.items() if not name.startswith("GESTA_")}
    base |= {"PATH": f"{Path(sys.executable).parent}:{base['PATH']}", "UVICORN_PORT": "0"}

    def start(*command, **env):
        log = directory / f"program-{len(programs)}.log"
        with log.open("w") as out:
            process = subprocess.Popen(command, cwd=APP, env=base | env, stdin=subprocess.PIPE, stdout=out, stderr=out)
        programs.append(Program(process, log))
        return programs[-1]

    yield start
    for program in reversed(programs):
        program.process.terminate()
        program.process.communicate(timeout=TIMEOUT)


@pytest.fixture(scope="module")
def url(start, directory):
    """The address of the application, started as `make library` does."""
    return start(APP / "run", directory, GESTA_GRPC="127.0.0.1:0", GESTA_HTTP="127.0.0.1:0").wait_for(LISTENING)[0]


@pytest.fixture(scope="module")
def node(url, directory):
    """The application's node."""
    ready = re.search(r'"msg":"ready".*', (directory / "gesta.log").read_text())[0]
    grpc, http = (re.search(rf'"{name}":"(.*?)"', ready)[1] for name in ("grpc", "http"))
    return Server(grpc, f"http://{http}", directory / "data")


def submit(http, method, path, **form):
    """Make a request, and repeat it while the library is unavailable, as its error page advises."""

    def attempt():
        try:
            response = http.request(method, path, data=form)
        except httpx.ReadError, httpx.RemoteProtocolError:  # the server has just closed an idle connection
            return None
        return response.status_code != 503 and response

    return eventually(attempt)
