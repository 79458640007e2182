"""A customer. Only it and its identifiers have personal data, and the other entities refer to it by key."""

import json
from collections.abc import Generator
from dataclasses import dataclass, replace
from typing import Any
from uuid import uuid4

from gestadb import Client, Command, Context, Decision, Entity, Rejected


@dataclass(frozen=True)
class Customer:
    registered: bool = False
    name: str = ""
    email: str = ""
    language: str = ""
    merged_into: str | None = None


@dataclass(frozen=True)
class Register:
    name: str
    email: str
    language: str = "en"


@dataclass(frozen=True)
class SaveProfile:
    name: str
    email: str


@dataclass(frozen=True)
class MergeInto:
    survivor: str


@dataclass(frozen=True)
class RequireActive:
    pass


@dataclass(frozen=True)
class Close:
    pass


@dataclass(frozen=True)
class Registered:
    name: str
    email: str
    language: str = "en"  # earlier events lack this field


@dataclass(frozen=True)
class Renamed:
    name: str


@dataclass(frozen=True)
class EmailChanged:
    email: str


@dataclass(frozen=True)
class Merged:
    survivor: str


@dataclass(frozen=True)
class Closed:
    pass


type CustomerCommand = Register | SaveProfile | MergeInto | RequireActive | Close
type Event = Registered | Renamed | EmailChanged | Merged | Closed


def decide(customer: Customer, command: CustomerCommand, ctx: Context) -> Decision[Event]:
    match command:
        case Register() if customer.registered:
            raise Rejected("exists", "the customer is already registered")
        case Register(name, email, language):
            return Decision([Registered(name, email, language)])
        case _ if not customer.registered:
            raise Rejected("unknown_customer", "there is no such customer")
        case _ if customer.merged_into:
            raise Rejected("merged", "the customer has been merged", survivor=customer.merged_into)
        case MergeInto(survivor):
            return Decision([Merged(survivor)])
        case RequireActive():
            return Decision([])
        case SaveProfile(name, email):
            events: list[Event] = []
            if name != customer.name:
                events.append(Renamed(name))
            if email != customer.email:
                events.append(EmailChanged(email))
            return Decision(events)
        case Close():
            return Decision([Closed()], delete=True)


def fold(customer: Customer, event: Event) -> Customer:
    match event:
        case Registered(name, email, language):
            return Customer(registered=True, name=name, email=email, language=language)
        case Renamed(name):
            return replace(customer, name=name)
        case EmailChanged(email):
            return replace(customer, email=email)
        case Merged(survivor):
            return replace(customer, merged_into=survivor)
        case Closed():
            return customer


customers = Entity(
    "customer",
    state=Customer,
    state_version=1,
    commands={
        "Register": Register,
        "SaveProfile": SaveProfile,
        "MergeInto": MergeInto,
        "RequireActive": RequireActive,
        "Close": Close,
    },
    events={
        "Registered": Registered,
        "Renamed": Renamed,
        "EmailChanged": EmailChanged,
        "Merged": Merged,
        "Closed": Closed,
    },
    decide=decide,
    fold=fold,
)


def register(db: Client, name: str, email: str) -> str:
    key = str(uuid4())
    db.execute(customers, key, Register(name, email))
    return key


def find_by_email(db: Client, email: str) -> list[dict[str, Any]]:
    return db.query("select key, name from customers where email = ?", [email.lower()])


def find_by_name(db: Client, words: str) -> list[dict[str, Any]]:
    return db.query("select key, name from customers_search where customers_search match search_terms(?)", [words])


def profile_updates(db: Client, key: str) -> Generator[str]:
    for rows in db.watch("select name, email from customers where key = ?", [key]):
        yield f"data: {json.dumps(rows)}\n\n"  # one server-sent event


def merge(db: Client, duplicate: str, survivor: str) -> None:
    db.transact([Command(customers, duplicate, MergeInto(survivor)), Command(customers, survivor, RequireActive())])


def orders_of(db: Client, customer: str) -> list[dict[str, Any]]:
    """Return the orders of a customer, and those of the duplicates that were merged into it."""
    sql = """
        with recursive same(key) as (
            select ? union select c.key from customers c join same on c.merged_into = same.key
        )
        select o.key from same join orders o on o.customer = same.key order by o.key
    """
    return db.query(sql, [customer])
