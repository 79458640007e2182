// Package cdc makes events of what happens to rows, whatever database they are in: sources of databases stand on it.
//
// A source reads changes, with values as texts, and says how these are written as JSON (Codec). Events gives the events that they become,
// Outbox those of a table whose rows are events. Streams knows which rows the log has, so that those can go of which the database says nothing
// more. Queue holds batches until the log takes them.
package cdc
