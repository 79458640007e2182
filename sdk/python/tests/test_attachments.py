"""Tests a handler's secondary attachments against a scripted node."""

import asyncio
import contextlib
import json
import logging
import queue
import socket
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from types import SimpleNamespace

import grpc
import pytest
from gestadb import AsyncClient, Client, _cluster, _handler
from gestadb._pb import runtime_pb2 as pb

from shared import TIMEOUT, counter, decide, fails

FATAL_AMOUNT = 13

SIGNALED_HANDLER = """
import faulthandler, signal, sys, threading, time
from gestadb import Client, _cluster, _handler
from shared import TIMEOUT, counter

def raise_signal():
    name = input()
    time.sleep(0.5)  # lets the main thread begin to wait
    signal.raise_signal(signal.Signals[name])

faulthandler.dump_traceback_later(TIMEOUT, exit=True)
_cluster.Cluster._refresh = lambda _: iter(())
_handler.DRAIN_TIMEOUT = _handler.DRAIN_QUIET_PERIOD = TIMEOUT
signal.signal(signal.SIGINT, signal.default_int_handler)  # a background job inherits SIG_IGN
threading.Thread(target=raise_signal, daemon=True).start()
Client(sys.argv[1]).serve(counter(), service="s")
"""


class Fatal(BaseException):
    pass


class Attachment:
    """The node's side of one call."""

    def __init__(self, frames, context):
        self.first = next(frames)
        self.headers = dict(context.invocation_metadata())
        self.frames = frames
        self.outbox = queue.SimpleQueue()
        self.ended = threading.Event()

    def send(self, **fields):
        self.outbox.put(pb.ServerFrame(**fields).SerializeToString())

    def end(self, status=None):
        self.outbox.put(status)
        self.ended.set()

    def add(self, amount, key="k", revision=0):
        """Return the total after a command, or None if the handler lacks the session."""
        self.send(tasks=[task(amount, key, revision)])
        [result] = next(self.frames).results
        return None if result.missing else json.loads(result.decisions[0].acceptance.reply.data)["total"]

    def expect_drain(self):
        assert next(self.frames).HasField("drain")

    def finish_drain(self):
        self.send(drain={})
        assert next(self.frames).HasField("goodbye")
        self.end()


def task(amount, key="k", revision=0):
    command = {"name": "Add", "payload": {"data": b'{"amount":%d}' % amount}}
    base = pb.TASK_BASE_WARM if revision else pb.TASK_BASE_COLD
    return pb.Task(id=1, kind="counter", key=key, session=1, revision=revision, base=base, commands=[command])


class Scripted:
    """A node that leaves its attachments to the test."""

    def __init__(self):
        self.attachments = queue.SimpleQueue()
        attach = {"Attach": grpc.stream_stream_rpc_method_handler(self._attach, pb.HandlerFrame.FromString)}
        service = grpc.method_handlers_generic_handler("gesta.v1.Runtime", attach)
        self.server = grpc.server(ThreadPoolExecutor(16), [service])
        self.addr = f"127.0.0.1:{self.server.add_insecure_port('127.0.0.1:0')}"
        self.server.start()

    def _attach(self, frames, context):
        attachment = Attachment(frames, context)
        if not context.add_callback(attachment.end):
            return
        self.attachments.put(attachment)
        for frame in iter(attachment.outbox.get, None):
            if isinstance(frame, grpc.StatusCode):
                context.abort(frame, "refused")
            yield frame

    def welcome(self):
        attachment = self.attachments.get(timeout=TIMEOUT)
        attachment.send(welcome={})
        assert attachment.add(1, "first") == 1
        return attachment

    def invitation(self, node_id):
        return {"node_id": node_id, "address": self.addr, "ticket": node_id.encode()}


@pytest.fixture(params=["sync", "async"])
def run(request, monkeypatch, caplog):
    """A handler with a primary and a secondary."""
    monkeypatch.setattr(_cluster.Cluster, "_refresh", lambda _: iter(()))
    monkeypatch.setattr(_handler, "DRAIN_TIMEOUT", TIMEOUT)
    monkeypatch.setattr(_handler, "DRAIN_QUIET_PERIOD", TIMEOUT)
    caplog.set_level(logging.INFO, "gestadb")
    node = Scripted()
    stop = threading.Event()
    threads = set()

    def record(state, command, context):
        threads.add(threading.current_thread())
        if command.amount == FATAL_AMOUNT:
            raise Fatal
        return decide(state, command, context)

    def serve_with(db):
        threads.add(threading.current_thread())
        return db.serve(counter(decide=record), service="s", cache_size=2, stop=stop)

    async def serve_async():
        async with AsyncClient(node.addr, token="secret") as db:
            await serve_with(db)

    def serve():
        if request.param == "async":
            return asyncio.run(serve_async())
        with Client(node.addr, token="secret") as db:
            return serve_with(db)

    with ThreadPoolExecutor(1) as pool:
        served = pool.submit(serve)
        try:
            primary = node.welcome()
            primary.send(invitations=[node.invitation("n2")] * 2)
            yield SimpleNamespace(node=node, primary=primary, secondary=node.welcome(), stop=stop, served=served)
        finally:
            stop.set()
            node.server.stop(None).wait()
    assert len(threads) == 1, "decide must run in the thread that called serve"


def test_secondary_repeats_the_hello_with_its_ticket(run, caplog):
    assert run.primary.first.hello.accepts_invitations
    assert run.secondary.first == pb.HandlerFrame(hello=run.primary.first.hello, ticket=b"n2")
    assert run.secondary.headers["authorization"] == "Bearer secret"
    assert len([record for record in caplog.get_records("setup") if "attached" in record.message]) == 1


def test_sessions_are_separate_and_share_one_limit(run):
    assert (run.primary.add(10), run.secondary.add(20)) == (10, 20)
    assert (run.primary.add(1, revision=1), run.secondary.add(1, revision=1)) == (11, 21)
    run.primary.send(evicts=[{"kind": "counter", "key": "k", "session": 1}])
    assert (run.primary.add(1, revision=2), run.secondary.add(1, revision=2)) == (None, 22)
    run.primary.add(1, "a")
    run.primary.add(1, "b")
    assert run.secondary.add(1, revision=3) is None


def test_useless_invitations_and_refusals_are_ignored(run, caplog):
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        useless = [{"node_id": addr, "address": addr} for addr in ("", f"127.0.0.1:{closed.getsockname()[1]}")]
        run.secondary.send(invitations=[run.node.invitation("n4")])
        run.primary.send(invitations=[*useless, run.node.invitation("n2"), run.node.invitation("n3")])
        run.node.attachments.get(timeout=TIMEOUT).end(grpc.StatusCode.UNAUTHENTICATED)
        while run.node.attachments.empty():
            run.primary.send(invitations=[run.node.invitation("n3")])
            assert run.primary.add(1) == 1
        assert run.node.welcome().first.ticket == b"n3"
    assert run.node.attachments.empty()
    assert not [record for record in caplog.records if record.name == "gestadb"]


def test_stop_drains_all_attachments(run):
    run.stop.set()
    run.secondary.expect_drain()
    run.primary.expect_drain()
    run.primary.finish_drain()
    assert run.secondary.add(1) == 1
    assert not run.served.done()
    run.secondary.finish_drain()
    run.served.result(TIMEOUT)


@pytest.mark.parametrize(("name", "invited"), [("SIGTERM", False), ("SIGTERM", True), ("SIGINT", True)])
def test_idle_handler_stops_on_a_signal_in_another_thread(name, invited):
    """A signal does not wake the main thread if it arrives just before a wait or, as here, in another thread."""
    node = Scripted()
    command = [sys.executable, "-c", SIGNALED_HANDLER, node.addr]
    with subprocess.Popen(command, cwd=Path(__file__).parent, stdin=subprocess.PIPE, text=True) as process:
        try:
            attachments = [node.welcome()]
            if invited:
                attachments[0].send(invitations=[node.invitation("n2")])
                attachments.append(node.welcome())
            print(name, file=process.stdin, flush=True)
            for attachment in attachments:
                attachment.expect_drain()
                attachment.finish_drain()
            assert process.wait(TIMEOUT) == 0
        finally:
            process.kill()
            node.server.stop(None).wait()


def test_next_primary_attaches_while_the_secondary_drains(run):
    run.secondary.add(20)
    run.primary.add(10)
    run.primary.end(grpc.StatusCode.UNAVAILABLE)
    primary = run.node.welcome()
    run.secondary.expect_drain()
    assert (primary.add(1, revision=1), run.secondary.add(1, revision=1)) == (None, 21)
    primary.send(invitations=[run.node.invitation("n2")])
    assert run.node.welcome().first.ticket == b"n2"
    run.secondary.finish_drain()


def test_refusal_of_the_primary_is_raised_after_the_drain(run):
    run.primary.end(grpc.StatusCode.PERMISSION_DENIED)
    run.secondary.expect_drain()
    run.secondary.finish_drain()
    with fails("forbidden"):
        run.served.result(TIMEOUT)


def test_fatal_exception_on_a_secondary_ends_the_call(run):
    run.secondary.send(tasks=[task(FATAL_AMOUNT)])
    with contextlib.suppress(grpc.RpcError, StopIteration):  # the primary is drained or canceled
        next(run.primary.frames)
    run.primary.end()
    assert isinstance(run.served.exception(TIMEOUT), Fatal)
    assert run.secondary.ended.wait(TIMEOUT)


def test_rehearsal_accepts_no_invitations(monkeypatch):
    monkeypatch.setenv("GESTA_REHEARSAL", "1")
    monkeypatch.setenv("GESTA_ADDR", "127.0.0.1:1")
    service = Client()._service([counter()], "s", "", "", 1)  # it does not connect
    assert not pb.HandlerFrame.FromString(service.hello).hello.accepts_invitations
