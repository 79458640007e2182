// Package kafka is the source connector that ingests a Kafka topic. Each record is ingested exactly once, and records
// with the same key keep their order. Start reading at connector.go and feed.go.
//
// # Records and events
//
// Each record becomes one event in the stream named after the record's key. Records without a key go to one stream per
// partition. A record with CloudEvents headers (binary mode) becomes the event that they describe. Any other record
// becomes a KafkaRecord event with the unmodified value, or a KafkaTombstone event if the value is null. The headers,
// partition and offset become metadata.
//
// With a schema registry, a value in Confluent's wire format is stored as JSON (registry.go). A record that does not
// match its schema becomes a gesta.refused event. If the schema is unavailable, the feed ends before the record.
//
// # Checkpoints
//
// The checkpoint holds the Kafka topic ID and, for each partition, the next offset together with the leader epoch and
// checksum of the last record read. This detects a recreated topic, records deleted by retention before they were read,
// and records lost in an unclean leader election. The client library never resets an offset on its own. On a gap, the
// source either stops or writes an event that describes the missing records.
//
// A crash is harmless, because the checkpoint is written in the same commit as the events and reading resumes after it.
package kafka
