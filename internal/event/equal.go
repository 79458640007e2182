package event

import (
	"bytes"
	"slices"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/jsondata"
)

// SameContent reports whether two canonical events have the same content. It ignores the traceparent, which differs
// between retries of a call. It ignores whitespace in JSON data, because exports are written on one line. It also
// ignores the Kafka partition and offset, which are known only after the write.
func SameContent(a, b []byte) bool {
	return bytes.Equal(a, b) || sameIgnoringTrace(a, b) || sameIgnoringWhitespace(a, b)
}

// sameIgnoringTrace reports whether two canonical events are equal apart from their traceparents.
func sameIgnoringTrace(a, b []byte) bool {
	a1, _, a2 := splitAtTraceparent(a)
	b1, _, b2 := splitAtTraceparent(b)
	if len(a1)+len(a2) != len(b1)+len(b2) {
		return false
	}
	// The split points differ if only one event has a traceparent.
	if len(a1) > len(b1) {
		a1, a2, b1, b2 = b1, b2, a1, a2
	}
	middle := len(b1) - len(a1)
	return bytes.Equal(a1, b1[:len(a1)]) && bytes.Equal(a2[:middle], b1[len(a1):]) && bytes.Equal(a2[middle:], b2)
}

// sameIgnoringWhitespace compares the data as JSON if the content type is JSON or empty, and all other fields exactly.
// It also treats untyped text as equal to text with the default content type, which the first release did not add.
func sameIgnoringWhitespace(a, b []byte) bool {
	var x, y eventFields
	if !x.read(a) || !y.read(b) {
		return false
	}
	dataX, dataY := x.data, y.data
	x.data, y.data = nil, nil
	if bytes.Equal(dataX, dataY) && jsondata.Value(dataX) == nil {
		x.contentType, y.contentType = normalizeContentType(x.contentType), normalizeContentType(y.contentType)
		return bytes.Equal(x.append(nil), y.append(nil))
	}
	return (len(x.contentType) == 0 || jsondata.IsType(string(x.contentType))) &&
		bytes.Equal(x.append(nil), y.append(nil)) && jsondata.Same(dataX, dataY)
}

// normalizeContentType returns nil for the content type that is assigned to text by default.
func normalizeContentType(contentType []byte) []byte {
	if string(contentType) == jsondata.TypeText {
		return nil
	}
	return contentType
}

// read decodes an event and drops the metadata that is not part of its content.
func (p *eventFields) read(b []byte) bool {
	_, bad := p.scan(b)
	p.metadata = slices.DeleteFunc(p.metadata, func(m pair) bool {
		switch string(m.name) {
		case eventwire.Traceparent, eventwire.AttributeTypes, "kafka_partition", "kafka_offset":
			return true
		}
		return false
	})
	return bad == nil
}
