"""Each of the server's warnings is logged once."""

import asyncio
import contextlib

import pytest
from gestadb import Client, dbapi
from gestadb._pb import entities_pb2, erasures_pb2, owners_pb2
from gestadb._warning_log import CAPACITY, WarningLog
from gestadb.testing import Server

from shared import TIMEOUT

BROKEN = "select count(*) from broken"
MISMATCHED = "select key from orders where placed > 'yesterday'"


def logged_codes(caplog: pytest.LogCaptureFixture) -> list[str]:
    return [message.split()[-1].strip("()") for message in caplog.messages]


def test_queries(shop: Server, caplog: pytest.LogCaptureFixture) -> None:
    with shop.client(TIMEOUT) as db:
        for _ in range(2):
            assert db.query(BROKEN).warnings
            with contextlib.closing(db.watch(MISMATCHED)) as results:
                assert next(results).warnings
    assert logged_codes(caplog) == ["row_errors", "mismatched_comparison"]


def test_async_queries(shop: Server, caplog: pytest.LogCaptureFixture) -> None:
    db = shop.async_client(TIMEOUT)

    async def main() -> None:
        await db.query(BROKEN)
        async with contextlib.aclosing(db.watch(MISMATCHED)) as results:
            await anext(results)

    for _ in range(2):
        asyncio.run(main())
    assert logged_codes(caplog) == ["row_errors", "mismatched_comparison"]


def test_connections_share_a_log(
    shop: Server, caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(dbapi, "_warnings", WarningLog())
    for _ in range(2):
        with dbapi.connect(shop.addr) as connection:
            connection.cursor().execute(BROKEN)
    assert logged_codes(caplog) == ["row_errors"]


def test_receipts(caplog: pytest.LogCaptureFixture) -> None:
    stream = erasures_pb2.EraseResponse(erasures=[{"warnings": ["backup"], "warning_codes": ["a"]}])
    with Client("127.0.0.1:1") as db:  # it only decodes
        for owner in ("ann", "ann", "bob"):
            receipt = db._erase("t", owner, False, None, None)._parse(stream.SerializeToString())
            assert (receipt.warnings, receipt.warning_codes) == (("backup",), ("a",))
            found = {"owner": owner, "warnings": ["search"], "warning_codes": ["b"]}
            data = owners_pb2.GetOwnerErasureResponse(erasure=found).SerializeToString()
            assert db._owner_erasure("person", owner, None)._parse(data).warning_codes == ("b",)
    assert caplog.messages == ["backup (a)", "search (b)", "search (b)"]


def test_past_states(caplog: pytest.LogCaptureFixture) -> None:
    response = entities_pb2.StateResponse(state={"data": b"{}"}, warnings=["imported"], warning_codes=["a"])
    with Client("127.0.0.1:1") as db:  # it only decodes
        for key in ("ann", "bob"):
            result = db._state("account", key, "-1h", False, None)._parse(response.SerializeToString())
            assert (result.warnings, result.warning_codes) == (("imported",), ("a",))
    assert caplog.messages == ["imported (a)"]


def test_counts_are_ignored_and_memory_is_bounded(caplog: pytest.LogCaptureFixture) -> None:
    log = WarningLog()
    for view in range(2 * CAPACITY):
        log.report([f"view v{view}: {count} rows" for count in (2, 30)], [])
    assert caplog.messages == [f"view v{view}: 2 rows" for view in range(2 * CAPACITY)]
    assert len(log._logged) <= CAPACITY
