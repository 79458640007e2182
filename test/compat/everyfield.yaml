# Every field of every kind of resource. The session replaces the address 127.0.0.1:1 and the port 11111 with those of
# its own listener, which closes all connections. Kafka-backed topics need a broker; see connectors_test.go.
{kind: topic, name: f-wide, partitions: 2, writers: any, schemas: optional}
---
{kind: topic, name: f-near, colocate: f-wide, writers: handler, keep: {state: order/3, states: 2, after: 2d}}
---
{kind: topic, name: f-limited, shards: [2], schemas: required, keep: {age: 30d, bytes: 10GiB, events: 1000000}}
---
{kind: topic, name: f-compacted, shards: [2], keep: newest}
---
{kind: topic, name: f-delayed, shards: [2], keep: {newest: true, after: 1h}}
---
{kind: topic, name: f-in}
---
kind: schema
name: f-json
topic: f-in
type: Made
aliases: [Built]
mode: observe
compatibility: full
versions:
  0:
    json: {type: object, properties: {price: {$ref: money.json}}}
    refs: {money.json: {type: number}}
  1:
    json: {type: object, properties: {cost: {type: number}}}
    migrate: {data: '{"cost": data.price}'}
---
kind: schema
name: f-descriptors
topic: f-in
type: Packed
versions:
  0: {descriptors: ChkKB2EucHJvdG8SAWEiAwoBTWIGcHJvdG8z, message: a.M}
---
kind: issuer
name: f-corp
issuer: https://127.0.0.1:1/realms/main
audiences: [gesta]
keys: {url: "https://127.0.0.1:1/keys", ca: /nonexistent/ca.pem, token_file: /nonexistent/token}
user: claims.email
groups: claims.groups
---
kind: access
name: f-workers
subjects: [group:f-corp/finance, user:f-corp/ann, cert:worker]
actions: [read, append, execute, serve]
topics: [f-*]
---
{kind: access, name: f-consumers, subjects: [token:billing], actions: [consume, operate], subscriptions: [f-*]}
---
{kind: access, name: f-observers, subjects: [token:billing], actions: [observe]}
---
kind: source
name: f-postgres
topic: "f-pg.{table}"
postgres:
  url: postgres://gesta@127.0.0.1:1/shop
  tables: [public.orders]
  exclude_columns: [public.orders.card]
  publication: shop
  wal_limit: 2GiB
  on_gap: resync
---
kind: source
name: f-postgres-outbox
topic: "f-pgo.{aggregatetype}"
postgres: {url: {secret: shop-db}, outbox: outbox, order_by: seq}
---
kind: source
name: f-mysql
topic: "f-my.{table}"
mysql:
  url: mysql://gesta@127.0.0.1:1/shop
  tables: [orders]
  exclude_columns: [orders.card]
  cascades_every: 2h
  on_gap: resync
---
kind: source
name: f-mysql-outbox
topic: "f-myo.{aggregatetype}"
mysql: {url: {secret: shop-mysql}, outbox: outbox, order_by: seq}
---
kind: source
name: f-kafka
topic: f-clicks
from: end
kafka:
  brokers: ["127.0.0.1:1"]
  tls: {ca: /nonexistent/ca.pem, cert: /nonexistent/cert.pem, key: /nonexistent/key.pem}
  sasl: {mechanism: SCRAM-SHA-512, user: gesta, password: {secret: kafka}}
  topic: web.clicks
  on_gap: continue
---
kind: source
name: f-derived
topic: f-items
from: start
events:
  topics: [f-in, f-compacted]
  types: [Made]
  schema: stored
  split: data.items
  where: item.price > 100
  key: item.sku
  type: "Item{type}"
  data: '{"order": key}'
---
kind: subscription
name: f-consumed
topics: [f-in, f-compacted]
from: end
types: [Made]
tags: [vip]
key_prefix: a
where: data.cost > 1
schema: stored
order: stream
concurrency: 8
retry: {attempts: 3, at_least: 2m, every: 5s}
on_error: park_event
start_paused: true
hold: 2d
to: {consumers: {ack_timeout: 1m}}
---
kind: subscription
name: f-postgres
topic: f-in
order: strict
on_error: stop
to:
  postgres:
    url: postgres://gesta@127.0.0.1:1/reports
    table: sales.orders
    no_create: true
    upsert: {id: {value: key, type: text}}
    columns: {cost: {value: data.cost, type: numeric}, status: type}
    delete: type == "Cancelled"
    version: revision
---
kind: subscription
name: f-mysql
topic: f-in
order: strict
on_error: wait
to:
  mysql: {url: "mysql://gesta@127.0.0.1:1/reports", table: orders, upsert: {id: key}, columns: data.after, on_loss: refill}
---
kind: subscription
name: f-sqlite
topic: f-in
start_paused: true
to:
  sqlite:
    file: fields.db
    node_id: n1
    statements:
      Made: {sql: select $1, args: [key]}
      Packed: [{sql: select 1}, {sql: select 2}]
---
kind: subscription
name: f-kafka
topic: f-in
on_error: park
to:
  kafka:
    brokers: ["127.0.0.1:1"]
    sasl: {mechanism: OAUTHBEARER, token: {secret: kafka-token}}
    topic: "out.{type}"
    key: key
    data: data
    timestamp: recorded
    partitioner: sarama
    compression: zstd
    partitions: 3
    exactly_once: true
    cursors: checkpoints
---
kind: subscription
name: f-http
topic: f-in
on_error: skip
to:
  http:
    url: http://127.0.0.1:1/hook
    batch: 10
    timeout: 5s
    headers: {X-Team: sales, Authorization: {secret: hook}}
    sign: [{secret: new}, {secret: old}]
    body: '{"order": key}'
---
kind: subscription
name: f-entity
topic: f-in
to: {entity: {kind: tally, key: key, command: Add, data: '{"N": 1}'}}
---
kind: subscription
name: f-read-side
topic: f-near
lanes: 4
with_state: true
disabled: true
to: {chief_of_state: {read_side: reports, host: 127.0.0.1, port: 11111, protocol: http, tls: true, timeout: 3s}}
