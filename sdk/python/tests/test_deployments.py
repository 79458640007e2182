"""A refused handler fails its startup, and no exception in user code stalls a handler or a consumer."""

import asyncio
import logging
import socket
import threading
import time
from datetime import timedelta

import pytest
from gestadb import AsyncClient, Client, Decision, Event, GestaError, RetryAfter, Timer

from shared import TIMEOUT, Add, Added, apply, counter, decide


def test_serving_raises_the_refusal(node, name):
    renamed = counter(name, events={"Increased": Added})
    with Client(node.addr, timeout=TIMEOUT) as db:
        with db.serving(counter(name), service=name, timeout=TIMEOUT):
            db.execute(counter(name), "a", Add(1))
            with pytest.raises(GestaError, match="Added version 0"), db.serving(renamed, service=name, timeout=TIMEOUT):
                pytest.fail("the refused build has started")
            assert db.execute(counter(name), "a", Add(1)).revision == 2
        assert "gestadb-handler" not in [thread.name for thread in threading.enumerate()]

    async def main():
        async with AsyncClient(node.addr, timeout=TIMEOUT) as db:
            with pytest.raises(GestaError, match="Added version 0"):
                async with db.serving(renamed, service=name, timeout=TIMEOUT):
                    pytest.fail("the refused build has started")
            async with db.serving(counter(name), service=name, timeout=TIMEOUT):
                assert (await db.execute(counter(name), "a", Add(1))).revision == 3

    asyncio.run(main())


def test_serving_fails_without_a_server():
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        with (
            Client(f"127.0.0.1:{unused.getsockname()[1]}") as db,
            pytest.raises(GestaError, match="no server accepted"),
            db.serving(counter(), service="s", timeout=0.2),
        ):
            pytest.fail("the handler has started")


def test_missing_command_is_logged(node, name, caplog):
    def remind(state, command, ctx):
        return Decision([Added(1)], actions=[Timer("later", ctx.now + timedelta(days=1), "Add", Add(1))])

    with Client(node.addr, timeout=TIMEOUT) as db:
        with db.serving(counter(name, decide=remind, sends=[name]), service=name, timeout=TIMEOUT):
            db.execute(counter(name), "a", Add(1))
        with db.serving(counter(name, commands={"Increase": Add}), service=name, timeout=TIMEOUT):
            deadline = time.monotonic() + TIMEOUT
            while "actions use: Add;" not in caplog.text:
                assert time.monotonic() < deadline
                time.sleep(0.02)


def test_canceled_decide_fails_only_its_command(node, name):
    def canceled(state, command, ctx):
        if command.amount == 13:
            raise asyncio.CancelledError
        return decide(state, command, ctx)

    async def main():
        counters = counter(name, decide=canceled)
        async with AsyncClient(node.addr, timeout=TIMEOUT) as db, db.serving(counters, service=name, timeout=TIMEOUT):
            with pytest.raises(GestaError, match="CancelledError"):
                await db.execute(counters, "a", Add(13))
            assert (await db.execute(counters, "a", Add(1))).revision == 1

    asyncio.run(main())


class Unprintable(Exception):
    def __str__(self):
        raise RuntimeError("no text")


class Fatal(BaseException):
    pass


def errors():
    return [asyncio.CancelledError(), Unprintable(), RetryAfter(float("nan"))]


@pytest.fixture
def subscription(node, name, tmp_path):
    """A subscription with one event. Logging a failure raises an exception."""
    with Client(node.addr, timeout=TIMEOUT) as db:
        db.append(name, "a", Event("Placed", {}))
    retries = "retry: {attempts: 100, every: 10ms}"
    apply(node, tmp_path, f"{{kind: subscription, name: {name}, topic: {name}, from: start, {retries}}}")

    def broken(record):
        if record.levelno == logging.ERROR:
            raise RuntimeError("the log filter is broken")
        return True

    logging.getLogger("gestadb").addFilter(broken)
    yield name
    logging.getLogger("gestadb").removeFilter(broken)


def test_sync_callback_failures_are_redelivered(node, subscription):
    pending, stop = errors(), threading.Event()

    def callback(delivery):
        if pending:
            raise pending.pop()
        stop.set()

    with Client(node.addr, timeout=TIMEOUT) as db:
        consumer = threading.Thread(target=lambda: db.subscribe(subscription, callback, concurrency=2, stop=stop))
        consumer.start()
        handled = stop.wait(TIMEOUT)
    consumer.join()
    assert handled


def test_async_callback_failures_are_redelivered(node, subscription):
    pending = [*errors(), Fatal(), GeneratorExit(), BaseExceptionGroup("group", [asyncio.CancelledError()]), None]

    async def main():
        stop = asyncio.Event()

        async def callback(delivery):
            if not pending:
                return stop.set()
            if (error := pending.pop()) is not None:
                raise error
            asyncio.current_task().cancel()
            return await asyncio.sleep(TIMEOUT)

        async with AsyncClient(node.addr, timeout=TIMEOUT) as db, asyncio.timeout(TIMEOUT):
            await db.subscribe(subscription, callback, stop=stop)
        assert stop.is_set()

    asyncio.run(main())
