"""Tests the entity's rules, without a server."""

from datetime import UTC, datetime, timedelta

from gestadb.testing import given

from tickets import Sell, Sold, tickets


def test_a_ticket_is_sold_once() -> None:
    now = datetime(2026, 5, 1, tzinfo=UTC)
    sale = given(tickets).when(Sell("ann", "A1", 1990), now=now)
    sale.emits(Sold("ann", "A1", 1990, now)).sets_timer("expiry", timedelta(days=1), "Expire")
    sale.when(Sell("bob", "A2", 1990)).rejects("already_sold")
