package event

import (
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/api/eventwire"
)

// SchemaCheck is the result of validating a commit against the registered schemas.
type SchemaCheck struct {
	// Version is the newest resource version that was known during validation.
	Version uint64
	// Err is the reason why the commit is rejected, or nil if it is valid.
	Err error
	// Done, if not nil, is called with the result of the commit before its caller is. It may replace the error.
	Done func(*Call)
}

// A shard's log records which schemas apply. The resource version of a schema change is written to a system stream
// before any commit is validated against it, so a leader that does not know that version yet waits for it.

// schemasKey is the key of that stream in the Cursors topic. It cannot collide with a checkpoint's key, which has a
// further component.
const schemasKey = "schemas"

// SchemasStream returns the stream in which a shard records the version of the newest schema change.
func SchemasStream() (topic, key []byte) { return []byte(Cursors), []byte(schemasKey) }

// NewSchemaChange returns the commit that records a schema change in a shard's log.
func NewSchemaChange(change uint64) *Commit {
	return NewSystem(Cursors, schemasKey, Expect{}, &eventwire.Event{ID: strconv.FormatUint(change, 10),
		Type: "schemas.changed"}, nil)
}

// maxLeadingZeros limits how often one change can be written within the deduplication window.
const maxLeadingZeros = 64

// RewriteSchemaChange returns a commit that rewrites a schema change, given the ID of the event that recorded it. The
// ID is parsed as a number, so a leading zero gives a new event ID for the same version.
func RewriteSchemaChange(id string) *Commit {
	if change := strings.TrimLeft(id, "0"); len(id)-len(change) < maxLeadingZeros {
		id = "0" + id
	} else {
		id = change
	}
	c := NewSystem(Cursors, schemasKey, Expect{}, &eventwire.Event{ID: id, Type: "schemas.changed"}, nil)
	c.FreesSpace = true
	return c
}

// SchemaChangeVersion returns the version of the schema change that an event records, or 0 for any other event.
func SchemaChangeVersion(topic, key, id []byte) uint64 {
	if !IsSystem(topic) || string(key) != schemasKey {
		return 0
	}
	change, _ := strconv.ParseUint(string(id), 10, 64)
	return change
}
