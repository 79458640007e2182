package gateway

import (
	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/filter"
)

// PayloadConverter converts events between JSON and the Protobuf messages that their schemas describe.
type PayloadConverter interface {
	// AsJSON returns a recorded event with its Protobuf payload converted to JSON. Other events are returned unchanged.
	AsJSON(recorded []byte) []byte
	// Data converts a Protobuf payload to JSON for expressions. See eventwire.View.JSON.
	Data(v *eventwire.View) []byte
	// The Migrator upcasts events to their latest schema version.
	event.Migrator
	// Encode converts JSON payloads to Protobuf in place. The commit must not be shared yet.
	Encode(commit *event.Commit)
}

// Latest returns the migrator that converts events to their latest schema version on read, or nil if there is no schema
// support.
func (s *readService) Latest() event.Migrator {
	if s.formConverter == nil {
		return nil
	}
	return s.formConverter
}

// DataAsJSON returns the data of the event e, which v views, as expressions see it. It returns nil if that is null.
func (s *readService) DataAsJSON(v *eventwire.View, e *eventwire.Event) ([]byte, error) {
	if s.formConverter != nil {
		v.JSON = s.formConverter.Data
	}
	return filter.DataAsJSON(v, e)
}

// AsJSON returns an encoded recorded event for display. If a schema describes its payload as a Protobuf message, the
// payload is converted to JSON.
func (s *readService) AsJSON(recorded []byte) []byte {
	if s.formConverter == nil {
		return recorded
	}
	return s.formConverter.AsJSON(recorded)
}
