"""Tests the routes, the resources and the timer on a temporary node."""

from collections.abc import Iterator
from datetime import timedelta

import pytest
from fastapi.testclient import TestClient
from gestadb.testing import Server, server

from app import app


@pytest.fixture
def node() -> Iterator[Server]:
    with server() as node:
        yield node


@pytest.fixture
def http(node: Server, monkeypatch: pytest.MonkeyPatch) -> Iterator[TestClient]:
    monkeypatch.setenv("GESTA_ADDR", node.addr)
    with TestClient(app) as client:
        yield client


def test_a_seat_is_taken_until_its_ticket_expires(http: TestClient, node: Server) -> None:
    sale = {"customer": "ann", "seat": "A1", "cents": 1990}
    assert http.post("/tickets/t-1", json=sale).status_code == 201
    assert http.post("/tickets/t-2", json=sale).json()["code"] == "not_unique"

    node.advance(timedelta(days=1))  # returns when the timers that are now due have fired

    assert http.post("/tickets/t-2", json=sale).status_code == 201
    assert http.get("/tickets").json() == [
        {"key": "t-1", "seat": "A1", "cents": 1990, "status": "expired"},
        {"key": "t-2", "seat": "A1", "cents": 1990, "status": "valid"},
    ]
