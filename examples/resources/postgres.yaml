# One PostgreSQL row per order. The URL is the secret orders-db.
kind: subscription
name: order-table
topic: orders
where: type != "OrderNoted"
to:
  postgres:
    url: {secret: orders-db}
    table: orders
    upsert: {id: key}                         # the key columns and their expressions
    columns:
      total: {value: data.total, type: numeric}
      paid_at: recorded
    delete: type == "OrderDeleted"
