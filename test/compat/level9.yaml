# The resources and fields that were added with feature level 9, apart from those that need a database.
{kind: topic, name: tally, writers: handler}
---
{kind: unique, name: sums, topic: tally, where: state.Sum > 0, value: state.Sum}
---
{kind: audit, name: main, callers: [account, "review*"], topic: audit}
---
{kind: topic, name: account}
---
{kind: topic, name: reviews}
---
{kind: topic, name: parcels}
---
{kind: topic, name: visits, keep: {events: 1000, expire_entities: true}}
---
kind: ownership
name: customer
topics:
  - {topic: account, owners: [key]}
  - {topic: reviews, owners: [data.by]}
  - {topic: visits, tag_prefix: "customer:"}
---
kind: view
name: balances
topic: account
history: true
columns:
  amount: {type: decimal, initial: 0}
  author: {type: text}
rules:
  - types: [Paid]
    where: has(data.amount)
    create: true
    set: {amount: row.amount + data.amount, author: caller.subject}
  - {types: [Closed], delete: true}
---
kind: view
name: sums
topic: tally
with_state: true
state_version: 2
history: true
columns:
  amount: {value: state.Sum, type: integer}
---
{kind: subscription, name: nightly, topic: tally, from: start, with_state: true, state_version: 2, expected_delay: 26h}
---
{kind: descriptors, name: parcels, proto: 'syntax = "proto3"; package shop; message Sent { string city = 1; }'}
---
{kind: access, name: analysts, subjects: [token:analyst], actions: [query], views: [balances]}
