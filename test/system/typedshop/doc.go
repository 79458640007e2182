// Package typedshop is a shop whose types and resources are data, so that a test can edit them as a developer would. It
// implements the handler protocol itself, and shares no code with the SDKs or with the server's checks of types.
//
// A fact is something that a caller states, such as an order's quantity. Its meaning and its text never change. Each
// build chooses the names and types of the fields that carry it, so the right answers follow from the facts alone.
//
//	types.go      fields, with their JSON Schemas, encoder and decoder
//	build.go      a build's kinds, and the first build
//	resources.go  views, sinks, the constraint and the ownership
//	changes.go    the edits that a developer makes, some of which are mistakes
//	remedies.go   the edits that a rehearsal asks for
//	handler.go    decide and fold
//	process.go    a running build: its start, attachment and reconnection
package typedshop
