"""The ticket entity. A ticket is sold once, and expires a day later."""

from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import Annotated, Literal

from gestadb import Context, Decision, Entity, Rejected, Timer
from pydantic import Field

VALIDITY = timedelta(days=1)


@dataclass(frozen=True)
class Sell:
    customer: str
    seat: Annotated[str, Field(min_length=1, max_length=10)]
    cents: Annotated[int, Field(gt=0, le=1_000_000)]


@dataclass(frozen=True)
class Expire:
    pass


@dataclass(frozen=True)
class Sold:
    customer: str
    seat: str
    cents: int
    at: datetime


@dataclass(frozen=True)
class Expired:
    pass


@dataclass(frozen=True)
class Ticket:
    status: Literal["unsold", "valid", "expired"] = "unsold"
    seat: str = ""
    cents: int = 0
    sold: datetime | None = None


type Command = Sell | Expire
type Event = Sold | Expired


def decide(ticket: Ticket, command: Command, ctx: Context) -> Decision[Event]:
    match command:
        case Sell():
            if ticket.status != "unsold":
                raise Rejected("already_sold", f"this ticket is for seat {ticket.seat}")
            sold = Sold(command.customer, command.seat, command.cents, ctx.now)
            return Decision([sold], actions=[Timer("expiry", ctx.now + VALIDITY, "Expire")])
        case Expire():
            return Decision([Expired()] if ticket.status == "valid" else [])


def fold(ticket: Ticket, event: Event) -> Ticket:
    match event:
        case Sold():
            return Ticket(status="valid", seat=event.seat, cents=event.cents, sold=event.at)
        case Expired():
            return replace(ticket, status="expired")


tickets = Entity(
    "ticket",
    state=Ticket,
    state_version=1,
    commands={"Sell": Sell, "Expire": Expire},
    events={"Sold": Sold, "Expired": Expired},
    sends=["ticket"],  # its timer sends a command to a ticket
    decide=decide,
    fold=fold,
)
