"""The example in the README of release 0.5."""

from dataclasses import dataclass

from gestadb import Client, Command, Context, Decision, Entity, Rejected


@dataclass
class Money:
    amount: int = 0


def decide(balance: Money, change: Money, ctx: Context) -> Decision[Money]:
    if balance.amount + change.amount < 0:
        raise Rejected("insufficient_funds")
    return Decision([change])


accounts = Entity(
    "account",
    state=Money,
    commands={"Add": Money},
    events={"Added": Money},
    decide=decide,
    fold=lambda balance, event: Money(balance.amount + event.amount),
)

with Client(strict=True) as db, db.serving(accounts, service="bank"):
    db.apply(
        "{kind: view, name: balances, topic: account, with_state: true, state_version: 0,"
        " history: true, columns: {amount: state.amount}}"
    )
    deposit = db.execute(accounts, "ann", Money(100))
    db.transact([Command(accounts, "ann", Money(-30)), Command(accounts, "bob", Money(30))])  # both or neither
    sql = "select key, amount from balances order by key"
    print(db.query(sql))  # sees every earlier write
    print(db.query(sql, at=f"pos:{deposit.position}"))  # before the transfer; "-2h" works too
