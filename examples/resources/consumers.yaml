# A consumer group. Consumers share the events, and each stream is delivered in order.
kind: subscription
name: pickers
topic: orders
to:
  consumers: {ack_timeout: 30s}
---
# Delivers each event with the entity's resulting state.
kind: subscription
name: account-search
topic: account
with_state: true
state_version: 1
to:
  consumers: {}
