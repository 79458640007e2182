package retention

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/gesta-db/gesta/api/eventwire"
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

// neededByRow implements shard.CompactionMode.Needs. PostgreSQL omits the large values that an update does not change, so
// their only copies are in earlier events. A column may have had another name in those, so an event is dispensable only
// if it omits all the missing values too.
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
