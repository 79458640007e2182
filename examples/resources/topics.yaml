# The first append creates a topic. Declare a topic to set its placement, writers or retention.
kind: topic
name: orders
---
kind: topic
name: account
writers: handler              # only the entity handler may append; default: any
---
kind: topic
name: beats
keep: {age: 30d, bytes: 10GiB} # delete the oldest events beyond either limit; default: retain all
---
kind: topic
name: prices
keep: newest                  # compaction: retain the newest event of each key
