"""One application, written for Gesta and for PostgreSQL. `bench/run --only applications` runs and verifies it.

`handler` serves the accounts. `commands` and `appends` run callers, each of which waits for one call before it makes
the next, and print the calls per second. Every call stores one event durably.
"""

import argparse
import asyncio
import contextlib
import dataclasses
import itertools
import json
import queue
import random
import signal
import threading
import time
import uuid
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import asyncpg
import grpc
import grpc.aio
import psycopg
from gestadb import AsyncClient, Client, Context, Decision, Entity, Event
from google.protobuf.wrappers_pb2 import BytesValue

ACCOUNTS = 1000
NOTE = "x" * 200
POOL_SIZE = 16
FLOOR_APPEND = "/gesta.bench.Floor/Append"

LOCK = "select version, balance from accounts where id = $1 for update"
INSERT = "insert into events (stream, version, type, data) values ($1, $2, 'Deposited', $3)"
UPDATE = "update accounts set version = $2, balance = $3 where id = $1"


@dataclasses.dataclass
class Deposit:
    amount: int
    note: str


@dataclasses.dataclass
class Deposited:
    amount: int
    note: str


@dataclasses.dataclass
class Account:
    balance: int = 0


def decide(account: Account, command: Deposit, context: Context) -> Decision[Deposited]:
    return Decision([Deposited(command.amount, command.note)])


def fold(account: Account, event: Deposited) -> Account:
    return Account(account.balance + event.amount)


accounts = Entity(
    "accounts", state=Account, commands={"Deposit": Deposit}, events={"Deposited": Deposited}, decide=decide, fold=fold
)

# A call receives the stream of its caller, and the number of the caller's calls.
Call = Callable[[str, int], object]
AsyncCall = Callable[[str, int], Awaitable[object]]


def gesta_call(db: Client | AsyncClient, work: str) -> Callable[[str, int], Any]:
    if work == "commands":
        return lambda *_: db.execute(accounts, str(random.randrange(ACCOUNTS)), Deposit(1, NOTE))
    return lambda stream, _: db.append("appends", stream, Event("Deposited", Deposited(1, NOTE)))


def encoded_event() -> bytes:
    return json.dumps(vars(Deposited(1, NOTE))).encode()


@contextlib.asynccontextmanager
async def asyncpg_call(url: str, work: str, callers: int) -> AsyncIterator[AsyncCall]:
    async def keep_session(_: object) -> None:
        """Replace the query with which the pool resets a connection after each use."""

    async def command(stream: str, number: int) -> None:
        account = random.randrange(ACCOUNTS)
        async with pool.acquire() as connection, connection.transaction():
            version, balance = await connection.fetchrow(LOCK, account)
            await connection.execute(INSERT, f"account-{account}", version + 1, encoded_event())
            await connection.execute(UPDATE, account, version + 1, balance + 1)

    async def append(stream: str, number: int) -> None:
        await pool.execute(INSERT, stream, number, encoded_event())

    size = min(callers, POOL_SIZE)
    async with asyncpg.create_pool(url, min_size=size, max_size=size, reset=keep_session) as pool:
        yield command if work == "commands" else append


@contextlib.contextmanager
def psycopg_call(url: str, work: str, callers: int) -> Iterator[Call]:
    def command(stream: str, number: int) -> None:
        account, cursor = random.randrange(ACCOUNTS), pool.get()
        with cursor.connection.transaction():
            [(version, balance)] = cursor.execute(LOCK, (account,))
            cursor.execute(INSERT, (f"account-{account}", version + 1, encoded_event()))
            cursor.execute(UPDATE, (account, version + 1, balance + 1))
        pool.put(cursor)

    def append(stream: str, number: int) -> None:
        cursor = pool.get()
        cursor.execute(INSERT, (stream, number, encoded_event()))
        pool.put(cursor)

    pool: queue.SimpleQueue[psycopg.RawCursor[Any]] = queue.SimpleQueue()
    with contextlib.ExitStack() as connections:
        for _ in range(min(callers, POOL_SIZE)):
            connection = connections.enter_context(psycopg.connect(url, autocommit=True, prepare_threshold=0))
            pool.put(psycopg.RawCursor(connection))
        yield command if work == "commands" else append


def floor_request() -> bytes:
    return BytesValue(value=encoded_event()).SerializeToString()


@contextlib.asynccontextmanager
async def async_floor_call(addr: str) -> AsyncIterator[AsyncCall]:
    async def append(stream: str, number: int) -> None:
        await call.write(floor_request())
        await call.read()

    async with grpc.aio.insecure_channel(addr) as channel:
        call: Any = channel.stream_stream(FLOOR_APPEND)()
        yield append


@contextlib.contextmanager
def floor_call(addr: str) -> Iterator[Call]:
    def append(stream: str, number: int) -> None:
        requests.put(floor_request())
        next(responses)

    requests: queue.SimpleQueue[bytes] = queue.SimpleQueue()
    with grpc.insecure_channel(addr) as channel:
        stub: Any = channel.stream_stream(FLOOR_APPEND)
        responses = stub(iter(requests.get, b""))
        yield append
        requests.put(b"")


class Load:
    """Counts the calls of a run."""

    def __init__(self, warmup: float, duration: float) -> None:
        self._start = time.perf_counter() + warmup
        self._duration = duration
        self._completed: list[float] = []

    def calls(self) -> Iterator[tuple[str, int]]:
        """Yield the arguments of one caller's calls until the run ends."""
        stream, end = uuid.uuid4().hex, self._start + self._duration
        for number in itertools.count(1):
            yield stream, number
            self._completed.append(now := time.perf_counter())
            if now >= end:
                return

    def report(self) -> None:
        measured = sum(self._start <= at < self._start + self._duration for at in self._completed)
        print(json.dumps({"rate": measured / self._duration, "acknowledged": len(self._completed)}))


async def run_tasks(args: argparse.Namespace) -> None:
    async def caller() -> None:
        for stream, number in load.calls():
            await call(stream, number)

    async with contextlib.AsyncExitStack() as stack:
        if args.postgres:
            call = await stack.enter_async_context(asyncpg_call(args.postgres, args.work, args.callers))
        elif args.floor:
            call = await stack.enter_async_context(async_floor_call(args.floor))
        else:
            call = gesta_call(await stack.enter_async_context(AsyncClient(args.addr)), args.work)
        load = Load(args.warmup, args.duration)
        await asyncio.gather(*(caller() for _ in range(args.callers)))
    load.report()


def run_threads(args: argparse.Namespace) -> None:
    def caller(_: int) -> None:
        for stream, number in load.calls():
            call(stream, number)

    with contextlib.ExitStack() as stack:
        if args.postgres:
            call = stack.enter_context(psycopg_call(args.postgres, args.work, args.callers))
        elif args.floor:
            call = stack.enter_context(floor_call(args.floor))
        else:
            call = gesta_call(stack.enter_context(Client(args.addr)), args.work)
        load = Load(args.warmup, args.duration)
        with ThreadPoolExecutor(args.callers) as threads:
            list(threads.map(caller, range(args.callers)))
    load.report()


def serve(addr: str) -> None:
    stop = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stop.set())
    with Client(addr) as db, db.serving(accounts, service="accounts"):
        print("ready", flush=True)
        stop.wait()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("work", choices=["handler", "commands", "appends"])
    database = parser.add_mutually_exclusive_group(required=True)
    database.add_argument("--addr", help="HOST:PORT of a Gesta node")
    database.add_argument("--postgres", help="URL of a database with the tables accounts and events")
    database.add_argument("--floor", help="HOST:PORT of the gRPC floor, a server that only writes and syncs")
    parser.add_argument("--threads", action="store_true", help="use Client or psycopg, not AsyncClient or asyncpg")
    parser.add_argument("--callers", type=int, default=64)
    parser.add_argument("--warmup", type=float, default=1, help="seconds")
    parser.add_argument("--duration", type=float, default=2, help="seconds")
    args = parser.parse_args()
    if args.floor and (args.work, args.callers) != ("appends", 1):
        parser.error("--floor requires appends and --callers 1")
    if args.work == "handler":
        serve(args.addr)
    elif args.threads:
        run_threads(args)
    else:
        asyncio.run(run_tasks(args))


if __name__ == "__main__":
    main()
