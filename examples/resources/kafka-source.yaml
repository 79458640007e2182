# Ingests each record of a Kafka topic exactly once. The record key becomes the stream key.
kind: source
name: clicks
topic: clicks
from: -7d                                     # or start, end, time:2026-12-01, or offsets by partition: 0:1200,1:990
kafka:
  brokers: ["kafka-1:9092", "kafka-2:9092"]
  topic: web.clicks
  sasl: {mechanism: SCRAM-SHA-512, user: gesta, password: {secret: kafka-gesta}}
  on_gap: continue                            # if Kafka deleted unread records, record the gap as an event
