package event

import "github.com/gesta-db/gesta/api/eventwire"

// SchemaView describes how events are migrated and decoded on read under one version of the schemas. It is immutable
// and safe for concurrent use.
type SchemaView interface {
	// ResourceVersion returns the newest resource version that it reflects.
	ResourceVersion() uint64
	// Fingerprint returns a fingerprint that differs between two Readings if they may read events of the selected
	// topics differently. It is 0 if those events are read as stored.
	Fingerprint(topics func(topic string) bool) uint64
	// ChangedSince reports whether events of the selected topics may be read differently since a resource version.
	ChangedSince(topics func(topic string) bool, change uint64) bool
	// WithAliases adds to types their other names in a topic, or in any topic if topic is empty.
	WithAliases(topic []byte, types [][]byte) [][]byte
	// HasType reports whether an event has one of the types, under any of its names.
	HasType(v *eventwire.View, types [][]byte) bool
	// Latest migrates an event to its newest form and updates v to view the result. If the migration fails, it returns
	// the original event and the error.
	Latest(recorded []byte, v *eventwire.View) ([]byte, error)
	// DataAsJSON converts an event's data to JSON for use in expressions. It returns nil if no conversion is needed.
	DataAsJSON(v *eventwire.View) []byte
}
