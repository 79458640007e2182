package kafka

import (
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/api/cloudevents"
	"github.com/gesta-db/gesta/api/eventwire"
)

// HeaderArena allocates the headers of many records from shared buffers, to avoid one allocation per header. Headers
// that have been written are never modified.
type HeaderArena struct {
	headers []kgo.RecordHeader
	bytes   []byte
}

// NewHeaderArena returns an arena sized for the given number of records. It grows as needed.
func NewHeaderArena(records int) *HeaderArena {
	return &HeaderArena{make([]kgo.RecordHeader, 0, 16*records), make([]byte, 0, 384*records)}
}

// Headers appends the event's CloudEvents attributes as headers.
func (arena *HeaderArena) Headers(r *eventwire.Recorded) error {
	var err error
	arena.bytes, err = cloudevents.EachAttribute(arena.bytes, r, func(name string, value []byte) {
		arena.headers = append(arena.headers, kgo.RecordHeader{Key: headerOf(name), Value: value})
	})
	return err
}

// Attribute appends one additional attribute.
func (arena *HeaderArena) Attribute(name, value string) {
	begin := len(arena.bytes)
	arena.bytes = append(arena.bytes, value...)
	arena.Append(kgo.RecordHeader{Key: headerOf(name), Value: arena.bytes[begin:len(arena.bytes):len(arena.bytes)]})
}

// Append appends headers unchanged.
func (arena *HeaderArena) Append(all ...kgo.RecordHeader) {
	arena.headers = append(arena.headers, all...)
}

// Take returns the headers that were appended since the last call.
func (arena *HeaderArena) Take() []kgo.RecordHeader {
	all := arena.headers[:len(arena.headers):len(arena.headers)]
	arena.headers = arena.headers[len(arena.headers):]
	return all
}

// commonHeaders holds the header names of common attributes, which avoids an allocation for each.
var commonHeaders = func() map[string]string {
	all := map[string]string{contentTypeName: contentTypeHeader}
	for _, name := range []string{
		"specversion", "id", "source", "type", "subject", "time",
		"gestaschemaversion", "gestatags", "gestatopic", "gestarevision", "gestaoffset", "gestarecorded", OriginName,
	} {
		all[name] = attributePrefix + name
	}
	return all
}()

// headerOf returns the header name for an attribute.
func headerOf(name string) string {
	if header, common := commonHeaders[name]; common {
		return header
	}
	return attributePrefix + name
}
