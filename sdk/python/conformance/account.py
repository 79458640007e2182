"""The kind `account` of the conformance scripts, including the commands that make a handler fail."""

from dataclasses import dataclass, field
from datetime import timedelta
from typing import Any

from gestadb import ActionFailure, Cancel, Context, Decision, Entity, Rejected, Send, Timer
from pydantic import BaseModel, ConfigDict, Field, create_model


@dataclass
class Account:
    owner: str = ""
    limit: int = 0
    balance: int = 0
    holds: dict[str, int] = field(default_factory=dict)

    def available(self) -> int:
        return self.balance + self.limit - sum(self.holds.values())


def models(**fields_by_name: dict[str, Any]) -> dict[str, type[BaseModel]]:
    return {
        name: create_model(name, __config__=ConfigDict(strict=True), **fields)
        for name, fields in fields_by_name.items()
    }


AMOUNT, ID, OWNER = {"amount": (int, ...)}, {"id": (str, ...)}, {"owner": (str, ...), "limit": (int, 0)}
NAME, TO = {"name": (str, ...)}, {"to": (str, ...)}
Amount = models(Amount=AMOUNT)["Amount"]
COMMANDS = models(
    Open=OWNER,
    Deposit=AMOUNT,
    Withdraw=AMOUNT,
    Hold=ID | AMOUNT,
    Capture=ID,
    Release=ID,
    Close={},
    DepositEach={"amounts": (list[int], ...)},
    Crash={"where": (str, Field(alias="in"))},
    Annotate={
        "note": (str, Field(alias="note.text")),
        "labels": (dict[str, str], ...),
        "limits": (dict[str, Amount], ...),
        "lines": (list[Amount], ...),
    },
    Transfer=TO | AMOUNT,
    Schedule=NAME | AMOUNT | {"after_ms": (int, ...), "to": (str, "")},
    Unschedule={"names": (list[str], ...)},
)
EVENTS = models(
    Opened=OWNER,
    Deposited=AMOUNT,
    Withdrawn=AMOUNT,
    Held=ID | AMOUNT,
    Captured=ID,
    Released=ID,
    Closed={},
    Crashed={},
    TransferReturned=TO | {"code": (str, ...)},
    Scheduled=NAME,
    Unscheduled=NAME,
)
EVENT_OF = {
    "Open": "Opened",
    "Deposit": "Deposited",
    "Withdraw": "Withdrawn",
    "Hold": "Held",
    "Capture": "Captured",
    "Release": "Released",
}


def decide(account: Account, command: Any, ctx: Context) -> Decision[Any]:
    name = ctx.command
    if name == "DepositEach":
        return Decision([EVENTS["Deposited"](amount=amount) for amount in command.amounts])
    if name == "Annotate":
        return Decision(reply=command.note)
    if name == "Crash":
        if command.where == "decide":
            raise RuntimeError("crashed in decide")
        return Decision([EVENTS["Deposited"](amount=1), EVENTS["Crashed"]()])
    if name == "TransferFailed":
        return Decision([EVENTS["TransferReturned"](to=command.key, code=command.code)])
    if name == "Schedule":
        at, to = ctx.now + timedelta(milliseconds=command.after_ms), ("account", command.to) if command.to else None
        timer = Timer(command.name, at, "Deposit", {"amount": command.amount}, to=to)
        return Decision([EVENTS["Scheduled"](name=command.name)], actions=[timer])
    if name == "Unschedule":
        return Decision([EVENTS["Unscheduled"](name=n) for n in command.names], actions=[*map(Cancel, command.names)])
    if code := rejection(account, name, command):
        raise Rejected(code, f"cannot execute {name}", available=account.available())
    if name == "Close":
        return Decision([EVENTS["Closed"]()], delete=True)
    if name == "Transfer":
        data = {"amount": command.amount}
        deposit = Send("account", command.to, "Deposit", data, on_failure="TransferFailed", metadata={"from": ctx.key})
        return Decision([EVENTS["Withdrawn"](**data)], actions=[deposit])
    event = EVENTS[EVENT_OF[name]](**command.model_dump())
    after = fold(Account(account.owner, account.limit, account.balance, dict(account.holds)), event)
    return Decision([event], reply={"balance": after.balance, "available": after.available()})


def rejection(account: Account, name: str, command: Any) -> str | None:
    if name == "Open":
        if account.owner:
            return "already_open"
        return "invalid_owner" if not command.owner or command.limit < 0 else None
    if not account.owner:
        return "not_open"
    if name in ("Deposit", "Withdraw", "Transfer", "Hold") and command.amount <= 0:
        return "invalid_amount"
    if name in ("Withdraw", "Transfer", "Hold") and command.amount > account.available():
        return "insufficient_funds"
    if name == "Hold" and command.id in account.holds:
        return "hold_exists"
    if name in ("Capture", "Release") and command.id not in account.holds:
        return "unknown_hold"
    if name == "Close" and (account.balance or account.holds):
        return "not_empty"
    return None


def fold(account: Account, event: Any) -> Account:
    """Modify the state in place, so that the scripts notice if a half-changed state stays cached."""
    match type(event).__name__:
        case "Opened":
            account.owner, account.limit = event.owner, event.limit
        case "Deposited":
            account.balance += event.amount
        case "Withdrawn":
            account.balance -= event.amount
        case "Held":
            account.holds[event.id] = event.amount
        case "Captured":
            account.balance -= account.holds.pop(event.id)
        case "Released":
            del account.holds[event.id]
        case "Crashed":
            raise RuntimeError("crashed in fold")
    return account


accounts = Entity(
    "account",
    state=Account,
    state_version=1,
    sends=["account"],
    commands={**COMMANDS, "TransferFailed": ActionFailure},
    events={**EVENTS, "Opened": {1: EVENTS["Opened"], 2: EVENTS["Opened"]}},
    decide=decide,
    fold=fold,
)
