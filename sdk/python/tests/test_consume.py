"""Tests what is specific to Python in `consume`. test/sdk checks the behavior that all SDKs share."""

import asyncio
import queue
import sys
import textwrap

import pytest
from gestadb import Delivery, Event, start, start_async
from gestadb._pb import consumers_pb2
from gestadb.testing import Server

from shared import TIMEOUT, Add, counter, fails, python


def resources(name: str) -> str:
    return f"{{kind: subscription, name: {name}, topic: {name}, from: start}}"


def test_idempotency_key() -> None:
    """Check the example of docs/reference/subscriptions.md, which the other SDKs also test."""
    event = {"topic": "orders", "key": "café", "revision": 3, "event": {"source": "/shop", "id": "place/0"}}
    delivery = Delivery(consumers_pb2.Delivery(event=event, restart=1800000000000), "mails")
    assert delivery.idempotency_key == "fb6893874eafb44d4965c4fea89be956013d0f479c84b8dd6ddf6fda4c9daaa8"


def test_arguments_are_checked_at_once(node: Server, name: str) -> None:
    async def main() -> None:
        async with start_async(name, [], addrs=node.addr, timeout=TIMEOUT) as db:
            for callback, concurrency, field in [(print, 0, "concurrency"), (None, 1, "callback")]:
                with fails("invalid", field=field):
                    await db.consume(name, callback, concurrency=concurrency)

    asyncio.run(main())
    with start(name, [], addrs=node.addr, timeout=TIMEOUT) as db:
        for callback, concurrency, field in [(print, 0, "concurrency"), (None, 1, "callback"), (main, 1, "callback")]:
            with fails("invalid", field=field):
                db.consume(name, callback, concurrency=concurrency)
        with fails("invalid", field="callback"):
            db.consume(name, lambda event: (yield))
    with fails("unavailable"):
        db.consume(name, print)


def test_consumer_survives_exit_in_a_callback(node: Server, name: str, caplog: pytest.LogCaptureFixture) -> None:
    keys: queue.SimpleQueue[str] = queue.SimpleQueue()
    exits = [1]

    def handle(event: Delivery) -> None:
        keys.put(event.idempotency_key)
        if exits:
            sys.exit(exits.pop())

    with start(name, [counter(name)], resources(name), addrs=node.addr, timeout=TIMEOUT) as db:
        db.consume(name, handle)
        db.execute(counter(name), "a", Add(1))
        assert keys.get(timeout=TIMEOUT) == keys.get(timeout=TIMEOUT)
    assert caplog.text.count(f"consumer {name} failed; retrying: SystemExit") == 1


def test_unclosed_client_finishes_its_event_at_exit(node: Server, name: str) -> None:
    program = f"""
        import threading, time, gestadb
        began = threading.Event()

        def handle(event):
            began.set()
            time.sleep(0.5)
            print("finished")

        db = gestadb.start({name!r}, [], {resources(name)!r}, timeout={TIMEOUT})
        db.consume({name!r}, handle)
        began.wait()
    """
    with node.client(TIMEOUT) as db:
        db.append(name, "a", Event("Placed"))
    assert python(node, "-c", textwrap.dedent(program)) == "finished\n"
