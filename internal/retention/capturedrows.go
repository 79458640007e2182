package retention

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// capturedRow holds the parts of a CDC row event that show which values it has.
type capturedRow struct {
	After     map[string]json.RawMessage
	Unchanged []string
}

// partialRow decodes a row event that omits unchanged values. It returns nil for any other event.
func partialRow(e *eventwire.View) *capturedRow {
	_, _, data := eventwire.ViewPayload(e.Event)
	if !bytes.HasPrefix(e.Type, []byte("Row")) || !bytes.Contains(data, []byte(`"unchanged"`)) {
		return nil
	}
	var row capturedRow
	if json.Unmarshal(data, &row) != nil || len(row.Unchanged) == 0 {
		return nil
	}
	return &row
}

// lacksRowKey reports whether a CDC event is about a row that no key identifies. All such rows of a table are one stream.
func lacksRowKey(e *eventwire.View) bool {
	_, _, data := eventwire.ViewPayload(e.Event)
	if string(e.Type) == tabledef.ChangeRefused {
		return bytes.HasPrefix(data, []byte(`{"table":`)) && !bytes.Contains(data, []byte(`"key":{"`))
	}
	return bytes.HasPrefix(e.Type, []byte("Row")) && bytes.HasPrefix(data, []byte(`{"key":{},`))
}

// neededInSegment returns shard.CompactionMode.Needs for the segment that starts at the offset first. Only a truncation
// supersedes the events of a table without a key. Unless the segment has one, the scan of such a stream ends at the
// segment's start, so that its history is not read again for each segment.
func neededInSegment(first uint64) func(*eventwire.View) func(*eventwire.View) bool {
	var truncated string // the key of the last truncation that was scanned
	return func(e *eventwire.View) func(*eventwire.View) bool {
		if string(e.Type) == tabledef.TableTruncated {
			truncated = string(e.Key)
		} else if lacksRowKey(e) && (e.Offset >= first || string(e.Key) == truncated) {
			return func(*eventwire.View) bool { return true }
		}
		return neededByRow(e)
	}
}

// neededByRow is Needs for a row with a key. PostgreSQL omits the large values that an update does not change, so
// their only copies are in earlier events. A column may have had another name in those, so an event is dispensable only
// if it omits all the missing values too.
//
//	revision 1  after: {id: 7, total: 1, notes: "long text"}
//	revision 2  after: {id: 7, total: 2}  unchanged: [notes]
//	revision 3  after: {id: 7, total: 3}  unchanged: [notes]
//
// Compaction may delete revision 2. It must keep revision 1, or a rebuilt sink would have no notes.
func neededByRow(e *eventwire.View) func(*eventwire.View) bool {
	newest := partialRow(e)
	if newest == nil {
		return nil
	}
	missing := newest.Unchanged
	return func(earlier *eventwire.View) bool {
		row := partialRow(earlier)
		if row == nil {
			return len(missing) > 0
		}
		needed := slices.ContainsFunc(missing, func(name string) bool { return !slices.Contains(row.Unchanged, name) })
		missing = slices.DeleteFunc(missing, func(name string) bool { return row.After[name] != nil })
		return needed
	}
}
