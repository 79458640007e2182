# The resources of the demo's bank. StartBank replaces the words in capitals.
kind: topic
name: payments
---
kind: schema
name: payments
topic: payments
type: PaymentReceived
mode: enforce
versions:
  0:
    json:
      type: object
      required: [account, amount, payer, email]
      properties:
        account: {type: string}
        amount: {type: integer, minimum: 1}
        payer: {type: string}
        email: {type: string}
---
kind: subscription
name: credit-accounts
topic: payments
from: start
to:
  entity:
    kind: account
    key: data.account
    command: Deposit
    data: '{"amount": data.amount, "memo": "payment from " + data.payer}'
---
kind: subscription
name: balances
topic: account
with_state: true
where: '!key.startsWith("a-")' # omit the accounts of the throughput step
to:
  sqlite:
    file: balances.db
    table: balances
    upsert: {account: key}
    columns: {balance: state.balance}
---
kind: view
name: accounts
topic: account
history: true
columns:
  owner: {type: text}
  balance: {type: integer, initial: 0}
rules:
  - {types: [Opened], create: true, set: {owner: data.owner}}
  - {types: [Deposited], set: {balance: row.balance + data.amount}}
  - {types: [Withdrawn], set: {balance: row.balance - data.amount}}
---
kind: source
name: large-payments
topic: large-payments
events:
  topic: payments
  where: data.amount >= 400
  key: data.account
---
kind: subscription
name: receipts
topic: payments
from: start
retry: {attempts: 2, at_least: 1ms}
on_error: park
to:
  http:
    url: MAIL_URL
---
kind: backup
name: local
to:
  directory: BACKUP_DIR
