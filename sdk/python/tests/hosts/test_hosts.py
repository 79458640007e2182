"""Runs an application in real hosts. `tools/sdk python-hosts` installs them."""

import contextlib
import http.client
import os
import signal
import socket
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from shared import TIMEOUT, python

HERE = Path(__file__).parent
GUNICORN = "gunicorn --bind=fd://{fd} --workers=2 --timeout=0 --no-control-socket "


@pytest.fixture(autouse=True)
def environment(monkeypatch, name, tmp_path):
    monkeypatch.setenv("TOPIC", name)
    monkeypatch.setenv("PYTHONPATH", f"{HERE}{os.pathsep}{HERE.parent}", prepend=os.pathsep)
    monkeypatch.chdir(tmp_path)


@contextlib.contextmanager
def host(node, command, fds=()):
    """Run a host during the block, and check that it stops on request and logs no exception."""
    log = Path("host.log")
    options = {"env": os.environ | {"GESTA_ADDR": node.addr}, "pass_fds": fds, "start_new_session": True}
    with log.open("w") as output:
        process = subprocess.Popen([sys.executable, "-m", *command.split()], stdout=output, stderr=output, **options)
    try:
        yield
        process.terminate()
        assert process.wait(TIMEOUT) in (0, -signal.SIGTERM)
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()
        print(log.read_text())
    assert not [word for word in ("Traceback", "SIGKILL", "SIGABRT", "SIGSEGV") if word in log.read_text()]


def get(address):
    with contextlib.closing(http.client.HTTPConnection(*address, timeout=TIMEOUT)) as connection:
        connection.request("GET", "/")
        return connection.getresponse().read()


SERVERS = {
    "sync": GUNICORN + "application:wsgi",
    "sync-preload": GUNICORN + "--preload --max-requests=8 application:wsgi",
    "threads-preload": GUNICORN + "--threads=4 --preload application:wsgi",
    "gevent": GUNICORN + "--worker-class=gevent application:wsgi",
    "gevent-preload": GUNICORN + "--worker-class=gevent --preload application:wsgi",
    "django": GUNICORN + "--threads=4 django_site:wsgi",
    "django-preload": GUNICORN + "--threads=4 --preload django_site:wsgi",
    "started": GUNICORN + "started_site:wsgi",
    "started-preload": GUNICORN + "--preload --max-requests=8 started_site:wsgi",
    "started-gevent": GUNICORN + "--worker-class=gevent started_site:wsgi",
    "uvicorn": "uvicorn --fd={fd} --lifespan=off application:asgi",
}


@pytest.mark.parametrize("server", SERVERS)
def test_web_server(node, server):
    with socket.create_server(("127.0.0.1", 0)) as listener:
        fd = listener.fileno()
        with host(node, SERVERS[server].format(fd=fd), [fd]), ThreadPoolExecutor(12) as pool:
            assert set(pool.map(get, [listener.getsockname()] * 36)) == {b"3"}


def test_celery(node):
    Path("queue").mkdir()
    Path("results").mkdir()
    with host(node, "celery --app=celery_tasks worker --concurrency=2 --without-mingle --without-gossip"):
        assert python(node, HERE / "celery_tasks.py") == f"{[3] * 6}\n"


def test_gevent(node):
    python(node, "-m", "gevent.monkey", HERE / "greenlets.py")


def test_pytest_asyncio(node):
    assert "5 passed" in python(node, "-m", "pytest", "--noconftest", "-p", "no:cacheprovider", HERE / "loops.py")
