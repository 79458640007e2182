"""One month of an account. Closing it carries its balance over to the next month."""

from dataclasses import dataclass, replace
from decimal import Decimal

from gestadb import Context, Decision, Entity, Rejected, Send


@dataclass(frozen=True)
class Period:
    balance: Decimal = Decimal(0)
    closed: bool = False


@dataclass(frozen=True)
class CarryOver:
    balance: Decimal


@dataclass(frozen=True)
class Post:
    amount: Decimal


@dataclass(frozen=True)
class Close:
    pass


@dataclass(frozen=True)
class CarriedOver:
    balance: Decimal


@dataclass(frozen=True)
class PassedOn:
    balance: Decimal


@dataclass(frozen=True)
class Posted:
    amount: Decimal


@dataclass(frozen=True)
class Closed:
    balance: Decimal


type Event = CarriedOver | PassedOn | Posted | Closed


def decide(period: Period, command: CarryOver | Post | Close, ctx: Context) -> Decision[Event]:
    match command:
        case CarryOver(balance) if period.closed:
            return Decision([PassedOn(balance)], actions=[to_next_period(ctx.key, balance)])
        case CarryOver(balance):
            return Decision([CarriedOver(balance)])
        case _ if period.closed:
            raise Rejected("period_closed", "the period is closed")
        case Post(amount):
            return Decision([Posted(amount)])
        case Close():
            return Decision([Closed(period.balance)], actions=[to_next_period(ctx.key, period.balance)])


def to_next_period(key: str, balance: Decimal) -> Send:
    account, _, name = key.rpartition(":")
    year, month = map(int, name.split("-"))
    return Send("period", f"{account}:{year + month // 12}-{month % 12 + 1:02}", "CarryOver", CarryOver(balance))


def fold(period: Period, event: Event) -> Period:
    match event:
        case CarriedOver(amount) | Posted(amount):
            return replace(period, balance=period.balance + amount)
        case PassedOn():
            return period
        case Closed():
            return replace(period, closed=True)


periods = Entity(
    "period",
    state=Period,
    state_version=1,
    commands={"CarryOver": CarryOver, "Post": Post, "Close": Close},
    events={
        "CarriedOver": CarriedOver,
        "PassedOn": PassedOn,
        "Entered": Posted,  # the class was renamed
        "Closed": Closed,
    },
    sends=["period"],
    decide=decide,
    fold=fold,
)
