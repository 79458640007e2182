# The fields that were added with feature level 6. See everyfield.yaml for the others, and for the address 127.0.0.1:1.
{kind: topic, name: g-in}
---
kind: backup
name: g-bucket
to: {s3: {bucket: acme, prefix: gesta, endpoint: "http://127.0.0.1:1", region: eu-west-1, credentials: {secret: s3}}}
encryption: {key: [{secret: key}, {secret: old-key}]}
unsafe_no_fencing: true
---
kind: issuer
name: g-corp
issuer: https://127.0.0.1:1/pool
audiences: [gesta]
audience: claims.client_id
---
{kind: access, name: g-operators, subjects: [token:ops], actions: [operate], sources: [g-*]}
---
{kind: access, name: g-readers, subjects: [token:ops], actions: [read], topics: [g-in], cursors: [shared-*]}
---
kind: source
name: g-postgres
topic: "g-pg.{table}"
postgres:
  url: postgres://gesta@127.0.0.1:1/shop
  tables: ["public.*"]
  exclude_tables: [public.sessions]
  publication: shop
  manage_publication: true
  slot: shop
  confirm: backed_up
---
kind: source
name: g-mysql
topic: "g-my.{table}"
mysql: {url: "mysql://gesta@127.0.0.1:1/shop", tables: ["shop.*"], exclude_tables: [shop.sessions]}
---
kind: source
name: g-committed
topic: g-entities
postgres: {url: "postgres://gesta@127.0.0.1:1/shop", tables: [public.orders]}
committed:
  - topic: g-entities
    tables: [public.orders]
    key: [id]
    fields: {sum: total}
    all_columns: true
    omit: [card]
    json_columns: [details]
    schema_version: 2
---
kind: source
name: g-kafka
topic: g-clicks
kafka:
  brokers: ["127.0.0.1:1"]
  topic: clicks
  sasl: {mechanism: OAUTHBEARER, token: {secret: kafka-token}, extensions: {logicalCluster: one}}
  schema_registry:
    url: https://127.0.0.1:1
    user: gesta
    password: {secret: registry}
    tls: {ca: /nonexistent/ca.pem, cert: /nonexistent/cert.pem, key: /nonexistent/key.pem}
    on_unknown_schema: continue
  decode_keys: true
---
kind: subscription
name: g-registered
topic: g-in
to:
  kafka:
    brokers: ["127.0.0.1:1"]
    topic: out
    tls: {}
    sasl:
      mechanism: AWS_MSK_IAM
      aws: {access_key_id: {secret: aws-id}, secret_access_key: {secret: aws-key}, session_token: {secret: aws-token}}
    schema_registry: {url: "http://127.0.0.1:1", token: {secret: registry}}
    value_schema: {subject: out-value, format: protobuf, definition: 'syntax = "proto3"; message M {}', message: M}
---
kind: subscription
name: g-versioned
topic: g-in
to:
  kafka:
    brokers: ["127.0.0.1:1"]
    topic: out
    schema_registry: {url: "http://127.0.0.1:1"}
    value_schema: {version: 2}
---
kind: subscription
name: g-structured
topic: g-in
to:
  kafka:
    brokers: ["127.0.0.1:1"]
    topic: out
    tls: {}
    sasl: {mechanism: AWS_MSK_IAM, aws: {credentials_url: "http://127.0.0.1:1/credentials", credentials_token: {secret: aws}}}
    cloudevents: structured
---
kind: subscription
name: g-commits
topic: g-in
order: strict
to: {http: {url: "http://127.0.0.1:1/hook", per_commit: true, committed: {type_id: orders, type_name: Order, method: PUT}}}
---
kind: subscription
name: g-split
topic: g-in
to: {sqlite: {file: items.db, table: items, split: data.items, upsert: {id: key, line: index}, columns: {sku: item.sku}}}
---
{kind: subscription, name: g-catch-all, topic: g-in, to: {sqlite: {file: all.db, statements: {"*": {sql: select 1}}}}}
---
{kind: subscription, name: g-mirror-postgres, topic: "g-my.*", to: {postgres: {url: {secret: copy}, mirror: true, allow_drop: true}}}
---
{kind: subscription, name: g-mirror-mysql, topic: "g-pg.*", to: {mysql: {url: {secret: copy}, mirror: true, no_create: true}}}
---
{kind: subscription, name: g-mirror-sqlite, topic: "g-pg.*", to: {sqlite: {file: copy.db, mirror: true, on_loss: refill}}}
