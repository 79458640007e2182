"""No write is sent again just before its deadline, where it could only end with an unknown outcome."""

import asyncio
import time
from typing import Any

import pytest
from gestadb import GestaError, _batching
from gestadb._cluster import Attempt
from gestadb._errors import AttemptFailed
from gestadb._retry import Call
from gestadb.testing import Server

from shared import TIMEOUT, fails


def use_up_time(call: Call[Any]) -> None:
    call.deadline = time.monotonic() + 0.1


class SlowToRetry(Call[bytes]):
    """A call whose second attempt takes long to begin, as with a slow token function."""

    def begin(self) -> Attempt:
        if self.failures:
            use_up_time(self)
        return super().begin()


def unary_attempts(node: Server, flavor: str, stream: str | None, code: str) -> int:
    """Make a call that must fail with a code, and return how often it was sent outside a stream."""
    sent = []

    def send(*attempt: object) -> bytes:
        sent.append(attempt)
        raise AttemptFailed(GestaError("busy", "refused"), answered=True)

    def run(db: Any) -> Any:
        call = SlowToRetry(db._cluster, TIMEOUT, "idempotent", "method", b"", bytes, stream=stream)
        return db._cluster.driver.call(call, send)

    async def run_async() -> None:
        async with node.async_client(TIMEOUT) as db:
            await run(db)

    with fails(code), node.client(TIMEOUT) as db:
        if flavor == "sync":
            run(db)
        else:
            asyncio.run(run_async())
    return len(sent)


@pytest.mark.parametrize("flavor", ["sync", "async"])
def test_retry_that_begins_late_is_not_sent(node: Server, flavor: str) -> None:
    assert unary_attempts(node, flavor, None, "busy") == 1


@pytest.mark.parametrize("flavor", ["sync", "async"])
def test_call_that_a_stream_returns_late_is_not_sent(
    node: Server, flavor: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    def hand_back(_: object, waiter: Any, call: Call[Any]) -> int:
        use_up_time(call)
        reply = waiter.put if flavor == "sync" else waiter.set_result
        reply(None)
        return 1

    monkeypatch.setattr(_batching.CallStream, "add", hand_back)
    assert unary_attempts(node, flavor, _batching.APPENDS, "unavailable") == 0


def test_retry_that_waits_in_a_stream_is_not_sent_late(node: Server) -> None:
    with node.client(TIMEOUT) as db:
        call = Call(db._cluster, TIMEOUT, "idempotent", "method", b"", bytes)
        with call.begin() as attempt:
            stream = _batching.CallStream[None](attempt, _batching.APPENDS)
        stream.opened([_batching.ACCEPTED_HEADER])
        call.failed(AttemptFailed(GestaError("busy", "refused"), answered=True))
        call_id = stream.add(None, call)
        use_up_time(call)  # flow control has blocked the sender
        assert stream.next_frame() == b""
        call.deadline = time.monotonic()
        with fails("busy"):
            call.failed(stream.time_out(call_id))
