"""The application of the restart benchmark. It starts, checks its table and its constraint, and exits.

The arguments are the number of tickets and, to create them first, "load".
"""

import asyncio
import sys
from dataclasses import dataclass, replace
from datetime import datetime
from pathlib import Path
from typing import Literal

from gestadb import AsyncClient, Context, Decision, Entity, Rejected, start_async

CALLERS = 256
CENTS = 1990


@dataclass(frozen=True)
class Sell:
    seat: str


@dataclass(frozen=True)
class Sold:
    seat: str
    cents: int
    at: datetime


@dataclass(frozen=True)
class Paid:
    pass


@dataclass(frozen=True)
class Ticket:
    status: Literal["unsold", "sold", "paid"] = "unsold"
    seat: str = ""
    cents: int = 0
    sold: datetime | None = None


def decide(ticket: Ticket, command: Sell, ctx: Context) -> Decision[Sold | Paid]:
    return Decision([Sold(command.seat, CENTS, ctx.now), Paid()])


def fold(ticket: Ticket, event: Sold | Paid) -> Ticket:
    match event:
        case Sold():
            return Ticket("sold", event.seat, event.cents, event.at)
        case Paid():
            return replace(ticket, status="paid")


tickets = Entity(
    "ticket",
    state=Ticket,
    state_version=1,
    commands={"Sell": Sell},
    events={"Sold": Sold, "Paid": Paid},
    decide=decide,
    fold=fold,
)


async def load(db: AsyncClient, count: int) -> None:
    async def sell(numbers: range) -> None:
        for n in numbers:
            await db.execute(tickets, f"t-{n}", Sell(f"seat-{n}"))

    await asyncio.gather(*(sell(range(first, count, CALLERS)) for first in range(CALLERS)))


async def check(db: AsyncClient, count: int) -> None:
    rows = await db.query("select count(*) as paid from sales where status = 'paid'")
    if rows != [{"paid": count}]:
        sys.exit(f"the query returned {rows}, want {count} paid tickets")
    try:
        await db.execute(tickets, "another", Sell("seat-0"))
    except Rejected:
        return
    sys.exit("a seat was sold twice")


async def main() -> None:
    count = int(sys.argv[1])
    async with start_async("box-office", [tickets], Path(__file__).with_name("resources.yaml")) as db:
        if sys.argv[2:] == ["load"]:
            await load(db, count)
        await check(db, count)


if __name__ == "__main__":
    asyncio.run(main())
