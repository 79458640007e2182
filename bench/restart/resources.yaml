kind: view
name: sales
topic: ticket
with_state: true
columns: [seat, cents, status, sold]
---
kind: unique
name: seat
topic: ticket
value: state.seat
