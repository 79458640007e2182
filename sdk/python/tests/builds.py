"""Two builds of an application. The second keeps cents in its state, under the same view and column names."""

from dataclasses import dataclass
from decimal import Decimal
from typing import Any

from gestadb import Decision, Entity, start

from shared import TIMEOUT


@dataclass
class Deposit:
    email: str
    amount: Decimal


@dataclass
class Euros:
    email: str = ""
    euros: Decimal = Decimal(0)


@dataclass
class Cents:
    email: str = ""
    cents: int = 0


class Build:
    """A build whose service, kind and resources all have one name."""

    def __init__(self, addr: str | None, name: str, number: int, state_version: int | None = None) -> None:
        self.addr = addr
        self.name = name
        self.column = "state.euros" if number == 1 else "state.cents"
        self.unique = "state.email"
        self.kind = Entity(
            name,
            state=Euros if number == 1 else Cents,
            state_version=state_version or number,
            commands={"Deposit": Deposit},
            events={"Deposited": Deposit},
            decide=lambda state, command, ctx: Decision([command]),
            fold=fold,
        )

    def start(self, function: Any = start, **options: Any) -> Any:
        names = f"name: {self.name}, topic: {self.name}"
        view = f"{{kind: view, {names}, with_state: true, history: true, columns: [balance: {self.column}]}}"
        resources = f"{view}\n---\n{{kind: unique, {names}, value: {self.unique}}}"
        return function(self.name, [self.kind], resources, addrs=self.addr, timeout=TIMEOUT, **options)

    def deposit(self, db: Any, key: str = "ann") -> Any:
        return db.execute(self.kind, key, Deposit(f"{key}@example.com", Decimal("0.10")))

    @property
    def sql(self) -> str:
        return f"select sum(balance) as total from {self.name}"

    def total(self, db: Any, **options: Any) -> Any:
        return db.query(self.sql, **options)[0]["total"]


def fold(state: Euros | Cents, event: Deposit) -> Euros | Cents:
    if isinstance(state, Euros):
        return Euros(event.email, state.euros + event.amount)
    return Cents(event.email, state.cents + int(event.amount * 100))
