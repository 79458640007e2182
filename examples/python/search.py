"""A read model of accounts by owner: "serve" maintains accounts.db, and "find" queries it.

The subscription account-search delivers each event with its resulting state, in order and at least once, so the table
stays correct after a crash.
"""

import sqlite3
import sys

from gestadb import Client, Delivery

TABLE = """create table if not exists accounts
    (key text primary key, restart integer, revision integer, owner text, balance integer)"""
FIND = "select key, owner, balance from accounts where instr(lower(owner), lower(?)) order by key"
# The upsert is idempotent, because an event can be redelivered even after later ones. For the same reason, a closed
# account keeps its row, without an owner.
WRITE = """insert into accounts values (?, ?, ?, ?, ?) on conflict do update
    set restart = excluded.restart, revision = excluded.revision, owner = excluded.owner, balance = excluded.balance
    where (excluded.restart, excluded.revision) > (restart, revision)"""


def serve(table: sqlite3.Connection) -> None:
    def project(event: Delivery) -> None:
        # Plain JSON, because the handler may be the Go one, which writes an empty `holds` as null.
        account = event.state.data if event.state else {}
        owner, balance = account.get("owner"), account.get("balance")
        with table:  # the row is committed before the event is acknowledged
            table.execute(WRITE, [event.key, event.restart, event.revision, owner, balance])

    print("projecting accounts into accounts.db", flush=True)
    with Client() as db:
        db.subscribe("account-search", project)


def main(args: list[str]) -> None:
    table = sqlite3.connect("accounts.db")
    table.execute(TABLE)
    match args:
        case ["serve"]:
            serve(table)
        case ["find", owner]:
            for found in table.execute(FIND, [owner]):
                print(*found)
        case _:
            sys.exit("usage: search.py serve | find OWNER")


if __name__ == "__main__":
    main(sys.argv[1:])
