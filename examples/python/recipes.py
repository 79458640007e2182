"""The Python code of the application guides in docs/guides."""

from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import Any

from gestadb import (
    ActionFailure,
    Append,
    Cancel,
    Client,
    Command,
    Context,
    Decision,
    Entity,
    Event,
    OwnerErasure,
    QueryItem,
    RecordedEvent,
    Rejected,
    Send,
    Timer,
)


@dataclass(frozen=True)
class Wallet:
    balance: int = 0


@dataclass(frozen=True)
class Add:
    amount: int


@dataclass(frozen=True)
class Charge:
    order: str
    amount: int


def decide_wallet(wallet: Wallet, command: Add | Charge, ctx: Context) -> Decision[Add]:
    match command:
        case Add(amount) if wallet.balance + amount >= 0:
            return Decision([command])
        case Charge(order, amount) if wallet.balance >= amount:
            return Decision([Add(-amount)], actions=[Send("order", order, "Charged", Charged())])
    raise Rejected("insufficient_funds", f"the balance is {wallet.balance}")


wallets = Entity(
    "wallet",
    state=Wallet,
    state_version=1,
    commands={"Add": Add, "Charge": Charge},
    events={"Added": Add},
    sends=["order"],
    decide=decide_wallet,
    fold=lambda wallet, event: Wallet(wallet.balance + event.amount),
)


def transfer(db: Client, source: str, target: str, amount: int, request_id: str) -> None:
    """Move money between two wallets atomically."""
    db.transact([Command(wallets, source, Add(-amount)), Command(wallets, target, Add(amount))], id=request_id)


def top_up(db: Client, key: str, amount: int) -> list[dict[str, Any]]:
    """Add money. Return the balance in the view "wallets", once the subscription "statements" has the write."""
    write = db.execute(wallets, key, Add(amount))
    db.wait_for_subscription("statements", write)
    return db.query("select balance from wallets where key = ?", [key])


@dataclass(frozen=True)
class Order:
    wallet: str = ""
    amount: int = 0
    status: str = ""


@dataclass(frozen=True)
class Place:
    wallet: str
    amount: int


@dataclass(frozen=True)
class Charged:
    pass


@dataclass(frozen=True)
class Expire:
    pass


@dataclass(frozen=True)
class Ended:
    status: str


type OrderCommand = Place | Charged | ActionFailure | Expire


def decide_order(order: Order, command: OrderCommand, ctx: Context) -> Decision[Place | Ended]:
    match command:
        case Place(wallet, amount) if not order.status:
            charge = Send("wallet", wallet, "Charge", Charge(ctx.key, amount), on_failure="ChargeFailed")
            deadline = Timer("deadline", ctx.now + timedelta(minutes=15), "Expire", Expire())
            return Decision([command], actions=[charge, deadline])
        case Charged() if order.status == "paying":
            return Decision([Ended("paid")], actions=[Cancel("deadline")])
        case Charged() if order.status == "failed":  # too late
            return Decision([Ended("refunded")], actions=[Send("wallet", order.wallet, "Add", Add(order.amount))])
        case ActionFailure() | Expire() if order.status == "paying":
            return Decision([Ended("failed")], actions=[Cancel("deadline")])
    return Decision([])  # the command no longer matters


def fold_order(order: Order, event: Place | Ended) -> Order:
    if isinstance(event, Place):
        return Order(event.wallet, event.amount, "paying")
    return replace(order, status=event.status)


orders = Entity(
    "order",
    state=Order,
    state_version=1,
    commands={"Place": Place, "Charged": Charged, "ChargeFailed": ActionFailure, "Expire": Expire},
    events={"Placed": Place, "Ended": Ended},
    sends=["wallet", "order"],
    decide=decide_order,
    fold=fold_order,
)


def check_out(db: Client, key: str, wallet: str, amount: int) -> str:
    """Place an order, and return its final status."""
    db.execute(orders, key, Place(wallet, amount))
    result = db.wait_for_state(orders, key, lambda order: order.status in ("paid", "failed", "refunded"))
    return result.state.status


@dataclass(frozen=True)
class Member:
    email: str = ""


@dataclass(frozen=True)
class SetEmail:
    email: str | None = None
    address: str | None = None  # the old name


@dataclass(frozen=True)
class EmailSetV0:
    address: str


@dataclass(frozen=True)
class EmailSet:
    email: str


def decide_member(member: Member, command: SetEmail, ctx: Context) -> Decision[EmailSetV0 | EmailSet]:
    email = command.address if command.email is None else command.email
    if email is None:
        raise Rejected("invalid", "email is required", field="email")
    return Decision([EmailSet(email)])


members = Entity(
    "member",
    state=Member,
    state_version=1,
    commands={"SetEmail": SetEmail},
    decide=decide_member,
    events={"EmailSet": {0: EmailSetV0, 1: EmailSet}},
    fold=lambda member, event: Member(event.address if isinstance(event, EmailSetV0) else event.email),
)

MEMBER_RESOURCES = """
kind: unique
name: member-email
topic: member
where: state.email != ""
value: state.email.lower()
---
kind: ownership
name: member
topics:
  - {topic: member, owners: [key]}
  - {topic: wallet, owners: [key]}
  - {topic: order, owners: [data.wallet]}
"""


def change_email(db: Client, member: str, email: str) -> None:
    """Assign a member an address. The command is rejected with not_unique if another member has it."""
    db.execute(members, member, SetEmail(email))


def forget(db: Client, member: str) -> OwnerErasure:
    """Erase a member with their wallet and orders."""
    return db.erase_owner("member", member)


@dataclass(frozen=True)
class Stock:
    count: int = 0


@dataclass(frozen=True)
class Receive:
    count: int


@dataclass(frozen=True)
class Ship:
    count: int


@dataclass(frozen=True)
class Received:
    count: int


@dataclass(frozen=True)
class Shipped:
    count: int


def decide_stock(stock: Stock, command: Receive | Ship, ctx: Context) -> Decision[Received | Shipped]:
    if isinstance(command, Receive):
        return Decision([Received(command.count)])
    if command.count > stock.count:
        raise Rejected("out_of_stock", f"only {stock.count} are left")
    return Decision([Shipped(command.count)], reply=stock.count - command.count)


def fold_stock(stock: Stock, event: Received | Shipped) -> Stock:
    return Stock(stock.count + event.count if isinstance(event, Received) else stock.count - event.count)


stocks = Entity(
    "stock",
    state=Stock,
    state_version=1,
    commands={"Receive": Receive, "Ship": Ship},
    events={"Received": Received, "Shipped": Shipped},
    decide=decide_stock,
    fold=fold_stock,
)


@dataclass(frozen=True)
class Seat:
    held_until: datetime | None = None


@dataclass(frozen=True)
class Hold:
    minutes: int


@dataclass(frozen=True)
class Release:
    deadline: datetime


@dataclass(frozen=True)
class Held:
    until: datetime


@dataclass(frozen=True)
class Released:
    pass


def decide_seat(seat: Seat, command: Hold | Release, ctx: Context) -> Decision[Held | Released]:
    match command:
        case Hold(minutes):
            until = ctx.now + timedelta(minutes=minutes)
            return Decision([Held(until)], actions=[Timer("expiry", until, "Release", Release(until))])
        case Release(deadline) if deadline == seat.held_until:
            return Decision([Released()])
    return Decision([])  # the deadline has moved since this timer was set


seats = Entity(
    "seat",
    state=Seat,
    state_version=1,
    commands={"Hold": Hold, "Release": Release},
    events={"Held": Held, "Released": Released},
    sends=["seat"],
    decide=decide_seat,
    fold=lambda seat, event: Seat(event.until if isinstance(event, Held) else None),
)


def enroll(db: Client, course_id: str, student_id: str) -> None:
    course, student = f"course:{course_id}", f"student:{student_id}"
    query = [QueryItem(types=["Enrolled"], tags=[course]), QueryItem(types=["Enrolled"], tags=[student])]

    def decision(past: list[RecordedEvent]) -> list[Append]:
        if any(course in event.tags and student in event.tags for event in past):
            return []  # already enrolled
        if sum(course in event.tags for event in past) >= 30:
            raise ValueError("the course is full")
        if sum(student in event.tags for event in past) >= 5:
            raise ValueError("the student takes too many courses")
        return [Append("school", "", Event("Enrolled", tags=[course, student]))]

    db.decide("school", query, decision)
