# A Kafka-backed topic. Every Kafka record becomes an event, and appends are written to Kafka first.
kind: topic
name: payments
kafka:
  brokers: ["kafka-1:9092", "kafka-2:9092"]
  topic: payments
  tls: {}                                     # verify the brokers' certificates against the system roots
  sasl: {mechanism: SCRAM-SHA-512, user: gesta, password: {secret: kafka-gesta}}
  partitions: 12                              # used when creating the topic; default: the broker setting
