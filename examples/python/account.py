"""The bank account entity: its types, and two pure functions with no dependency on the server."""

from dataclasses import dataclass, field, replace

from gestadb import Context, Decision, Entity, Rejected


@dataclass(frozen=True)
class Account:
    owner: str = ""
    limit: int = 0  # the overdraft limit
    balance: int = 0
    holds: dict[str, int] = field(default_factory=dict)

    @property
    def available(self) -> int:
        return self.balance + self.limit - sum(self.holds.values())


@dataclass(frozen=True)
class Summary:
    """The reply to every command except Close."""

    balance: int
    available: int


@dataclass(frozen=True)
class Open:
    owner: str
    limit: int = 0


@dataclass(frozen=True)
class Deposit:
    amount: int


@dataclass(frozen=True)
class Withdraw:
    amount: int


@dataclass(frozen=True)
class Hold:
    id: str
    amount: int


@dataclass(frozen=True)
class Capture:
    id: str


@dataclass(frozen=True)
class Release:
    id: str


@dataclass(frozen=True)
class Close:
    pass


@dataclass(frozen=True)
class OpenedV1:
    """The first version of Opened, which had no limit. It is read but no longer emitted."""

    owner: str


@dataclass(frozen=True)
class Opened:
    owner: str
    limit: int


@dataclass(frozen=True)
class Deposited:
    amount: int


@dataclass(frozen=True)
class Withdrawn:
    amount: int


@dataclass(frozen=True)
class Held:
    id: str
    amount: int


@dataclass(frozen=True)
class Captured:
    id: str


@dataclass(frozen=True)
class Released:
    id: str


@dataclass(frozen=True)
class Closed:
    pass


type Command = Open | Deposit | Withdraw | Hold | Capture | Release | Close
type Event = OpenedV1 | Opened | Deposited | Withdrawn | Held | Captured | Released | Closed


def decide(account: Account, command: Command, ctx: Context) -> Decision[Event]:
    if not account.owner and not isinstance(command, Open):
        raise Rejected("not_open", "account is not open")
    match command:
        case Open(owner, limit):
            if account.owner:
                raise Rejected("already_open", f"account is already open for {account.owner}")
            if not owner or limit < 0:
                raise Rejected("invalid_owner", "an owner and a non-negative limit are required")
            return accept(account, Opened(owner, limit))
        case Deposit(amount):
            check_amount(amount)
            return accept(account, Deposited(amount))
        case Withdraw(amount):
            check_funds(account, amount)
            return accept(account, Withdrawn(amount))
        case Hold(id, amount):
            check_funds(account, amount)
            if not id or id in account.holds:
                raise Rejected("hold_exists", f"hold ID {id!r} is empty or already in use")
            return accept(account, Held(id, amount))
        case Capture(id) | Release(id):
            if id not in account.holds:
                raise Rejected("unknown_hold", f"hold {id!r} not found")
            return accept(account, Captured(id) if isinstance(command, Capture) else Released(id))
        case Close():
            if account.balance or account.holds:
                raise Rejected(
                    "not_empty", f"account has a balance of {account.balance} and {len(account.holds)} holds"
                )
            return Decision([Closed()], delete=True)


def check_amount(amount: int) -> None:
    if amount <= 0:
        raise Rejected("invalid_amount", f"amount must be positive, got {amount}")


def check_funds(account: Account, amount: int) -> None:
    check_amount(amount)
    if amount > account.available:
        message = f"requested {amount}, but only {account.available} is available"
        raise Rejected("insufficient_funds", message, available=account.available)


def accept(account: Account, event: Event) -> Decision[Event]:
    after = fold(account, event)
    return Decision([event], reply=Summary(after.balance, after.available))


def fold(account: Account, event: Event) -> Account:
    match event:
        case OpenedV1(owner):
            return replace(account, owner=owner)
        case Opened(owner, limit):
            return replace(account, owner=owner, limit=limit)
        case Deposited(amount):
            return replace(account, balance=account.balance + amount)
        case Withdrawn(amount):
            return replace(account, balance=account.balance - amount)
        case Held(id, amount):
            return replace(account, holds=account.holds | {id: amount})
        case Captured(id) | Released(id):
            holds = dict(account.holds)
            amount = holds.pop(id)
            return replace(
                account, holds=holds, balance=account.balance - (amount if isinstance(event, Captured) else 0)
            )
        case Closed():
            return account


# The names are stored, so the classes can be renamed or moved.
COMMANDS: dict[str, type] = {
    "Open": Open,
    "Deposit": Deposit,
    "Withdraw": Withdraw,
    "Hold": Hold,
    "Capture": Capture,
    "Release": Release,
    "Close": Close,
}
EVENTS: dict[str, type | dict[int, type]] = {
    "Opened": {1: OpenedV1, 2: Opened},
    "Deposited": Deposited,
    "Withdrawn": Withdrawn,
    "Held": Held,
    "Captured": Captured,
    "Released": Released,
    "Closed": Closed,
}

accounts = Entity("account", state=Account, state_version=1, commands=COMMANDS, events=EVENTS, decide=decide, fold=fold)
