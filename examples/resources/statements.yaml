# Custom SQL for each event type.
kind: subscription
name: order-totals
topic: orders
to:
  postgres:
    url: {secret: orders-db}
    statements:
      OrderPlaced: {sql: "insert into totals values ($1, $2)", args: [key, data.total]}
      OrderPaid: {sql: "update totals set paid = true where id = $1", args: [key]}
