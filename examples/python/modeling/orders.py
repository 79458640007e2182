"""An order. It takes stock in a transaction, is paid by a consumer, and requests its invoice with an action."""

from dataclasses import dataclass, replace
from decimal import ROUND_HALF_UP, Decimal
from typing import Annotated, Any, Literal, Protocol
from zoneinfo import ZoneInfo

from gestadb import Client, Command, Context, Decision, Delivery, Entity, Rejected, Send
from pydantic import Field

from .invoices import Issue
from .products import Restock, Take, products

ZONE = ZoneInfo("Europe/Berlin")
TAX_RATE = Decimal("0.19")
CENT = Decimal("0.01")


@dataclass(frozen=True)
class Line:
    product: str
    quantity: int
    price: Decimal


@dataclass(frozen=True)
class Order:
    status: Literal["new", "placed", "paid", "declined"] = "new"
    customer: str = ""
    lines: tuple[Line, ...] = ()
    total: Decimal = Decimal(0)


@dataclass(frozen=True)
class Place:
    customer: str
    lines: Annotated[tuple[Line, ...], Field(min_length=1, max_length=31)]  # a transaction has at most 32 commands


@dataclass(frozen=True)
class RecordPayment:
    approved: bool


@dataclass(frozen=True)
class Placed:
    customer: str
    lines: tuple[Line, ...]
    tax: Decimal
    total: Decimal


@dataclass(frozen=True)
class Paid:
    customer: str
    total: Decimal


@dataclass(frozen=True)
class Declined:
    pass


type Event = Placed | Paid | Declined


def decide(order: Order, command: Place | RecordPayment, ctx: Context) -> Decision[Event]:
    match command, order.status:
        case Place() as place, "new":
            return Decision([placed(place)])
        case RecordPayment(approved=True), "placed":
            invoice = Send("series", str(ctx.now.astimezone(ZONE).year), "Issue", Issue(ctx.key))
            return Decision([Paid(order.customer, order.total)], actions=[invoice])
        case RecordPayment(approved=False), "placed":
            returns = [Send("product", line.product, "Restock", Restock(line.quantity)) for line in order.lines]
            return Decision([Declined()], actions=returns)
        case RecordPayment(), "paid" | "declined":
            return Decision([])  # a repeated delivery
    raise Rejected("wrong_status", f"the order's status is {order.status}")


def placed(command: Place) -> Placed:
    net = sum((line.price * line.quantity for line in command.lines), Decimal(0))
    tax = (net * TAX_RATE).quantize(CENT, ROUND_HALF_UP)
    return Placed(command.customer, command.lines, tax=tax, total=net + tax)


def fold(order: Order, event: Event) -> Order:
    match event:
        case Placed():
            return Order("placed", event.customer, event.lines, event.total)
        case Paid():
            return replace(order, status="paid")
        case Declined():
            return replace(order, status="declined")


orders = Entity(
    "order",
    state=Order,
    state_version=1,
    commands={"Place": Place, "RecordPayment": RecordPayment},
    events={"Placed": Placed, "Paid": Paid, "Declined": Declined},
    sends=["product", "series"],
    decide=decide,
    fold=fold,
)


def quote(db: Client, product: str, quantity: int) -> Line:
    price = db.state(products, product).state.price
    return Line(product, quantity, price)


def check_out(db: Client, order: str, place: Place, request_id: str) -> None:
    takes = [Command(products, line.product, Take(line.quantity, line.price)) for line in place.lines]
    db.transact([Command(orders, order, place), *takes], id=request_id)


class Provider(Protocol):
    def charge(self, customer: str, amount: Decimal, *, idempotency_key: str) -> bool:
        """Charge a customer once for each key, and report whether the payment was approved."""


def collect_payment(db: Client, provider: Provider, event: Delivery) -> None:
    if event.type != "Placed":  # a tombstone
        return
    order = event.data_as(Placed)
    approved = provider.charge(order.customer, order.total, idempotency_key=event.idempotency_key)
    db.execute(orders, event.key, RecordPayment(approved))


def paid_orders(db: Client) -> list[dict[str, Any]]:
    return db.query("""
        select o.key, o.total, c.name
        from orders o left join customers c on c.key = o.customer
        where o.status = 'paid' order by o.key
    """)


def effects_of(db: Client, request_id: str) -> list[dict[str, Any]]:
    sql = "select topic, type from events where metadata ->> 'correlation_id' = ? order by offset"
    return db.query(sql, [request_id])
