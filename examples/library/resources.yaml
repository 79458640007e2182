kind: topic
name: member
writers: handler
---
kind: unique
name: member-email
topic: member
where: state.active
value: state.email.lower()
---
kind: ownership
name: member
topics: [{topic: member, owners: [key]}]
---
kind: audit
name: library
callers: [member, book]
topic: audit
---
kind: view
name: books
topic: book
with_state: true
state_version: 1
history: true
columns: {title: state.title, author: state.author, copies: state.copies, available: state.available}
search: [title]
---
kind: view
name: members
topic: member
with_state: true
state_version: 1
history: true
columns: {name: state.name, email: state.email, active: state.active}
---
kind: view
name: loans
topic: member
with_state: true
state_version: 1
history: true
split: state.loans
columns: {book: item.book, status: item.status, due: {value: item.due, type: timestamp}}
indexes: [[status, due]]
