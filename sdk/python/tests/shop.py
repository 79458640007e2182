"""The views and events on which the SQL adapters are tested."""

from datetime import datetime, timedelta, timezone

from gestadb import Event

BIG = 9007199254740993  # a float cannot represent it
PLACED = datetime(2026, 3, 1, 0, 30, tzinfo=timezone(timedelta(hours=1)))  # in UTC, it is still February
INFO = {"tags": ["gift"], "rush": True, "code": "12"}
REFERENCE = "6f1c2a3e-0000-4000-8000-00000000000a"

VIEWS = """
kind: view
name: orders
topic: orders
columns:
  customer: {value: data.customer, type: text}
  total: {value: data.total, type: decimal}
  placed: {value: data.placed, type: timestamp}
  paid: {value: data.paid, type: boolean}
  serial: {value: data.serial, type: integer}
  weight: {value: data.weight, type: real}
  info: {value: data.info, type: json}
  amount: data.amount
  reference: data.reference
indexes: [[customer, placed]]
---
kind: view
name: lines
topic: orders
split: data.lines
columns: {quantity: item}
---
kind: view
name: readings
topic: readings
split: data.values
columns: {value: item, exact: {value: item, type: decimal}}
---
kind: view
name: broken
topic: orders
columns: {customer: {value: data.customer, type: integer}}
"""

ORDERS = {
    "o-1": {
        "customer": "ann",
        "total": "9.50",
        "placed": PLACED.isoformat(),
        "paid": True,
        "serial": BIG,
        "weight": 1.5,
        "info": INFO,
        "amount": 10,
        "reference": REFERENCE,
        "lines": [1, 2],
    },
    "o-2": {"customer": "ann", "total": "100.10", "placed": "2026-03-01T09:00:00Z", "paid": False, "amount": 20.5},
    "o-3": {"customer": "bob", "total": "250", "placed": "2026-03-01T23:59:59.9999Z", "info": "12"},
    "o-4": {},
}
# Neither the node's sample nor the first rows of a data frame have the fraction.
READINGS = [10] * 1000 + [20.5] + [10] * 1000


def fill(db):
    db.apply(VIEWS)
    for key, data in ORDERS.items():
        db.append("orders", key, Event("Placed", data))
    db.append("readings", "r-1", Event("Read", {"values": READINGS}))
    db.query("select 1 from orders, lines, readings, broken limit 1")  # waits until the views are built
