# One row per event in a SQLite file on the node. No external database is required.
kind: subscription
name: order-log
topics: [orders, "invoices-*"]
to:
  sqlite:
    file: orders.db
    table: order_log
