package coverage

import "strings"

// ResyncsPrefix starts the results of ResyncKey.
const ResyncsPrefix = KeyPrefix + "resyncs/"

// Resync states which of a table's rows may have had changes that the source did not stream. A snapshot restores their
// values, but cannot show that a row has moved to another key. A table that has missed no changes has no record.
type Resync struct {
	// Pending is set while changes may be missing, until the current or next snapshot ends.
	Pending bool `json:"pending,omitempty"`
	// Skipped is set if the source has skipped changes that only a new snapshot can make up for.
	Skipped bool `json:"skipped,omitempty"`
	// UpTo is an offset at or before which each row that the latest resync found has an event, or 0.
	UpTo uint64 `json:"up_to,omitempty"`
}

// IsOpen reports whether changes may still be missing, so that the record concerns every row.
func (r Resync) IsOpen() bool { return r.Pending || r.Skipped }

// Rows identifies the streams of a captured table.
type Rows struct {
	Topic string
	// KeyPrefix is empty or ends with a slash.
	KeyPrefix string
}

// ResyncKey returns the key of the stream that has a source's Record.Resync for a table.
func ResyncKey(rows Rows, sourceID string) string {
	return ResyncsPrefix + rows.Topic + "/" + rows.KeyPrefix + sourceID
}

// SplitResyncKey returns the arguments of ResyncKey, or false for the key of another stream.
func SplitResyncKey(key string) (rows Rows, sourceID string, ok bool) {
	rest, ok := strings.CutPrefix(key, ResyncsPrefix)
	if !ok {
		return Rows{}, "", false
	}
	topic, rest, ok := strings.Cut(rest, "/")
	end := strings.LastIndexByte(rest, '/') + 1
	return Rows{topic, rest[:end]}, rest[end:], ok
}
