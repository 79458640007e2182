package kafka

import (
	"bytes"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/api/cloudevents"
	"github.com/gesta-db/gesta/api/eventwire"
)

// structuredType is the content type of the CloudEvents structured mode, in which a record's value is a JSON object
// with the attributes and the data.
const structuredType = "application/cloudevents+json"

// IsStructured reports whether a record's headers declare the structured mode. Gesta's own binary-mode records can have
// the same content type, if an event's data is itself a CloudEvent.
func IsStructured(r *kgo.Record) bool {
	for i := range r.Headers {
		if h := &r.Headers[i]; IsContentType(h) {
			mediaType, _, _ := bytes.Cut(h.Value, []byte(";"))
			return bytes.EqualFold(bytes.TrimSpace(mediaType), []byte(structuredType)) &&
				!hasHeader(r, attributePrefix+OriginName) && !hasHeader(r, attributePrefix+ExpectedRevisionName)
		}
	}
	return false
}

// Structured returns the record value for an event in structured mode, and appends the header that declares the mode.
func (arena *HeaderArena) Structured(r *eventwire.Recorded) ([]byte, error) {
	value, err := cloudevents.MarshalJSON(r)
	if err == nil {
		arena.Attribute(contentTypeName, structuredType+"; charset=UTF-8")
	}
	return value, err
}
