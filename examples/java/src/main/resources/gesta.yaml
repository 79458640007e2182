kind: unique
name: account-email
topic: account
value: state.email.lower()
---
kind: view
name: accounts
topic: account
with_state: true
columns: [email, balance]
---
kind: subscription
name: greetings
topic: account
types: [Opened]
