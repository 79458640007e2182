"""Tests the calls that share a stream, against a scripted node and a real one."""

import asyncio
import functools
import queue
import threading
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

import grpc
import pytest
from gestadb import (
    AppendCondition,
    AsyncClient,
    Client,
    Command,
    Event,
    GestaError,
    Rejected,
    _batching,
    _cluster,
    _tasks,
    _threads,
)
from gestadb._batching import CallStream
from gestadb._pb import log_pb2
from gestadb._retry import Call
from google.rpc import error_details_pb2, status_pb2

from shared import TIMEOUT, Add, Threaded, counter, event_for, fails, in_loop, python

UNARY, STREAMED = 1, 2  # the revisions that a scripted node reports
ATTEMPT = SimpleNamespace(node=SimpleNamespace(addr="a"), metadata=())


def appended(revision):
    return log_pb2.AppendResponse(streams=[{"last_revision": revision}])


class Scripted:
    """A node that answers unary appends and the key "open", and leaves other streamed calls to the test."""

    def __init__(self, accepts_streams):
        self.accepts_streams = accepts_streams
        self.proxy_headers = []
        self.stream_bytes = Counter()
        self.calls, self.unary, self.unary_error, self.headers = queue.SimpleQueue(), [], None, None
        handlers = {
            "Append": grpc.unary_unary_rpc_method_handler(self._append, log_pb2.AppendRequest.FromString),
            "AppendStream": grpc.stream_stream_rpc_method_handler(self._stream, log_pb2.AppendStreamRequest.FromString),
        }
        self.server = grpc.server(
            ThreadPoolExecutor(16), [grpc.method_handlers_generic_handler("gesta.v1.Log", handlers)]
        )
        self.addr = f"127.0.0.1:{self.server.add_insecure_port('127.0.0.1:0')}"
        self.server.start()

    def _append(self, request, context):
        self.unary.append(request)
        self.headers = dict(context.invocation_metadata())
        if self.unary_error:
            abort(context, self.unary_error)
        return appended(UNARY).SerializeToString()

    def _stream(self, frames, context):
        outbox, ended = queue.SimpleQueue(), threading.Event()
        if not context.add_callback(lambda: (ended.set(), outbox.put(None))):
            return  # the call has already ended, so nothing would stop this thread
        if self.accepts_streams:
            assert _batching.DROP_HEADER in context.invocation_metadata()
            context.send_initial_metadata([_batching.ACCEPTED_HEADER, *self.proxy_headers])

        def reply(call_id, error=None, **details):
            outcome = {"error": {"code": error, "details": details}} if error else {"response": appended(STREAMED)}
            outbox.put(log_pb2.AppendStreamResponse(replies=[{"call_id": call_id, **outcome}]).SerializeToString())

        def receive():
            for call in (call for frame in frames for call in frame.calls):
                self.stream_bytes[outbox] += call.ByteSize()
                answer = functools.partial(reply, call.call_id)
                if call.request.streams[0].key == "open":
                    answer()
                else:
                    self.calls.put(SimpleNamespace(request=call.request, reply=answer, end=outbox.put, ended=ended))

        receiver = ThreadPoolExecutor(1)
        receiver.submit(receive)  # its future discards the error of a canceled call
        receiver.shutdown(wait=False)
        for frame in iter(outbox.get, None):
            if isinstance(frame, str):
                abort(context, frame)
            yield frame

    async def next_call(self):
        return await asyncio.to_thread(self.calls.get, timeout=TIMEOUT)


def abort(context, code):
    status = status_pb2.Status(code=grpc.StatusCode.UNAVAILABLE.value[0], message=code)
    status.details.add().Pack(error_details_pb2.ErrorInfo(domain="gesta", reason=code))
    context.set_trailing_metadata([("grpc-status-details-bin", status.SerializeToString())])
    context.abort(grpc.StatusCode.UNAVAILABLE, code)


@pytest.fixture(autouse=True)
def no_timers(monkeypatch):
    """Streams do not expire, and discovery does not move the calls."""
    monkeypatch.setattr(_batching, "STREAM_LIFETIME", 3600)
    monkeypatch.setattr(_cluster.Cluster, "_refresh", lambda _: iter(()))


@pytest.fixture
def nodes():
    yield (started := [Scripted(accepts_streams=True), Scripted(accepts_streams=False)])
    for node in started:
        node.server.stop(None).wait()


@pytest.fixture
def token():
    return SimpleNamespace(value="first")


@pytest.fixture(params=["sync", "async"])
def db(request, nodes, token):
    addrs = [node.addr for node in nodes]
    options = {"timeout": TIMEOUT, "token": lambda: token.value}
    return Threaded(Client(addrs, **options)) if request.param == "sync" else AsyncClient(addrs, **options)


async def open_stream(db):
    while (await db.append("t", "open", Event("A"))).revision != STREAMED:
        pass


async def in_flight(db, node, count):
    """Start appends on the node's stream. Return each one's task, and the call that the node has received."""
    await open_stream(db)
    return [(asyncio.create_task(db.append("t", "k", Event("A"))), await node.next_call()) for _ in range(count)]


@in_loop
async def test_each_call_gets_its_own_reply(db, nodes):
    (first, accepted), (second, refused) = await in_flight(db, nodes[0], 2)
    refused.reply("conflict", actual_revision="4")
    with fails("conflict", actual_revision="4") as caught:
        await second
    assert caught.value.ids == (refused.request.streams[0].events[0].id,)
    accepted.reply()
    assert (await first).revision == STREAMED


@pytest.mark.parametrize("server", [None, "envoy", "nginx"])
@pytest.mark.parametrize("db", ["async"], indirect=True)
@in_loop
async def test_burst_is_batched_within_the_limit_of_a_proxy(db, nodes, monkeypatch, server):
    monkeypatch.setattr(_batching, "ACCEPT_TIMEOUT", TIMEOUT / 4)
    nodes[0].proxy_headers = [("server", server)] if server else []
    await asyncio.gather(*(db.append("t", "open", Event("A", bytes(20_000))) for _ in range(125)))
    assert len(nodes[0].unary) == 1
    sizes = nodes[0].stream_bytes.values()
    assert (len(sizes), max(sizes) < 1 << 20) == ((3, True) if server == "nginx" else (1, False))


@in_loop
async def test_burst_is_unary_if_the_server_sends_no_headers(db, nodes, monkeypatch):
    monkeypatch.setattr(_batching, "ACCEPT_TIMEOUT", 0.05)
    nodes[0].accepts_streams = False
    await asyncio.gather(*(db.append("t", "open", Event("A")) for _ in range(10)))
    assert (len(nodes[0].unary), nodes[0].stream_bytes) == (10, {})


@in_loop
async def test_large_and_conditional_appends_are_unary(db):
    await open_stream(db)
    assert (await db.append("t", "open", Event("A", bytes(_batching.MAX_CALL_BYTES)))).revision == UNARY
    assert (await db.append("t", "open", Event("A"), condition=AppendCondition("t", ()))).revision == UNARY


@in_loop
async def test_call_follows_the_leader_without_disturbing_its_neighbor(db, nodes):
    (first, moved), (second, neighbor) = await in_flight(db, nodes[0], 2)
    moved.reply("no_leader")
    await first
    assert nodes[1].unary == [moved.request]
    neighbor.reply()
    assert (await second).revision == STREAMED


@pytest.mark.parametrize("how", ["finished", "too_large", "internal", "stopped", "frozen"])
@in_loop
async def test_calls_on_a_broken_stream_have_an_unknown_outcome(db, nodes, how):
    calls = await in_flight(db, nodes[0], 2)
    nodes[1].unary_error = "no_space"
    cluster = getattr(db, "client", db)._cluster
    if how == "stopped":
        nodes[0].server.stop(None)
    elif how == "frozen":
        cluster._disconnect(cluster.choose())  # as discovery does
    else:
        calls[0][1].end(None if how == "finished" else how)
    for task, call in calls:
        with fails("unknown_outcome") as caught:
            await task
        assert caught.value.ids == (call.request.streams[0].events[0].id,)
        assert call.request in nodes[1].unary


@in_loop
async def test_call_that_a_stream_has_not_accepted_is_repeated(db, nodes):
    [(task, call)] = await in_flight(db, nodes[0], 1)
    nodes[0].unary_error = "forbidden"
    call.end("unauthenticated")
    with fails("forbidden"):
        await task
    assert nodes[0].unary[-1] == call.request


@in_loop
async def test_new_token_replaces_the_stream(db, nodes, token):
    [(task, call)] = await in_flight(db, nodes[0], 1)
    token.value = "second"
    call.reply("unauthenticated")
    await task
    assert (nodes[0].unary[-1], nodes[0].headers["authorization"]) == (call.request, "Bearer second")
    assert await asyncio.to_thread(call.ended.wait, TIMEOUT)


@pytest.mark.parametrize("timeout", [0.01, 0.25])
@in_loop
async def test_timeout_ends_only_its_call(db, nodes, timeout):
    [(task, neighbor)] = await in_flight(db, nodes[0], 1)
    with fails("unknown_outcome"):
        await db.append("t", "k", Event("A"), timeout=timeout)
    neighbor.reply()
    assert (await task).revision == STREAMED


def test_call_times_out_after_a_signal_handler_has_outlasted_its_deadline(nodes):
    program = f"""
import signal, time, gestadb
gestadb._cluster.Cluster._refresh = lambda _: iter(())
gestadb._batching.STREAM_LIFETIME = 3600
with gestadb.Client(timeout={TIMEOUT}) as db:
    while db.append("t", "open", gestadb.Event("A")).revision != {STREAMED}:
        pass
    signal.signal(signal.SIGALRM, lambda *_: time.sleep(0.5))
    signal.setitimer(signal.ITIMER_REAL, 0.2)
    try:
        db.append("t", "k", gestadb.Event("A"), timeout=0.5)
    except gestadb.GestaError as e:
        print(e.code)
"""
    assert python(nodes[0], "-c", program) in ("unknown_outcome\n", "unavailable\n")  # the latter if it was not sent


@pytest.mark.parametrize("db", ["async"], indirect=True)
@in_loop
async def test_canceled_call_cancels_the_stream_after_its_neighbors(db, nodes):
    (canceled, call), (task, neighbor) = await in_flight(db, nodes[0], 2)
    canceled.cancel()
    await asyncio.wait([canceled])
    neighbor.reply()
    assert (await task).revision == STREAMED
    assert await asyncio.to_thread(call.ended.wait, TIMEOUT)


@in_loop
async def test_close_ends_the_calls_in_flight(db, nodes):
    [(task, _)] = await in_flight(db, nodes[0], 1)
    await db.close()
    assert not [task for task in asyncio.all_tasks() if task.get_name().startswith("gestadb")]
    with fails("unknown_outcome"):
        await task


@pytest.mark.parametrize("db", ["sync"], indirect=True)
def test_close_joins_the_threads(db, monkeypatch):
    monkeypatch.setattr(_threads, "CLOSE_TIMEOUT", TIMEOUT)
    monkeypatch.setattr(_threads, "POLL_INTERVAL", 3600)
    monkeypatch.setattr(_cluster, "DISCOVERY_RETRY_INTERVAL", 3600)
    others = set(threading.enumerate())
    asyncio.run(open_stream(db))
    threads = [thread for thread in set(threading.enumerate()) - others if thread.name.startswith("gestadb")]
    assert {thread.name for thread in threads} == {"gestadb-calls", "gestadb-discovery", "gestadb-streams"}
    db.client.close()
    assert not [thread for thread in threads if thread.is_alive()]


def test_close_can_be_called_from_a_thread_of_the_client(nodes, monkeypatch):
    db, closed = Client(nodes[0].addr), queue.SimpleQueue()
    started = threading.Event()

    def refresh(_):
        started.wait(TIMEOUT)
        closed.put(db.close())
        return iter(())

    monkeypatch.setattr(_cluster.Cluster, "_refresh", refresh)
    db.append("t", "open", Event("A"), timeout=TIMEOUT)
    started.set()
    closed.get(timeout=TIMEOUT)


@pytest.mark.parametrize("close", [False, True])
@pytest.mark.parametrize("db", ["async"], indirect=True)
def test_loop_outlasts_the_operations_of_its_stream(db, nodes, monkeypatch, close):
    monkeypatch.setattr(_tasks, "DRAIN_TIMEOUT", TIMEOUT)
    round_trips = []
    status = grpc.unary_unary_rpc_method_handler(lambda request, _: round_trips.append(request) or b"")
    nodes[0].server.add_generic_rpc_handlers(
        [grpc.method_handlers_generic_handler("gesta.v1.Node", {"Status": status})]
    )

    async def main():
        await open_stream(db)
        if close:
            await db.close()

    asyncio.run(main())
    assert round_trips


@in_loop
async def test_instrumented_channels_make_an_rpc_for_each_call(db, monkeypatch):
    for module in (grpc, grpc.aio):
        monkeypatch.setattr(
            module, "insecure_channel", functools.wraps(f := module.insecure_channel)(functools.partial(f))
        )
    assert (await db.append("t", "open", Event("A"))).revision == UNARY
    assert not getattr(db, "client", db)._cluster.choose().connection.streams


def new_stream(headers=(_batching.ACCEPTED_HEADER,)):
    stream = CallStream(ATTEMPT, _batching.APPENDS)
    stream.opened(headers)
    return stream


def new_call(size=0, timeout=3600):
    request = log_pb2.AppendRequest(command_id="x" * size).SerializeToString()
    return Call(None, timeout, "idempotent", "method", request, bytes)


def test_frames_are_bounded_and_omit_forgotten_calls():
    stream = new_stream()
    ids = [stream.add(None, new_call(size, timeout=1e6)) for size in [30_000] * 10 + [1] * 1000]
    stream.forget(ids.pop(3))
    frames = list(iter(stream.next_frame, b""))
    batches = [log_pb2.AppendStreamRequest.FromString(frame).calls for frame in frames]
    assert [call.call_id for batch in batches for call in batch] == ids
    assert max(map(len, frames)) < 128 << 10
    assert max(map(len, batches)) == _batching.MAX_FRAME_CALLS
    assert batches[0][0].timeout.ToMilliseconds() == 3_599_750


def test_unsent_calls_survive_their_stream():
    stream = new_stream()
    stream.add("sent", new_call())
    stream.next_frame()
    stream.add("queued", new_call())
    replies = dict(stream.end(None))
    assert (replies["sent"].sent, replies["sent"].answered, replies["queued"]) == (True, False, None)
    assert not stream.add("late", new_call())


def test_refused_stream_takes_no_calls_until_it_is_replaced(monkeypatch):
    stream = new_stream(headers=())
    assert not stream.add(None, new_call())
    assert not list(stream.end(None))
    assert stream.is_current(ATTEMPT)
    monkeypatch.setattr(_batching, "STREAM_LIFETIME", 0)
    assert new_stream().finished()
    assert not new_stream().is_current(ATTEMPT)


@pytest.mark.parametrize("kind", ["sync", "async"])
def test_concurrent_calls_on_a_real_node(kind, node, name):
    @in_loop
    async def run(db):
        entity, stop = counter(name), event_for(db)
        serving = asyncio.create_task(db.serve(entity, service=name, stop=stop))
        cluster = getattr(db, "client", db)._cluster

        def accepted(method):
            connection = cluster.choose().connection
            return connection and method in connection.streams and connection.streams[method]._accepted

        while not (accepted(_batching.COMMANDS) and accepted(_batching.APPENDS)):
            await db.execute(entity, "open", Add(1))
            await db.append(name + "-log", "open", Event("A"))
        calls = [db.execute(entity, str(n), Add(n)) for n in range(1, 9)] + [
            db.execute(entity, "refused", Add(-1)),
            db.execute(entity, "", Add(1)),
            db.append(name + "-log", "k", Event("A", bytes(2 << 20))),
            db.append(name + "-log", "k", Event("A"), expect="none"),
            db.transact([Command(entity, "a", Add(2)), Command(entity, "b", Add(3))]),
        ]
        *outcomes, refused, invalid, large, append, transaction = await asyncio.gather(*calls, return_exceptions=True)
        assert [outcome.reply["total"] for outcome in outcomes] == list(range(1, 9))
        assert isinstance(refused, Rejected)
        assert (refused.rejection_code, refused.details["total"]) == ("negative", "0")
        assert [error.code for error in (invalid, large) if isinstance(error, GestaError)] == ["invalid", "too_large"]
        assert (append.revision, [result.reply["total"] for result in transaction.results]) == (1, [2, 3])
        stop.set()
        await serving

    run(Threaded(node.client(TIMEOUT)) if kind == "sync" else node.async_client(TIMEOUT))


def test_interpreter_exits_with_open_streams(node, name):
    program = f"""
import asyncio, gestadb
db, async_db = gestadb.Client(timeout={TIMEOUT}), gestadb.AsyncClient(timeout={TIMEOUT})
async def main():
    for _ in range(10):
        db.append({name!r}, "k", gestadb.Event("A"))
        result = await async_db.append({name!r}, "k", gestadb.Event("A"))
    print(result.revision)
asyncio.run(main())
"""
    assert python(node, "-c", program) == "20\n"
