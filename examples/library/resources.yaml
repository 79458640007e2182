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
history: true
columns: [title, author, copies, available]
search: [title]
---
kind: view
name: members
topic: member
with_state: true
history: true
columns: [name, email, active]
---
kind: view
name: loans
topic: member
with_state: true
history: true
split: state.loans
columns: [book: item.book, status: item.status, due: item.due]
indexes: [[status, due]]
