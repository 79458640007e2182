"""Tests batched queries, against a scripted node and a real one."""

import asyncio
import functools
import queue
import random
import threading
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

import grpc
import pytest
from gestadb import AsyncClient, Client, GestaError, _batching, _cluster, _lookups, dbapi
from gestadb._pb import log_pb2, queries_pb2
from gestadb._retry import Call

from shared import TIMEOUT, Threaded, fails, in_loop

SQL = "select ?"
SINGLE = [{"via": "single"}]
BATCHED = [{"via": "batched"}]


def result(via, **fields):
    rows = [{"values": [{"text": via}]}]
    response = queries_pb2.QueryResponse(columns=[{"name": "via"}], rows=rows, complete=True, typed=True, **fields)
    return response.SerializeToString()


def error(code, **details):
    return {"timeout_or_error": log_pb2.Error(code=code, details=details).SerializeToString()}


ANSWER = {"transaction_or_query": result("batched")}
INCOMPLETE = {"cancel": True}  # the same field number


class Scripted:
    """A node that answers single queries and lookups without parameters, and leaves other lookups to the test."""

    def __init__(self):
        self.lookups = queue.SimpleQueue()
        self.streams = []  # their headers
        self.support = "full"
        self.single = result("single")
        query = {"Query": grpc.unary_stream_rpc_method_handler(lambda *_: iter([self.single]))}
        lookup = {"LookupStream": grpc.stream_stream_rpc_method_handler(self._stream, _batching._Frame.FromString)}
        services = map(grpc.method_handlers_generic_handler, ["gesta.v1.Queries", "gesta.v1.Lookups"], [query, lookup])
        self.server = grpc.server(ThreadPoolExecutor(16), list(services))
        self.addr = f"127.0.0.1:{self.server.add_insecure_port('127.0.0.1:0')}"
        self.server.start()

    def _stream(self, frames, context):
        self.streams.append(dict(context.invocation_metadata()))
        outbox = queue.SimpleQueue()
        ended = threading.Event()
        if self.support == "none" or not context.add_callback(lambda: (ended.set(), outbox.put(None))):
            context.abort(grpc.StatusCode.UNIMPLEMENTED, "unknown service")
        if self.support == "full":
            context.send_initial_metadata([_batching.ACCEPTED_HEADER])

        def reply(call_id, outcome):
            outbox.put(outcome and _batching._Frame(entries=[{"call_id": call_id, **outcome}]).SerializeToString())

        def receive():
            for call in (call for frame in frames for call in frame.entries):
                if queries_pb2.QueryRequest.FromString(call.transaction_or_query).params:
                    self.lookups.put(SimpleNamespace(reply=functools.partial(reply, call.call_id), ended=ended))
                else:
                    reply(call.call_id, ANSWER)

        receiver = ThreadPoolExecutor(1)
        receiver.submit(receive)  # its future discards the error of a canceled call
        receiver.shutdown(wait=False)
        yield from iter(outbox.get, None)


@pytest.fixture(autouse=True)
def no_timers(monkeypatch):
    for limit in ("STREAM_LIFETIME", "MAX_LOOKUP_TIMEOUT", "ACCEPT_TIMEOUT"):
        monkeypatch.setattr(_batching, limit, 2 * TIMEOUT)
    monkeypatch.setattr(_lookups, "MAX_QUERY_INTERVAL", TIMEOUT)
    monkeypatch.setattr(_cluster.Cluster, "_refresh", lambda _: iter(()))


@pytest.fixture
def scripted():
    node = Scripted()
    yield node
    node.server.stop(None).wait()


@pytest.fixture(params=["sync", "async"])
def db(request, scripted):
    options = {"timeout": 40 * TIMEOUT, "token": iter(["first", "second"]).__next__}
    if request.param == "sync":
        return Threaded(Client(scripted.addr, **options))
    return AsyncClient(scripted.addr, **options)


async def open_stream(db):
    while await db.query(SQL) != BATCHED:
        pass


async def in_flight(db, node):
    """Start a batched query. Return its task, and the lookup that the node has received."""
    await open_stream(db)
    task = asyncio.create_task(db.query(SQL, [1]))
    return task, await asyncio.to_thread(node.lookups.get, timeout=TIMEOUT)


@in_loop
async def test_each_query_gets_its_own_error_and_warnings(db, scripted, caplog):
    first, slow = await in_flight(db, scripted)
    second, failing = await in_flight(db, scripted)
    failing.reply(error("invalid", sql_offset="7"))
    with fails("invalid", sql_offset="7"):
        await second
    slow.reply({"transaction_or_query": result("batched", warnings=["rows are missing"], warning_codes=["lag"])})
    assert (await first).warning_codes == ("lag",)
    assert "rows are missing (lag)" in caplog.messages


@in_loop
async def test_inconclusive_lookup_is_repeated_alone(db, scripted):
    task, neighbor = await in_flight(db, scripted)
    for outcome in [INCOMPLETE, *map(error, ["busy", "no_leader", "unavailable", "unauthenticated", "unsupported"])]:
        repeated, lookup = await in_flight(db, scripted)
        lookup.reply(outcome)
        assert await repeated == SINGLE
    assert not task.done()
    neighbor.reply(None)  # ends the stream
    assert await task == SINGLE


@in_loop
async def test_only_statements_with_small_results_are_batched(db, scripted):
    await open_stream(db)
    scripted.single = result("single", position="x" * _lookups.MAX_RESULT_BYTES)
    assert [await db.query("other") for _ in range(2)] == [SINGLE, SINGLE]
    scripted.single = result("single")
    assert [await db.query("other") for _ in range(2)] == [SINGLE, BATCHED]


@in_loop
async def test_unanswered_lookup_is_repeated_before_the_deadline(db, monkeypatch):
    await open_stream(db)
    monkeypatch.setattr(_batching, "MAX_LOOKUP_TIMEOUT", 0.01)
    assert await db.query(SQL, [1]) == SINGLE


@pytest.mark.parametrize("db", ["async"], indirect=True)
@in_loop
async def test_cancellation_reaches_the_server_and_spares_other_queries(db, scripted):
    canceled, lookup = await in_flight(db, scripted)
    task, neighbor = await in_flight(db, scripted)
    canceled.cancel()
    await asyncio.wait([canceled])
    assert [await db.query(SQL) for _ in range(10)] == [SINGLE] * 10
    assert len(scripted.streams) == 1
    neighbor.reply(ANSWER)
    assert await task == BATCHED
    assert await asyncio.to_thread(lookup.ended.wait, TIMEOUT)
    await open_stream(db)


@in_loop
async def test_new_token_replaces_the_stream(db, scripted):
    await open_stream(db)
    getattr(db, "client", db)._cluster.tokens.expire()
    await open_stream(db)
    assert [headers["authorization"] for headers in scripted.streams] == ["Bearer first", "Bearer second"]


@in_loop
async def test_close_ends_the_queries_in_flight(db, scripted):
    task, _ = await in_flight(db, scripted)
    await db.close()
    with fails("unavailable"):
        await task


@pytest.mark.parametrize("support", ["none", "without headers"])
@in_loop
async def test_queries_do_not_wait_for_an_older_server(db, scripted, support):
    scripted.support = support
    for count in (1, 1, 10, 10):
        assert await asyncio.gather(*(db.query(SQL) for _ in range(count))) == [SINGLE] * count
    assert len(scripted.streams) <= 1


@in_loop
async def test_rare_queries_open_no_stream(db, monkeypatch):
    monkeypatch.setattr(_lookups, "MAX_QUERY_INTERVAL", 0)
    assert [await db.query(SQL) for _ in range(3)] == [SINGLE] * 3
    assert not getattr(db, "client", db)._cluster.choose().connection.streams


def test_only_a_busy_stream_pauses_between_frames():
    stream = _batching.LookupStream(SimpleNamespace(node=SimpleNamespace(addr="a"), metadata=()), _batching.LOOKUPS)
    stream.opened([_batching.ACCEPTED_HEADER])
    for _ in range(_batching.BUSY_LOOKUPS):
        stream.add(None, Call(None, TIMEOUT, "read", "method", b"", bytes))
        assert not stream.pause()
        stream.next_frame()
    assert stream.pause()


def test_lookup_leaves_most_of_the_timeout_for_a_second_run():
    assert _batching.lookup_timeout(SimpleNamespace(began=100, deadline=110)) == 0.5


def test_dbapi_is_batched(scripted):
    connection = dbapi.connect(scripted.addr, timeout=TIMEOUT)
    cursor = connection.cursor()
    assert any(cursor.execute(SQL).fetchall() == [("batched",)] for _ in range(10_000))
    connection.close()


@pytest.mark.parametrize("kind", ["sync", "async"])
def test_batched_and_single_queries_agree_on_a_real_node(kind, node, monkeypatch):
    sql = "select json(?) as parsed, printf('%.*c', ?, 'x') as padding from json_each('[1, 2, 3]')"
    rng = random.Random(1)
    cases = [[rng.choice([str(n), str(n), "{"]), rng.choice([1, 1, 1, 50, 300_000])] for n in range(64)]
    replies = []
    receive = _batching.LookupStream.receive

    def record(stream, data):
        for waiter, reply in receive(stream, data):
            replies.append(reply)
            yield waiter, reply

    async def outcome(db, sql, params):
        try:
            rows = await db.query(sql, params)
        except GestaError as e:
            return e.code, e.message, e.details
        return rows, vars(rows)

    @in_loop
    async def run(db):
        single = [await outcome(db, f"{sql} -- {n}", params) for n, params in enumerate(cases)]
        assert not replies
        while not any(isinstance(reply, bytes) for reply in replies):
            await db.query(sql, ["1", 1])
        assert await asyncio.gather(*(outcome(db, sql, params) for params in cases)) == single

    monkeypatch.setattr(_batching.LookupStream, "receive", record)
    run(Threaded(node.client(TIMEOUT)) if kind == "sync" else node.async_client(TIMEOUT))
