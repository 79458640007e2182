# One MySQL or MariaDB row per order. The URL is the secret orders-mysql: mysql://user:password@host:3306/shop
kind: subscription
name: order-rows
topic: orders
to:
  mysql:
    url: {secret: orders-mysql}
    table: orders
    upsert: {id: key}
    columns:
      total: {value: data.total, type: "decimal(12,2)"}
      paid_at: recorded
    delete: type == "OrderDeleted"
---
# Custom SQL for each event type, with a ? placeholder for each value.
kind: subscription
name: order-sums
topic: orders
to:
  mysql:
    url: {secret: orders-mysql}
    statements:
      OrderPlaced: {sql: "insert into totals values (?, ?)", args: [key, data.total]}
