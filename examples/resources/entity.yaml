# Sends a command to an entity for each event.
kind: subscription
name: invoice-when-paid
topic: orders
types: [OrderPaid]
to:
  entity:
    kind: invoice
    key: data.customer
    command: Open
    data: '{"order": key}'
