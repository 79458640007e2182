// Package brokers writes to a topic whose truth is in Kafka, carries it into another topic there by a subscription, and back by a source, while
// nodes and the broker are killed and frozen. Then Kafka and the log are compared record by record. It is nothing but tests.
//
// Callers append with conditions, and keep what they were told. Another producer writes the same topic in Kafka, with transactions that it
// commits, aborts, or leaves open for a while. With -last it goes on for longer.
package brokers
