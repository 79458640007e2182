// Package goethe implements the Goethe API. Clients produce events and consume them with server-side cursors. Start
// reading at [Server].
//
// An event's ID is its offset, padded to 19 digits, so IDs are the same on every node and sort in log order. An ID that
// matches no event selects the next event after it. Clients may also pass a date, or a time in nanoseconds, which is
// the ID format of Goethe itself.
//
// A consumer's position is stored as a cluster cursor. Acknowledgments are buffered in memory and saved once per second
// and before a stream ends, so a consumer that reconnects to any node resumes at its last acknowledged event. After a
// crash, events acknowledged in the last second may be redelivered.
//
// The instances of a shared consumer instead take its events from a consumer group; see shared.go.
package goethe
