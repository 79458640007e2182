// Package brokers tests the Kafka integration while nodes and the broker are killed and frozen. It appends to a
// Kafka-backed topic, copies it to a second Kafka topic with a subscription, and ingests the copy with a source. It
// then compares Kafka and the log record by record. It contains only tests.
//
// Clients append with expected revisions and record each result. An external producer writes to the same Kafka topic in
// transactions that it commits, aborts or leaves open for a while. The flag -last extends the run.
package brokers
