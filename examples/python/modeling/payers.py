"""A private or business payer, with an encrypted bank account."""

import hmac
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Literal

from gestadb import Client, Context, Decision, Entity, Rejected


@dataclass(frozen=True)
class BankAccount:
    ciphertext: str
    digest: str


@dataclass(frozen=True)
class Payer:
    variant: Literal["private", "business"] = "private"
    credit_days: int = 0
    account: BankAccount | None = None


@dataclass(frozen=True)
class RegisterBusiness:
    tax_number: str


@dataclass(frozen=True)
class GrantCredit:
    days: int


@dataclass(frozen=True)
class SetAccount:
    account: BankAccount


@dataclass(frozen=True)
class BecameBusiness:
    tax_number: str


@dataclass(frozen=True)
class CreditGranted:
    days: int


@dataclass(frozen=True)
class AccountSet:
    account: BankAccount


type Event = BecameBusiness | CreditGranted | AccountSet


def decide(payer: Payer, command: RegisterBusiness | GrantCredit | SetAccount, ctx: Context) -> Decision[Event]:
    match command:
        case RegisterBusiness(tax_number):
            return Decision([BecameBusiness(tax_number)])
        case GrantCredit() if payer.variant != "business":
            raise Rejected("private_payer", "only a business can buy on credit")
        case GrantCredit(days):
            return Decision([CreditGranted(days)])
        case SetAccount(account):
            return Decision([AccountSet(account)])


def fold(payer: Payer, event: Event) -> Payer:
    match event:
        case BecameBusiness():
            return replace(payer, variant="business")
        case CreditGranted(days):
            return replace(payer, credit_days=days)
        case AccountSet(account):
            return replace(payer, account=account)


payers = Entity(
    "payer",
    state=Payer,
    state_version=1,
    commands={"RegisterBusiness": RegisterBusiness, "GrantCredit": GrantCredit, "SetAccount": SetAccount},
    events={"BecameBusiness": BecameBusiness, "CreditGranted": CreditGranted, "AccountSet": AccountSet},
    decide=decide,
    fold=fold,
)


def set_account(db: Client, payer: str, number: str, encrypt: Callable[[str], str], hash_key: bytes) -> None:
    digest = hmac.digest(hash_key, number.encode(), "sha256").hex()
    db.execute(payers, payer, SetAccount(BankAccount(encrypt(number), digest)))
