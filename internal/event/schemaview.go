package event

import "github.com/gesta-db/gesta/api/eventwire"

// Reading describes how events are migrated and decoded on read under one version of the schemas. It is immutable and
// safe for concurrent use.
type Reading interface {
	// Change returns the newest resource version that it reflects.
	Change() uint64
	// Mark returns a fingerprint that differs between two Readings if they may read events of the selected topics
	// differently. It is 0 if those events are read as stored.
	Mark(topics func(topic string) bool) uint64
	// Since reports whether events of the selected topics may be read differently since a resource version.
	Since(topics func(topic string) bool, change uint64) bool
	// Names adds to types their other names in a topic, or in any topic if topic is empty.
	Names(topic []byte, types [][]byte) [][]byte
	// Is reports whether an event has one of the types, under any of its names.
	Is(v *eventwire.View, types [][]byte) bool
	// Latest migrates an event to its newest form and updates v to view the result. If the migration fails, it returns
	// the original event and the error.
	Latest(recorded []byte, v *eventwire.View) ([]byte, error)
	// Data converts an event's data to JSON for use in expressions. It returns nil if no conversion is needed.
	Data(v *eventwire.View) []byte
}
