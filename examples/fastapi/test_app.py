"""Tests the HTTP API against a real node. It needs `gesta` on PATH."""

import pytest
from fastapi.testclient import TestClient
from gestadb.testing import server

import app


@pytest.fixture
def http(monkeypatch):
    with server() as node:
        monkeypatch.setattr(app, "db", node.async_client(timeout=60))
        with TestClient(app.app) as client:
            yield client


def test_reservations(http):
    def reserve(seats, key):
        response = http.post("/shows/friday/reservations", json={"seats": seats}, headers={"Idempotency-Key": key})
        return response.status_code, response.json()

    assert http.get("/shows/friday").status_code == 404
    assert reserve(2, "booking-1") == (200, {"free": 98})
    assert reserve(2, "booking-1") == (200, {"free": 98})  # a duplicate gets the first reply
    assert reserve(99, "booking-2") == (409, {"code": "sold_out", "message": "98 seats are left"})
    assert reserve(0, "booking-3")[0] == 422
    assert http.get("/shows/friday").json() == {"free": 98}
