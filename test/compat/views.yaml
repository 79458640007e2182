# One view of each shape, with a column of each type.
kind: view
name: orders
topic: orders
types: [Placed, Shipped, Canceled]
where: key != "ignored"
columns:
  customer: {value: data.customer, type: text}
  quantity: {value: data.quantity, type: integer}
  weight: {value: data.weight, type: real}
  total: {value: data.total, type: decimal}
  discount: {value: data.discount, type: decimal}
  paid: {value: data.paid, type: boolean}
  placed: {value: data.placed, type: timestamp}
  shipped: {value: data.shipped, type: timestamp}
  items: {value: data.items, type: json}
  note: data.note
delete: type == "Canceled"
indexes: [[customer], [placed, total]]
search: [customer, note]
---
kind: view
name: lines
topic: orders
types: [Placed]
split: data.items
columns:
  sku: item.sku
  price: {value: item.price, type: decimal}
---
{kind: view, name: history, topic: orders, per_event: true}
---
{kind: view, name: tallies, topic: tally, with_state: true, columns: {amount: {value: state.Sum, type: integer}}}
