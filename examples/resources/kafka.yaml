# Writes orders to one Kafka topic per region, exactly once for read_committed consumers. Creates missing topics.
kind: subscription
name: orders-to-kafka
topic: orders
to:
  kafka:
    brokers: ["kafka-1:9092", "kafka-2:9092"]
    topic: "orders.{data.region}"                  # the record key and value default to the event's key and data
    partitions: 12                                  # used when creating a topic
    tls: {}
    sasl:
      mechanism: SCRAM-SHA-512
      user: gesta
      password: {secret: kafka-password}            # GESTA_SECRET_KAFKA_PASSWORD on the nodes
