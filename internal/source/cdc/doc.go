// Package cdc holds the database-independent parts of change data capture. The PostgreSQL and MySQL connectors are
// built on it.
//
// A connector decodes each row change into a [Change], whose values are text, and supplies a [Codec] that converts them
// to JSON. [Events] translates changes into row events, and [Outbox] translates the rows of a transactional outbox.
// [Streams] finds the rows that the log already has, so that deletions which the database does not report can be
// generated. [Queue] buffers batches until the source's worker takes them.
package cdc
