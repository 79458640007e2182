"""SQL queries against a real node, with both clients."""

import asyncio
import contextlib
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from datetime import UTC, date, datetime, timedelta, timezone
from decimal import Decimal

import grpc
import pydantic
import pytest
from gestadb import AsyncClient, Client, Column, Event, GestaError, TableColumn, dbapi
from gestadb._pb import queries_pb2

from shared import TIMEOUT, apply, fails

DUE = datetime(2030, 1, 2, 3, 4, 5, 6, timezone(timedelta(hours=2)))
DATA = {"due": DUE.isoformat(), "fine": "12345678901234567890.10", "n": 2**63 - 1, "late": True, "tags": ["a"]}
MANY = (
    "with recursive c(n) as (select 1 union all select n + 1 from c where n < 3000) select n, hex(zeroblob(500)) from c"
)


@dataclass
class Loan:
    key: str
    due: datetime
    fine: Decimal
    late: bool


class Count(pydantic.BaseModel):
    loans: int


@pytest.fixture
def loans(node, name, tmp_path):
    """The name of a view and of its topic."""
    types = {"due": "timestamp", "fine": "decimal", "n": "integer", "late": "boolean", "tags": "json"}
    columns = "".join(f"  {column}: {{value: data.{column}, type: {type}}}\n" for column, type in types.items())
    apply(node, tmp_path, f"kind: view\nname: {name}\ntopic: {name}\ncolumns:\n{columns}")
    return name


def test_values_arrive_exactly(node, loans):
    with node.client(TIMEOUT) as db:
        written = db.append(loans, "l-1", Event("Opened", DATA))
        fine = Decimal(DATA["fine"])
        rows = db.query(f"select due, fine, n, late, tags, null, x'ff' as n from {loans} where due = ?", [DUE])
        assert rows == [DATA | {"due": DUE, "fine": fine, "null": None, "n:1": b"\xff"}]
        assert (rows[0]["due"].tzinfo, str(rows[0]["fine"])) == (UTC, DATA["fine"])
        assert (rows.columns[0], rows.warnings) == (Column("due", "timestamp"), ())
        assert rows.position
        assert db.query("select *, 3 as a from (select 1 as a, 2 as a)") == [{"a": 1, "a:1": 2, "a:2": 3}]
        sql, params = f"select * from {loans} where fine = :fine and n = :n", {"fine": fine, "n": DATA["n"]}
        assert db.query(sql, params, into=Loan, after=written.position) == [Loan("l-1", DUE, fine, True)]

        db.append(loans, "l-2", Event("Opened", DATA | {"due": "soon"}))
        counted = db.query(f"select count(*) as loans from {loans}", into=Count)
        assert counted == [Count(loans=2)]
        assert counted.warnings
        with pytest.raises(GestaError, match=r"rows\.1\.due"):
            db.query(f"select * from {loans} order by key", into=Loan)


def test_parameters_and_mistakes(node):
    with node.client(TIMEOUT) as db:
        row = db.query("select ? a, ? b, ? c, json_array_length(?) d", [None, date(2030, 1, 2), 1.5, [1, 2]])[0]
        assert row == {"a": None, "b": "2030-01-02", "c": 1.5, "d": 2}
        assert [row["n"] for row in db.query(MANY)] == list(range(1, 3001))
        for params in ["a", [2**63], [float("nan")], [DUE.replace(tzinfo=None)], [object()], []]:
            with pytest.raises(GestaError, match="invalid"):
                db.query("select ?", params)
        with pytest.raises(GestaError) as caught:
            db.query("select nothing_here")
        assert caught.value.details["sql_offset"] == "7"


def test_watch(node, loans):
    with node.client(TIMEOUT) as db:
        results = db.watch(f"select count(*) as loans from {loans}", into=Count)
        assert next(results) == [Count(loans=0)]
        db.append(loans, "l-1", Event("Opened", DATA))
        assert next(results) == [Count(loans=1)]
    with pytest.raises(GestaError, match="closed"):
        next(results)


def test_async(node, loans):
    async def main():
        async with node.async_client(TIMEOUT) as db, contextlib.aclosing(db.watch(f"select key from {loans}")) as live:
            assert await anext(live) == []
            await db.append(loans, "l-1", Event("Opened", DATA))
            assert [loan.due for loan in await db.query(f"select * from {loans}", into=Loan)] == [DUE]
            assert await anext(live) == [{"key": "l-1"}]
            assert len(await db.query(MANY)) == 3000

    asyncio.run(main())


@contextlib.contextmanager
def fake_node(query):
    server = grpc.server(ThreadPoolExecutor(2))
    methods = {"Query": grpc.unary_stream_rpc_method_handler(query)}
    server.add_generic_rpc_handlers([grpc.method_handlers_generic_handler("gesta.v1.Queries", methods)])
    addr = f"127.0.0.1:{server.add_insecure_port('127.0.0.1:0')}"
    server.start()
    try:
        yield addr
    finally:
        server.stop(None)


@pytest.mark.parametrize("call", ["query", "watch", "async query", "async watch"])
def test_an_interrupted_result_is_discarded(call):
    requests = []

    def query(request, context):
        requests.append(request)
        rows = [{"values": [{"integer": len(requests)}]}]
        yield queries_pb2.QueryResponse(columns=[{"name": "n"}], rows=rows).SerializeToString()
        if len(requests) == 1:
            context.abort(grpc.StatusCode.UNAVAILABLE, "shutting down")
        if len(requests) > 2:  # the second call ends without an error, but too early
            yield queries_pb2.QueryResponse(rows=rows, complete=True).SerializeToString()

    async def run_async():
        async with AsyncClient(addr, timeout=TIMEOUT) as db, contextlib.aclosing(db.watch("select")) as live:
            return await (db.query("select") if call == "async query" else anext(live))

    with fake_node(query) as addr:
        if call.startswith("async"):
            rows = asyncio.run(run_async())
        else:
            with Client(addr, timeout=TIMEOUT) as db:
                rows = db.query("select") if call == "query" else next(db.watch("select"))
        assert rows == [{"n": 3}, {"n": 3}]


def test_tables(shop):
    async def tables():
        async with shop.async_client(TIMEOUT) as db:
            return await db.tables()

    with shop.client(TIMEOUT) as db:
        assert db.tables() == asyncio.run(tables())
        _, events, lines, orders, _ = db.tables()
    assert (events.name, events.topic) == ("events", "")
    assert (lines.topic, lines.primary_key) == ("orders", ("key", "item_index"))
    assert orders.indexes == (("customer", "placed"),)
    assert {TableColumn("amount", "", "real"), TableColumn("total", "decimal", "")} <= set(orders.columns)


def test_warning_codes(shop):
    with shop.client(TIMEOUT) as db:
        assert db.query("select 1 from orders where placed > 'yesterday'").warning_codes == ("mismatched_comparison",)


def test_typed_expressions(shop):
    sql = "select sum(total) as total from orders"

    async def results():
        async with shop.async_client(TIMEOUT) as db, contextlib.aclosing(db.watch(sql, typed=True)) as live:
            return await db.query(sql, typed=True), await anext(live)

    with shop.client(TIMEOUT) as db:
        assert db.query(sql) == [{"total": 359.6}]
        for rows in (db.query(sql, typed=True), next(db.watch(sql, typed=True)), *asyncio.run(results())):
            assert rows == [{"total": Decimal("359.60")}]


def test_queries_of_the_past(node, name, tmp_path):
    apply(node, tmp_path, f"kind: view\nname: {name}\ntopic: {name}\nhistory: true\ncolumns: {{n: data.n}}\n")
    sql = f"select n from {name}"

    async def query_async(at):
        async with node.async_client(TIMEOUT) as db:
            return await db.query(sql, at=at)

    with node.client(TIMEOUT) as db:
        position = "pos:" + db.append(name, "a", Event("Set", {"n": 1})).position
        db.append(name, "a", Event("Set", {"n": 2}))
        time = db.head(name, "a").recorded - timedelta(microseconds=1)
        by_time = db.query(sql, at=time.astimezone(DUE.tzinfo))
        assert datetime.fromisoformat(by_time.at.removeprefix("time:")) == time
        for rows in (by_time, db.query(sql, at=position), db.query(sql, at=by_time.at), asyncio.run(query_async(time))):
            assert rows == [{"n": 1}]
        present = db.query(sql)
        assert (present, present.at) == ([{"n": 2}], "")
        tables = {table.name: (table.history, table.history_of) for table in db.tables()}
        assert (tables[name], tables[f"{name}_history"]) == ((True, ""), (False, name))

    with dbapi.connect(node.addr, at=time) as connection:
        assert connection.cursor().execute(sql).fetchall() == [(1,)]


@pytest.mark.parametrize("at", ["", DUE.replace(tzinfo=None)])
def test_an_empty_or_naive_point_is_invalid(node, at):
    with node.client(TIMEOUT) as db, fails("invalid"):
        db.query("select 1", at=at)
    with pytest.raises(dbapi.ProgrammingError):
        dbapi.connect(node.addr, at=at)


def test_the_node_must_confirm_the_point():
    def query(request, context):
        yield queries_pb2.QueryResponse(typed=True, complete=True).SerializeToString()

    async def query_async():
        async with AsyncClient(addr, timeout=TIMEOUT) as db:
            await db.query("select", at="-2h")

    with fake_node(query) as addr, Client(addr, timeout=TIMEOUT) as db, dbapi.connect(addr, at="-2h") as connection:
        with fails("unsupported"):
            db.query("select", at="-2h")
        with fails("unsupported"):
            asyncio.run(query_async())
        with pytest.raises(dbapi.NotSupportedError):
            connection.cursor().execute("select")


def test_the_node_must_confirm_typed():
    def query(request, context):
        yield queries_pb2.QueryResponse(complete=True).SerializeToString()

    with fake_node(query) as addr, Client(addr, timeout=TIMEOUT) as db, dbapi.connect(addr) as connection:
        with fails("unsupported"):
            db.query("select", typed=True)
        with fails("unsupported"):
            next(db.watch("select", typed=True))
        with pytest.raises(dbapi.NotSupportedError):
            connection.cursor().execute("select")
