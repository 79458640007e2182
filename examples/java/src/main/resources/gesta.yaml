kind: topic
name: account
writers: handler
---
kind: unique
name: account-email
topic: account
value: state.email.lower()
---
kind: view
name: accounts
topic: account
with_state: true
state_version: 1
columns:
  email: state.email
  balance: {value: state.balance, type: decimal}
---
kind: subscription
name: greetings
topic: account
types: [Opened]
