// Package kafka is the shared foundation of the Kafka sink, the Kafka source and Kafka-backed topics. It connects to
// clusters (Cluster), converts between records and events, reads committed records (Reader) and writes transactions
// without ever guessing their outcome (Producer).
//
// # Keys
//
// Record keys are bytes or null, whereas stream keys are UTF-8 strings. StreamKey and RecordKey convert between them
// losslessly:
//
//	valid UTF-8    unchanged
//	backslash      \\
//	invalid byte   \x and two hex digits
//	null           \N and the partition number, so keyless records form one stream per partition
//
// # Transactions
//
// A Producer owns a transactional ID, and the next producer to acquire that ID fences it. A request without a response
// makes the Producer unusable. The only way to learn the transaction's outcome is to acquire the ID again and read up
// to the marker that this writes. Neither this package nor the client library therefore retries such a request.
package kafka
