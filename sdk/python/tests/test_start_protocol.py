"""Tests each step of `start` and `start_async` against a scripted node."""

import asyncio
import contextlib
import queue
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import grpc
import pytest
from gestadb import Command, _build, start, start_async
from gestadb._pb import builds_pb2, entities_pb2, runtime_pb2

from shared import TIMEOUT, Add, counter, fails


class Call:
    """The node's side of a streaming call."""

    def __init__(self, request: Any) -> None:
        self.request = request
        self.outbox: queue.SimpleQueue[Any] = queue.SimpleQueue()
        self.ended = threading.Event()

    def send(self, **fields: Any) -> None:
        self.outbox.put(builds_pb2.StartBuildResponse(**fields).SerializeToString())

    def welcome(self) -> None:
        self.outbox.put(runtime_pb2.ServerFrame(welcome={}).SerializeToString())

    def end(self, status: grpc.StatusCode | None = None) -> None:
        self.outbox.put(status)
        self.ended.set()

    def responses(self, context: grpc.ServicerContext) -> Iterator[bytes]:
        if not context.add_callback(self.end):
            self.end()
        for item in iter(self.outbox.get, None):
            if isinstance(item, grpc.StatusCode):
                context.abort(item, "scripted")
            yield item


class Application:
    """A program that starts in a thread, and the node that it calls."""

    def __init__(self, asynchronous: bool) -> None:
        self.pool = ThreadPoolExecutor(16)
        self.calls: queue.SimpleQueue[Call] = queue.SimpleQueue()
        self.transactions: list[entities_pb2.TransactRequest] = []
        self.started = threading.Event()
        self.stop = threading.Event()
        self._asynchronous = asynchronous
        build = grpc.unary_stream_rpc_method_handler(self._start, builds_pb2.StartBuildRequest.FromString)
        attach = grpc.stream_stream_rpc_method_handler(self._attach, runtime_pb2.HandlerFrame.FromString)
        execute = grpc.stream_stream_rpc_method_handler(self._execute, entities_pb2.ExecuteStreamRequest.FromString)
        services = [
            grpc.method_handlers_generic_handler("gesta.v1.Builds", {"StartBuild": build}),
            grpc.method_handlers_generic_handler("gesta.v1.Runtime", {"Attach": attach}),
            grpc.method_handlers_generic_handler("gesta.v1.Entities", {"ExecuteStream": execute}),
        ]
        self.server = grpc.server(self.pool, services)
        self.addr = f"127.0.0.1:{self.server.add_insecure_port('127.0.0.1:0')}"
        self.server.start()

    def _start(self, request: Any, context: grpc.ServicerContext) -> Iterator[bytes]:
        call = Call(request)
        self.calls.put(call)
        return call.responses(context)

    def _attach(self, frames: Iterator[Any], context: grpc.ServicerContext) -> Iterator[bytes]:
        call = Call(next(frames).hello)
        context.send_initial_metadata([("gesta-routing", "fields")])
        self.pool.submit(next, frames).add_done_callback(lambda _: call.end())  # the request to drain
        self.calls.put(call)
        return call.responses(context)

    def _execute(self, frames: Iterator[Any], context: grpc.ServicerContext) -> Iterator[bytes]:
        """Answer transactions like release 0.6, which rejects their state versions."""
        context.send_initial_metadata([("gesta-stream", "accepted"), ("gesta-calls", "independent")])
        for call in (call for frame in frames for call in frame.calls):
            self.transactions.append(call.transaction)
            reply = entities_pb2.ExecuteReply(call_id=call.call_id, transaction={})
            if call.transaction.commands[0].HasField("state_version"):
                reply.error.code = "unsupported"
                reply.error.details["field"] = "transaction.commands."
            yield entities_pb2.ExecuteStreamResponse(replies=[reply]).SerializeToString()

    def next_call(self) -> Call:
        return self.calls.get(timeout=TIMEOUT)

    def run(self, **options: Any) -> Future[None]:
        def program() -> None:
            with start("s", [counter()], addrs=self.addr, **options) as db:
                self.started.set()
                db.wait(self.stop)

        async def async_program() -> None:
            async with start_async("s", [counter()], addrs=self.addr, **options):
                self.started.set()
                await asyncio.to_thread(self.stop.wait)

        return self.pool.submit(asyncio.run, async_program()) if self._asynchronous else self.pool.submit(program)


@pytest.fixture(params=[False, True], ids=["sync", "async"])
def app(request: pytest.FixtureRequest) -> Iterator[Application]:
    application = Application(request.param)
    with application.pool:
        yield application
        application.stop.set()
        application.server.stop(None).wait()


def test_steps_and_reconnects(
    app: Application, caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(_build, "RESTART_DELAY", 0)
    result = app.run()
    app.next_call().end(grpc.StatusCode.UNAVAILABLE)
    call = app.next_call()
    call.send(waiting_for="view v")
    call.send(tables="t", warnings=["duplicates"])
    attachment = app.next_call()
    assert attachment.request.started and attachment.request.kinds[0].strict
    assert attachment.request.kinds == call.request.declaration.kinds
    attachment.welcome()
    call.end(grpc.StatusCode.UNAVAILABLE)
    call = app.next_call()
    assert not call.request.HasField("resumed") and not app.started.is_set()
    call.send(tables="t", warnings=["duplicates"], waiting_for="view v")
    call.send(ready=True)
    assert app.started.wait(TIMEOUT)
    assert caplog.messages.count("duplicates") == caplog.messages.count("service s is waiting for view v") == 1

    for status in (None, grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.INVALID_ARGUMENT):
        call.end(status)
        call = app.next_call()
        assert call.request.resumed == "t"
    app.stop.set()
    result.result(TIMEOUT)
    assert call.ended.wait(TIMEOUT) and attachment.ended.wait(TIMEOUT)


@pytest.mark.parametrize("step", ["attach", "wait"])
def test_refusal_ends_both_calls(app: Application, step: str) -> None:
    result = app.run()
    call = app.next_call()
    call.send(ready=step == "attach")
    attachment = app.next_call()
    if step == "wait":
        attachment.welcome()
    (call if step == "wait" else attachment).end(grpc.StatusCode.INVALID_ARGUMENT)
    with fails("invalid"):
        result.result(TIMEOUT)
    assert call.ended.wait(TIMEOUT) and attachment.ended.wait(TIMEOUT)


def test_older_node(app: Application) -> None:
    result = app.run()
    app.next_call().end(grpc.StatusCode.UNIMPLEMENTED)
    with fails("unsupported") as caught:
        result.result(TIMEOUT)
    assert "upgrade" in caught.value.message
    assert app.calls.empty()


def test_silent_node(app: Application) -> None:
    with fails("unavailable"):
        app.run(start_timeout=0.1).result(TIMEOUT)


@pytest.mark.parametrize(
    ("timeout", "response", "expires"),
    [
        (None, None, True),
        (None, {"waiting_for": "view v"}, False),
        (5, {"waiting_for": "view v"}, True),
        (5, {"rehearsal": True}, False),
    ],
)
def test_limits(monkeypatch: pytest.MonkeyPatch, timeout: float | None, response: Any, expires: bool) -> None:
    build = start_async("s", [], addrs="127.0.0.1:1", start_timeout=timeout)._build  # it never connects
    build.begin()
    if response:
        build.received(builds_pb2.StartBuildResponse(**response).SerializeToString())
        assert build.applied == ("waiting_for" not in response)
    monkeypatch.setattr(_build, "time", SimpleNamespace(monotonic=lambda: time.monotonic() + 3600))
    with fails("unavailable") if expires else contextlib.nullcontext():
        build.check()


@pytest.mark.parametrize("app", [True], indirect=True)
def test_async_client_before_and_after_a_canceled_start(app: Application) -> None:
    async def main() -> None:
        db = start_async("s", [counter()], addrs=app.addr)
        with fails("invalid"):
            await db.query("select 1")
        starting = asyncio.ensure_future(db)
        call = await asyncio.to_thread(app.next_call)
        call.send()
        attachment = await asyncio.to_thread(app.next_call)
        starting.cancel()
        await asyncio.wait([starting])
        assert call.ended.wait(TIMEOUT) and attachment.ended.wait(TIMEOUT)
        with fails("unavailable"):
            await db

    asyncio.run(main())


@pytest.mark.parametrize("function", [start, start_async])
def test_invalid_arguments(function: Callable[..., object]) -> None:
    for field, value in [
        ("kinds", counter()),
        ("kinds", ["counter"]),
        ("kinds", [counter(), counter()]),
        ("resources", "resources.yaml"),
        ("resources", Path(__file__).parent),
        ("start_timeout", 0),
    ]:
        with fails("invalid", field=field):
            function("s", addrs="127.0.0.1:1", **{"kinds": [], field: value})


def test_transaction_is_repeated_without_only_its_state_versions(app: Application) -> None:
    kind = counter()
    starting = app.pool.submit(start, "s", [kind], addrs=app.addr, timeout=TIMEOUT)
    app.next_call().send(ready=True)
    app.next_call().welcome()
    with starting.result() as db:
        db.transact([Command(kind, "ann", Add(1))])
    rejected, repeated = app.transactions
    assert rejected.commands[0].strict
    rejected.commands[0].ClearField("state_version")
    assert repeated == rejected
