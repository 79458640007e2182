"""A read model of accounts by owner: "serve" maintains accounts.db, and "find" queries it.

The subscription account-search delivers each event with its resulting state, in order and at least once, so the table
stays correct after a crash. The program needs only the standard library and consumes over HTTP from GESTA_URL.
If access control is enforced, set GESTA_TOKEN_FILE to a token file.
"""

import json
import os
import sqlite3
import sys
import time
import urllib.error
import urllib.request

URL = os.environ.get("GESTA_URL", "http://127.0.0.1:7080") + "/v1/subscriptions/account-search/"

TABLE = """create table if not exists accounts
    (key text primary key, restart integer, revision integer, owner text, balance integer)"""
FIND = "select key, owner, balance from accounts where instr(lower(owner), lower(?)) order by key"
# The upsert is idempotent, because an event can be redelivered even after later ones. For the same reason, a closed
# account keeps its row, without an owner.
WRITE = """insert into accounts values (?, ?, ?, ?, ?) on conflict do update
    set restart = excluded.restart, revision = excluded.revision, owner = excluded.owner, balance = excluded.balance
    where (excluded.restart, excluded.revision) > (restart, revision)"""


def call(what, body):
    headers = {"Content-Type": "application/json"}
    if file := os.environ.get("GESTA_TOKEN_FILE"):
        with open(file) as f:  # reread on each request so that the token can be rotated
            headers["Authorization"] = "Bearer " + f.read().strip()
    request = urllib.request.Request(URL + what, json.dumps(body).encode(), headers)
    with urllib.request.urlopen(request, timeout=60) as answer:
        return json.load(answer)


def row(delivery):
    event, state = delivery["event"], delivery["state"]
    account = state["data"] if state else {}
    revision = int(event["gestarevision"])
    return event["subject"], delivery["restart"], revision, account.get("owner"), account.get("balance")


def serve(db):
    print("projecting accounts into accounts.db", flush=True)
    while True:
        try:
            deliveries = call("pull", {"max": 100, "wait_seconds": 30})["deliveries"]
            with db:  # commit the rows before acknowledging the events
                db.executemany(WRITE, map(row, deliveries))
            if deliveries:
                call("settle", {"verdicts": [{"attempt": d["attempt"]} for d in deliveries]})
        except OSError as e:  # unacknowledged events are redelivered
            why = e.read().decode() if isinstance(e, urllib.error.HTTPError) else ""
            print("retrying:", e, why, file=sys.stderr)
            time.sleep(1)


def main(args):
    db = sqlite3.connect("accounts.db")
    db.execute(TABLE)
    match args:
        case ["serve"]:
            serve(db)
        case ["find", owner]:
            for found in db.execute(FIND, [owner]):
                print(*found)
        case _:
            sys.exit("usage: search.py serve | find OWNER")


if __name__ == "__main__":
    try:
        main(sys.argv[1:])
    except KeyboardInterrupt:
        pass
