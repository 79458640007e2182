# Customers
kind: view
name: customers
topic: customer
with_state: true
columns: [name, email: state.email.lower(), merged_into]
indexes: [[email], [merged_into]]
search: [name]
---
kind: unique
name: customer-email
topic: customer
value: state.email.lower()
---
kind: unique
name: identifier-value
topic: identifier
value: state.value
---
kind: ownership
name: customer
topics:
  - {topic: customer, owners: [key]}
  - {topic: identifier, owners: [data.customer]}
---
kind: subscription
name: welcome-mails
topic: customer
types: [Registered]
where: '!has(metadata.imported)'
retry: {attempts: 1000, every: 1m}
---
kind: unique
name: bank-account
topic: payer
where: state.account != null
value: state.account.digest
---
# Products and orders
kind: view
name: products
topic: product
with_state: true
columns: [price, stock]
---
kind: view
name: orders
topic: order
with_state: true
columns: [status, customer, total]
indexes: [[customer]]
summaries:
  by_status:
    sql: select status, count(*) as orders, sum(total) as amount from orders group by status
---
kind: view
name: order_lines
topic: order
with_state: true
split: state.lines
columns: [product: item.product, quantity: item.quantity]
---
kind: subscription
name: payments
topic: order
types: [Placed]
retry: {attempts: 1000, every: 1m}
---
kind: subscription
name: receipt-mails
topic: order
types: [Paid]
concurrency: 10   # for all processes together
retry: {attempts: 1000, every: 1m}
---
kind: subscription
name: crm
topics: [customer, order]
order: strict
---
kind: source
name: sales
topic: sales      # the output
events:
  topic: order    # the input
  types: [Paid]
  type: SaleCompleted
  data: '{"order": key, "amount": data.total}'
---
# Documents
kind: view
name: documents
topic: document
with_state: true
columns: [tenant, owner, title]
indexes: [[tenant, title]]
---
kind: view
name: edits
topic: document
types: [Edited]
per_event: true
columns: [actor: metadata.actor]
indexes: [[actor, recorded]]
---
kind: unique
name: document-title
topic: document
value: "[state.tenant, state.title]"
---
kind: ownership
name: tenant
topics:
  - {topic: document, owners: [data.tenant]}
---
# Employees
kind: view
name: salaries
topic: employee
with_state: true
history: true
split: state.salaries
columns: [effective: item.effective, amount: item.amount]
---
# Parcels and sensors
kind: view
name: scans
topic: parcel
per_event: true
columns: [place, happened: data.at]
indexes: [[key, happened]]
---
kind: topic
name: readings
keep: {age: 30d}
---
# Expenses
kind: view
name: expenses
topic: expense
with_state: true
history: true
columns: [submitted, amount, corrected]
---
# Projects and tasks
kind: view
name: projects
topic: project
with_state: true
columns: [name, status]
---
kind: view
name: tasks
topic: task
with_state: true
columns: [project, parent, title, cancelled]
indexes: [[project], [parent]]
---
kind: view
name: assignments
topic: task
with_state: true
split: state.assignees
columns: [person: item]
indexes: [[person]]
---
kind: subscription
name: cancel-tasks
topic: project
types: [Closed]
retry: {attempts: 1000, every: 1m}
---
# Suppliers
kind: subscription
name: supplier-checks
topic: supplier
types: [Applied]
retry: {attempts: 1000, every: 1m}
---
# Exports
kind: subscription
name: run-exports
topic: export
types: [Requested]
expected_delay: 1h
retry: {attempts: 1000, every: 1m}
---
# Jobs
kind: subscription
name: daily-report
topic: job
types: [Due]
where: key == "daily-report"
expected_delay: 1h
retry: {attempts: 1000, every: 1m}
