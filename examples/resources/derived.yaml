# A derived topic with one event per order item, keyed by article.
kind: source
name: large-items
topic: large-items
events:
  topic: orders
  types: [OrderPlaced]
  split: data.items
  where: item.price > 1000
  key: item.sku
  type: ItemOrdered
  data: item
