"""The application of bench/callbench in Python. `bench/run --only production` starts its servers.

It prints each result as a line of JSON, and fails if a query misses an acknowledged change.
"""

import argparse
import asyncio
import contextlib
import dataclasses
import json
import random
import statistics
import time
from collections.abc import Awaitable, Callable
from typing import Any, Protocol

import asyncpg
from gestadb import AsyncClient, Command

from application import NOTE, Deposit, Deposited, accounts

ACCOUNTS = 5000
CALLERS = 64
CATCH_UP_SECONDS = 120

VIEW = "{kind: view, name: balances, topic: accounts, with_state: true, columns: {balance: state.balance}}"
TABLES = f"""
create table events (
    stream text not null, version bigint not null, type text not null, data bytea not null,
    primary key (stream, version));
create table accounts (id int primary key, version bigint not null, balance bigint not null) with (fillfactor = 50);
insert into accounts select id, 0, 0 from generate_series(0, {ACCOUNTS - 1}) id;
analyze accounts"""
READ = "select id, version, balance from accounts where id = any($1) order by id"
WRITE = """
with changed as (update accounts set version = $2, balance = $3 where id = $1 returning id, version)
insert into events (stream, version, type, data) select id, version, 'Deposited', $4 from changed"""
ADD = """
with changed as (update accounts set version = version + 1, balance = balance + $2 where id = $1 returning id, version)
insert into events (stream, version, type, data) select id, version, 'Deposited', $3 from changed"""

Changes = dict[int, int]  # amounts by account


class Store(Protocol):
    """A database of accounts."""

    async def apply(self, caller: int, changes: Changes) -> None: ...

    async def balance(self, caller: int, account: int) -> int: ...

    async def balances(self) -> dict[int, int]: ...


@dataclasses.dataclass
class Gesta:
    db: AsyncClient

    async def apply(self, caller: int, changes: Changes) -> None:
        if len(changes) == 1:
            [(account, amount)] = changes.items()
            await self.db.execute(accounts, str(account), Deposit(amount, NOTE))
        else:
            await self.db.transact(Command(accounts, str(a), Deposit(amount, NOTE)) for a, amount in changes.items())

    async def balance(self, caller: int, account: int) -> int:
        [row] = await self.db.query("select balance from balances where key = ?", [str(account)])
        return int(row["balance"])

    async def balances(self) -> dict[int, int]:
        rows = await self.db.query("select key, balance from balances", timeout=CATCH_UP_SECONDS)
        return {int(row["key"]): row["balance"] for row in rows}


def encoded_event(amount: int) -> bytes:
    return json.dumps(vars(Deposited(amount, NOTE))).encode()


@dataclasses.dataclass
class Postgres:
    """Computes new states in the application, in two round trips. The events' primary key detects a conflict."""

    connections: list[Any]

    async def apply(self, caller: int, changes: Changes) -> None:
        connection = self.connections[caller]
        while True:
            rows = await connection.fetch(READ, list(changes))
            writes = [(a, version + 1, balance + changes[a], encoded_event(changes[a])) for a, version, balance in rows]
            with contextlib.suppress(asyncpg.UniqueViolationError):
                await connection.executemany(WRITE, writes)  # atomic
                return

    async def balance(self, caller: int, account: int) -> int:
        return int(await self.connections[caller].fetchval("select balance from accounts where id = $1", account))

    async def balances(self) -> dict[int, int]:
        return dict(await self.connections[0].fetch("select id, balance from accounts"))


class SingleStatement(Postgres):
    """Computes one new state in SQL, in one round trip."""

    async def apply(self, caller: int, changes: Changes) -> None:
        [(account, amount)] = changes.items()
        await self.connections[caller].execute(ADD, account, amount, encoded_event(amount))


@dataclasses.dataclass
class Bank:
    """Makes the calls, and verifies a store against the acknowledged changes."""

    store: Store
    suffix: str  # of its results' names
    expected: list[int] = dataclasses.field(default_factory=lambda: [0] * ACCOUNTS)

    async def write(self, caller: int, changes: Changes) -> None:
        await self.store.apply(caller, changes)
        for account, amount in changes.items():
            self.expected[account] += amount

    async def prime(self, caller: int) -> None:
        for account in range(caller, ACCOUNTS, CALLERS):
            await self.write(caller, {account: account})

    async def command(self, caller: int) -> None:
        await self.write(caller, {random.randrange(ACCOUNTS): 1})

    async def transfer(self, caller: int) -> None:
        one, other = random.sample(range(ACCOUNTS), 2)
        await self.write(caller, {one: 1, other: -1})

    async def query(self, caller: int, writers: int = 0) -> None:
        account = random.randrange(ACCOUNTS)
        least = self.expected[account]
        balance = await self.store.balance(caller, account)
        most = self.expected[account] + writers  # each may have an unacknowledged deposit
        if not least <= balance <= most:
            raise RuntimeError(f"the balance of account {account} is {balance}, want {least} to {most}")

    async def verify(self) -> None:
        if await self.store.balances() != dict(enumerate(self.expected)):
            raise RuntimeError("the stored balances differ from the acknowledged changes")


@dataclasses.dataclass
class Round:
    number: int
    warmup: float
    duration: float

    async def run(self, banks: list[Bank], statement: list[Bank]) -> None:
        """Run each workload against its systems in turn, in reverse order in even rounds."""
        step = 1 if self.number % 2 else -1
        workloads: list[tuple[str, Callable[[Bank, int], Awaitable[None]], list[Bank]]] = [
            ("commands", Bank.command, banks + statement),
            ("transactions", Bank.transfer, banks),
            ("queries", Bank.query, banks),
        ]
        for name, call, systems in workloads:
            for callers in (1, CALLERS):
                for bank in systems[::step]:
                    rate, _ = await self.repeat(bank, callers, call)
                    await bank.verify()
                    self.record(f"python {name} {callers}{bank.suffix}", rate)
        for bank in banks[::step]:
            await self.query_during_commands(bank)

    async def query_during_commands(self, bank: Bank) -> None:
        writers = CALLERS - 1
        commands = self.repeat(bank, writers, Bank.command)
        queries = self.repeat(bank, 1, lambda bank, _: bank.query(writers, writers))
        (rate, _), (_, median) = await asyncio.gather(commands, queries)
        await bank.verify()
        self.record(f"python mixed{bank.suffix}", rate)
        self.record(f"p50 python mixed{bank.suffix}", median * 1000)

    async def repeat(
        self, bank: Bank, callers: int, call: Callable[[Bank, int], Awaitable[None]]
    ) -> tuple[float, float]:
        """Return the rate and the median latency of the calls that complete after the warm-up."""
        start = time.perf_counter() + self.warmup
        latencies: list[float] = []

        async def run_caller(caller: int) -> None:
            now = time.perf_counter()
            while now < start + self.duration:
                sent = now
                await call(bank, caller)
                now = time.perf_counter()
                if now > start:
                    latencies.append(now - sent)

        await asyncio.gather(*map(run_caller, range(callers)))
        return len(latencies) / (time.perf_counter() - start), statistics.median(latencies)

    def record(self, name: str, value: float) -> None:
        print(json.dumps({"round": self.number, "what": name, "value": value}), flush=True)


async def open_gesta(stack: contextlib.AsyncExitStack, addrs: str) -> Gesta:
    db = await stack.enter_async_context(AsyncClient(addrs))
    await stack.enter_async_context(db.serving(accounts, service="accounts"))
    await db.apply(VIEW)
    return Gesta(db)


async def open_postgres(stack: contextlib.AsyncExitStack, url: str) -> Postgres:
    connections = [await asyncpg.connect(url) for _ in range(CALLERS)]
    for connection in connections:
        stack.push_async_callback(connection.close)
    await connections[0].execute(TABLES)
    return Postgres(connections)


async def measure(args: argparse.Namespace) -> None:
    async with contextlib.AsyncExitStack() as stack:
        banks = [Bank(await open_gesta(stack, args.leader_addr), " leader")]
        banks.append(Bank(await open_gesta(stack, args.addr), ""))
        statement = []
        if args.postgres:
            postgres = await open_postgres(stack, args.postgres)
            banks.append(Bank(postgres, " postgres"))
            statement.append(Bank(SingleStatement(postgres.connections), " statement", banks[-1].expected))
        for bank in banks:
            await asyncio.gather(*map(bank.prime, range(CALLERS)))
            await bank.verify()
        for number in range(1, args.rounds + 1):
            await Round(number, args.warmup, args.duration).run(banks, statement)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--addr", required=True, help="addresses of an empty cluster, starting with a follower")
    parser.add_argument("--leader-addr", required=True, help="addresses of another, starting with its leader")
    parser.add_argument("--postgres", help="URL of an empty database")
    parser.add_argument("--rounds", type=int, default=1)
    parser.add_argument("--warmup", type=float, default=1, help="seconds")
    parser.add_argument("--duration", type=float, default=2, help="seconds")
    asyncio.run(measure(parser.parse_args()))


if __name__ == "__main__":
    main()
