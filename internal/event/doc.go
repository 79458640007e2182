// Package event defines the types that the shard and the layers above it share: the commit that is submitted to a
// shard, starting points, reads, and the records that a commit leaves in the log. Start with types.go, then builder.go
// for validation and records.go for the log format.
//
// # Guarantees
//
// DecodeAppendRequest (for the wire format) and New (for Go values) validate all client input before it enters the log.
// A Commit that they return is within the limits, has valid names, and contains no duplicate stream or ID. Its events
// are in canonical form, the deterministic protobuf encoding of gesta.v1.Event, so equal events have equal bytes on
// every replica. ParsePoint is the only parser of starting points. The record formats in records.go never change; new
// versions are only added.
//
// Every decoder accepts arbitrary bytes. It never panics and allocates at most a small multiple of its input. It fails
// with errs.Invalid, errs.TooLarge or errs.Unsupported for client input, and with errs.Corrupt for data from the log.
//
// # Scope
//
// The package does no I/O and knows nothing about time, consensus, the caller's identity or the current state of a
// stream.
package event
