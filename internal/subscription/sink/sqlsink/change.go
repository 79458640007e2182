package sqlsink

import (
	"encoding/json"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/base/text/timetext"
	"github.com/gesta-db/gesta/internal/filter"
)

// Change is the net effect of a batch on one row. Clear applies before Write.
type Change struct {
	// Key holds the canonical text of the row's key columns.
	Key []string
	// Clear is set if the existing row must be deleted.
	Clear bool
	// Write is set if the row exists after the batch.
	Write bool
	// Values is parallel to Batch.Columns. A value that is missing or of kind None leaves the column unchanged.
	Values []filter.Result
	// Version is the row's version, even if the row is deleted. It is nil without a version column.
	Version *Version
	// Event is the index of the last event that was applied.
	Event int

	// last is the newest of the touches that were merged into Values. Each links to the previous one.
	last *Touch
	// reset lists the columns that get their defaults, regardless of Values.
	reset []*Field
}

// MapKey encodes a row key as an unambiguous map key.
func MapKey(key []string) string {
	if len(key) == 1 {
		return key[0]
	}
	escape := strings.NewReplacer("\x00", "\x00\x01")
	parts := make([]string, len(key))
	for i, part := range key {
		parts[i] = escape.Replace(part)
	}
	return strings.Join(parts, "\x00\x00")
}

// Key returns the canonical key of each touch, using write to encode the values. It drops tombstone deletions whose key
// the columns cannot represent, because no such row exists.
func (b *Batch) Key(write func(column int, value filter.Result) (string, error)) ([][]string, error) {
	keys, touches := make([][]string, 0, len(b.Touches)), b.Touches[:0]
next:
	for _, t := range b.Touches {
		key := make([]string, len(t.Key))
		for k, value := range t.Key {
			var err error
			if key[k], err = write(k, value); err != nil && t.StreamDeleted {
				continue next
			} else if err != nil {
				return nil, err
			}
		}
		keys, touches = append(keys, key), append(touches, t)
	}
	b.Touches = touches
	return keys, nil
}

// Changes merges the touches of each row into one change. keys is the result of Key. version names the version column,
// or is empty. If it is set, known must hold the versions of existing and deleted rows by MapKey. The changes are
// sorted by key, so that concurrent workers lock rows in the same order.
func (b *Batch) Changes(keys [][]string, version string, known map[string]*Version) ([]*Change, error) {
	guard := slices.Index(b.Columns, version)
	byName := make(map[string]*Change, len(keys))
	changes := make([]*Change, 0, len(keys))
	for i := range b.Touches {
		t, name := &b.Touches[i], MapKey(keys[i])
		c := byName[name]
		if c == nil {
			c = &Change{Key: keys[i], Version: known[name]}
			byName[name], changes = c, append(changes, c)
		}
		if version != "" && t.StreamDeleted && c.Version == nil {
			c.Version, _ = NumberVersion("0")
		}
		if version != "" && !t.StreamDeleted {
			v, err := versionOf(t, guard, version)
			if err != nil {
				return nil, err
			}
			if c.Version != nil && v.less(c.Version) {
				continue
			}
			c.Version = v
		}
		c.merge(t)
	}
	changes = slices.DeleteFunc(changes, func(c *Change) bool { return !c.Clear && !c.Write })
	slices.SortFunc(changes, func(a, b *Change) int { return slices.Compare(a.Key, b.Key) })
	return changes, nil
}

// merge applies a later touch to the change.
func (c *Change) merge(t *Touch) {
	c.Event = t.Event
	if t.Delete {
		c.Clear, c.Write, c.Values = true, false, nil
		c.last = nil
		return
	}
	t.previous = c.last
	c.last = t
	c.Write = true
	if c.Values == nil {
		c.Values = slices.Clone(t.Values)
		return
	}
	for i, value := range t.Values {
		for len(c.Values) <= i {
			c.Values = append(c.Values, filter.Result{})
		}
		if value.Kind != filter.None {
			c.Values[i] = value
		}
	}
}

// Version orders the events of a row. It is a number, or a time truncated to microseconds as databases store it.
type Version big.Float

// versionBits is enough precision for about 150 decimal digits.
const versionBits = 512

// NumberVersion parses a number in JSON or database format.
func NumberVersion(digits string) (*Version, bool) {
	f, _, err := big.ParseFloat(digits, 10, versionBits, big.ToNearestEven)
	return (*Version)(f), err == nil && !f.IsInf()
}

func timeVersion(text string) (*Version, bool) {
	t, err := time.Parse(time.RFC3339Nano, timetext.WithoutZoneName(text))
	return (*Version)(new(big.Float).SetPrec(versionBits).SetInt64(t.UnixMicro())), err == nil
}

// String returns the version in a form that NumberVersion parses. A time is in Unix microseconds.
func (v *Version) String() string { return (*big.Float)(v).Text('f', -1) }

func (v *Version) less(other *Version) bool { return (*big.Float)(v).Cmp((*big.Float)(other)) < 0 }

func versionOf(t *Touch, guard int, name string) (v *Version, err error) {
	var value filter.Result
	if guard >= 0 && guard < len(t.Values) {
		value = t.Values[guard]
	}
	ok := false
	switch value.Kind {
	case filter.Number:
		v, ok = NumberVersion(value.Text)
	case filter.Time, filter.Text:
		v, ok = timeVersion(value.Text)
	}
	if !ok {
		return nil, MappingFailure(name, errNoVersion)
	}
	return v, nil
}

// parseVersion parses a stored version, which is a number or a time. It returns nil for anything else.
func parseVersion(text string) *Version {
	if v, ok := NumberVersion(text); ok {
		return v
	}
	if v, ok := timeVersion(text); ok {
		return v
	}
	return nil
}

// ParseVersions returns the result of Writer.Versions. A row of existing holds a canonical key followed by its version,
// and a row of deleted holds the KeyText and the version.
func ParseVersions(existing, deleted [][]string) map[string]*Version {
	known := map[string]*Version{}
	for _, row := range existing {
		known[MapKey(row[:len(row)-1])] = parseVersion(row[len(row)-1])
	}
	for _, row := range deleted {
		var key []string
		if v := parseVersion(row[1]); v != nil && json.Unmarshal([]byte(row[0]), &key) == nil {
			known[MapKey(key)] = v
		}
	}
	return known
}
