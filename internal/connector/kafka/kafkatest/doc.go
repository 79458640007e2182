// Package kafkatest is an in-memory Kafka for testing code that writes and reads transactions. It uses no sockets and
// no background goroutines.
//
// Brokers holds the cluster's state: partitions with records, markers and a last stable offset, and transactional IDs
// with their epochs, under the protocols before and since Kafka 4.0. Each method is a request and behaves as on a real
// broker, which a test verifies.
//
// Simulation is a seeded simulation of the requests of several processes. It decides which request runs next, and which
// gets no response and takes effect later or never. Meanwhile, other producers hold transactions open, coordinators
// abort slow transactions, and deposed brokers keep serving readers. Each process gets a *kafka.Cluster, so the
// production Producer and Reader are under test.
//
// The processes run in a testing/synctest bubble, and a step ends when all of them are blocked. A seed therefore always
// produces the same run.
//
// CreateTopic, DeleteTopic and AwaitPartitions are for tests that use a real broker instead.
package kafkatest
