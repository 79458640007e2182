# Schemas for event types. Violations are counted, or rejected with mode: enforce.
kind: schema
name: order-placed
topic: orders
type: OrderPlaced
versions:                     # keyed by schema_version; 0 applies to events without a version
  0:
    json: {type: object, required: [buyer], properties: {buyer: {type: string}, total: {type: number}}}
---
kind: schema
name: order-paid
topic: orders
type: OrderPaid
mode: enforce
versions:
  0:
    message: shop.OrderPaid   # prefer a separate file: proto: "@shop/orders.proto"
    proto: |
      syntax = "proto3";
      package shop;
      message OrderPaid { string method = 1; int64 cents = 2; }
