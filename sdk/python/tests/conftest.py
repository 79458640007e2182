import os
import uuid

import pytest
from gestadb.testing import server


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
