# Captures two MySQL or MariaDB tables. Changes to orders go to the topic store.orders. The URL is the secret store-db.
kind: source
name: store
topic: "store.{table}"
mysql:
  url: {secret: store-db}                     # mysql://gesta:password@db:3306/store
  tables: [orders, crm.customers]             # unqualified names use the database in the URL
  exclude_columns: [crm.customers.password]
  on_gap: resync
