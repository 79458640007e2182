# Captures two PostgreSQL tables. Changes to orders go to the topic shop.orders. The URL is the secret shop-db.
kind: source
name: shop
topic: "shop.{table}"
postgres:
  url: {secret: shop-db}
  tables: [orders, sales.customers]           # unqualified names use the public schema
  exclude_columns: [sales.customers.password]
  wal_limit: 20GiB                            # maximum WAL retained for the source; staying above it loses changes
  on_gap: resync
---
# Replicates the orders table to another database.
kind: subscription
name: order-report
topic: shop.orders
to:
  postgres:
    url: {secret: reports-db}
    table: orders
    upsert: {id: data.key.id}
    columns: data.after
    delete: type == "RowDeleted"
