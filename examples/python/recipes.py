"""The Python code of the application guides in docs/guides."""

import hmac
from dataclasses import dataclass, replace
from datetime import timedelta
from typing import Any

from gestadb import ActionFailure, Cancel, Client, Command, Context, Decision, Entity, Erasure, Rejected, Send, Timer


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
    strict=True,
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


OrderCommand = Place | Charged | ActionFailure | Expire


def decide_order(order: Order, command: OrderCommand, ctx: Context) -> Decision[Place | Ended]:
    match command:
        case Place(wallet, amount) if not order.status:
            charge = Send("wallet", wallet, "Charge", Charge(ctx.key, amount), on_failure="ChargeFailed")
            deadline = Timer("deadline", ctx.now + timedelta(minutes=15), "Expire", Expire())
            return Decision([command], actions=[charge, deadline])
        case Charged() if order.status == "paying":
            return Decision([Ended("paid")], actions=[Cancel("deadline")])
        case Charged():  # too late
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
    strict=True,
)


@dataclass(frozen=True)
class Claim:
    """The state of an address, and also the command and the event that set it."""

    taken: bool = False


def decide_address(address: Claim, command: Claim, ctx: Context) -> Decision[Claim]:
    if address.taken and command.taken:
        raise Rejected("taken", "the address belongs to another member")
    return Decision([command])


addresses = Entity(
    "address",
    state=Claim,
    state_version=1,
    commands={"Claim": Claim},
    events={"Claimed": Claim},
    decide=decide_address,
    fold=lambda address, event: event,
    strict=True,
)


@dataclass(frozen=True)
class Member:
    email: str = ""


@dataclass(frozen=True)
class SetEmail:
    old: str
    new: str


@dataclass(frozen=True)
class EmailSetV0:
    address: str


@dataclass(frozen=True)
class EmailSet:
    email: str


def decide_member(member: Member, command: SetEmail, ctx: Context) -> Decision[EmailSetV0 | EmailSet]:
    if command.old != member.email:  # a member must not release the address of another
        raise Rejected("changed", "the member has another address")
    return Decision([EmailSet(command.new)])


members = Entity(
    "member",
    state=Member,
    state_version=1,
    commands={"SetEmail": SetEmail},
    decide=decide_member,
    events={"EmailSet": {0: EmailSetV0, 1: EmailSet}},
    fold=lambda member, event: Member(event.address if isinstance(event, EmailSetV0) else event.email),
    strict=True,
)

SECRET = b"example"  # an application reads it from its configuration


def address_key(email: str) -> str:
    return hmac.digest(SECRET, email.lower().encode(), "sha256").hex()


def change_email(db: Client, member: str, old: str, new: str, request_id: str | None = None) -> None:
    """Assign a member an address that no other member has. Either address may be empty."""
    release = [Command(addresses, address_key(old), Claim(taken=False))] if old else []
    claim = [Command(addresses, address_key(new), Claim(taken=True))] if new else []
    db.transact([Command(members, member, SetEmail(old, new)), *release, *claim], id=request_id)


def forget(db: Client, member: str) -> Erasure:
    """Release a member's address, and erase the member."""
    if email := db.state(members, member).state.email:
        change_email(db, member, email, "")
    return db.erase(members, member)
