# The fields that were added with feature level 8; see also views.yaml and level8RemoteFields.
# The secrets do not exist, so a node that opens the recorded directory connects to nothing.
{kind: topic, name: h-in}
---
{kind: access, name: h-stewards, subjects: [token:rotated], actions: [read, erase, manage_views], topics: [h-in]}
---
kind: source
name: h-postgres
topic: "h-pg.{table}"
postgres: {url: {secret: shop}, tables: [public.orders, 'public."order.lines"']}
---
kind: subscription
name: h-mirror
topic: "h-pg.*"
to: {sqlite: {file: copy.db, mirror: true, tables: {orders: {name: orders_copy, cast: {total: text}}}}}
---
kind: subscription
name: h-conditional
topic: h-in
to: {sqlite: {file: some.db, statements: {Placed: {sql: select 1, when: data.total > 5}}}}
---
kind: subscription
name: h-redis
topic: h-in
to:
  redis:
    url: {secret: cache}
    tls: {ca: /nonexistent/ca.pem, cert: /nonexistent/cert.pem, key: /nonexistent/key.pem}
    prefix: "order:"
    key: data.id
    format: json
    columns: {status: type, total: {value: data.total}}
    delete: type == "Canceled"
