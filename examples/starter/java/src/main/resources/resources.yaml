# A SQL table with a row for each ticket. Its columns are fields of the state.
kind: view
name: sales
topic: ticket
with_state: true
columns: [seat, cents, status, sold]
---
# No two valid tickets have the same seat. A command that would break this rule is rejected with not_unique.
kind: unique
name: seat
topic: ticket
where: state.status == "valid"
value: state.seat
---
# The consumer receives each sale at least once.
kind: subscription
name: receipts
topic: ticket
types: [Sold]
from: start
