# Ingests a transactional outbox table. The aggregatetype column selects the topic: order becomes shop.order.
kind: source
name: shop-events
topic: "shop.{aggregatetype}"
postgres:
  url: {secret: shop-db}
  outbox: outbox
