# Access rules, enforced after gesta access enable.
kind: access
name: admins
subjects: [token:ops]
actions: [admin]
---
kind: access
name: billing
subjects: [token:billing]
actions: [read, append]
topics: [invoices, billing-*]
---
kind: access
name: monitoring
subjects: [token:prometheus]
actions: [observe]
