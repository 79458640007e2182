"""How the test server finds its program."""

import importlib.metadata
import sys

import pytest
from gestadb.testing import server

pytestmark = pytest.mark.skipif(sys.platform == "win32", reason="the fake servers are shell scripts")


def write_server(directory, addr):
    """Write a program that reports that it is ready at this address."""
    directory.mkdir(parents=True)
    program = directory / "gesta"
    program.write_text(f"""#!/bin/sh\necho '{{"msg":"ready","grpc":"{addr}","http":""}}'\n""")
    program.chmod(0o755)


@pytest.fixture
def environment(tmp_path, monkeypatch):
    """Return a virtual environment that is not activated, and hide the real one."""
    site = tmp_path / "my venv/lib/python3/site-packages"
    site.mkdir(parents=True)
    monkeypatch.setenv("PATH", str(tmp_path / "path"))
    monkeypatch.setattr(importlib.metadata.DistributionFinder.Context, "path", [str(site)])
    return site


def install(site):
    """Install the server's package as pip does."""
    write_server(site.parents[2] / "bin", "package")
    info = site / "gestadb_server-1.0.0.dist-info"
    info.mkdir()
    (info / "METADATA").write_text("Name: gestadb-server\nVersion: 1.0.0\n")
    (info / "RECORD").write_text(f"{info.name}/METADATA,,\n../../../bin/gesta,,\n")


def test_the_installed_package_is_used(environment):
    install(environment)
    with server() as node:
        assert node.addr == "package"


def test_path_takes_precedence(environment, tmp_path):
    install(environment)
    write_server(tmp_path / "path", "path")
    with server() as node:
        assert node.addr == "path"


@pytest.mark.parametrize("binary", ["gesta-nightly", "./missing/gesta"])
def test_the_package_does_not_replace_another_program(environment, binary):
    install(environment)
    with pytest.raises(FileNotFoundError, match=binary), server(binary=binary):
        pass


def test_a_missing_server_has_a_remedy(environment):
    with pytest.raises(FileNotFoundError, match=r"PATH.*make packages"), server():
        pass
