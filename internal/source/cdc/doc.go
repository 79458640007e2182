// Package cdc holds the database-independent parts of change data capture. The PostgreSQL and MySQL connectors are
// built on it.
//
// A connector decodes each row change into a [Change], whose values are text, and supplies a [Codec] that converts them
// to JSON. [Events] translates changes into row events, and [Outbox] translates the rows of a transactional outbox.
// [Streams] finds the rows that the log already has, so that deletions which the database does not report can be
// generated. [Queue] buffers batches until the source's worker takes them.
//
// # Table definitions
//
// Each row event refers to the shape of its table, which is built from its [Relation]. [Queue.Put] compares the shapes
// with the latest [Definitions], assigns versions and column IDs to those that differ, and adds them to the batch. They
// are thus committed with the checkpoint, in stream order. Definitions that do not fit into the batch's commit directly
// precede it. [Splitter] ensures that a commit has the rows of a table under only one definition.
package cdc
