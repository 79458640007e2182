import os
import uuid

import pytest
from gestadb.testing import server

from shared import TIMEOUT
from shop import fill


@pytest.fixture(autouse=True)
def clean_environment(monkeypatch):
    for name in [name for name in os.environ if name.startswith("GESTA_")]:
        monkeypatch.delenv(name)


@pytest.fixture(scope="session")
def node():
    with server() as started:
        yield started


@pytest.fixture
def name():
    """A name for a topic or another resource that no other test uses."""
    return "t" + uuid.uuid4().hex[:12]


@pytest.fixture(scope="session")
def shop():
    """A node that has only the data of shop.py, which tests must not change."""
    with server() as started:
        with started.client(TIMEOUT) as db:
            fill(db)
        yield started
