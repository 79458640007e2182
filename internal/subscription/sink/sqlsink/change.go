package sqlsink

import (
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/filter"
)

// Change is what a batch does to one row: first Clear, then Write.
type Change struct {
	// Key are the columns that name the row, as they are written.
	Key []string
	// Clear: the row that is there goes, with all that it has.
	Clear bool
	// Write: there is a row afterwards.
	Write bool
	// Values are those of the batch's columns. One of the kind None, or beyond the end, leaves the column alone.
	Values []filter.Result
	// Version is the row's, also when it is gone; nil without one.
	Version *Version
	// Event is the number of the last event that counted.
	Event int
}

// Name is a row's in a map.
func Name(key []string) string {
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

// Key writes the columns that name the row which each touch is for. What deletes a row that the columns cannot have is left out.
func (b *Batch) Key(write func(column int, value filter.Result) (string, error)) ([][]string, error) {
	keys, touches := make([][]string, 0, len(b.Touches)), b.Touches[:0]
next:
	for _, t := range b.Touches {
		key := make([]string, len(t.Key))
		for k, value := range t.Key {
			var err error
			if key[k], err = write(k, value); err != nil && t.Forget {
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

// Changes merges what was done to the same row. keys are those of the touches. version is the name of the column that guards the rows, or
// ""; then known has the versions of rows that are there, or were deleted, by Name. The changes are in the order of their keys, so that
// two workers lock rows in the same order.
func (b *Batch) Changes(keys [][]string, version string, known map[string]*Version) ([]*Change, error) {
	guard := slices.Index(b.Columns, version)
	byName := make(map[string]*Change, len(keys))
	changes := make([]*Change, 0, len(keys))
	for i := range b.Touches {
		t, name := &b.Touches[i], Name(keys[i])
		c := byName[name]
		if c == nil {
			c = &Change{Key: keys[i], Version: known[name]}
			byName[name], changes = c, append(changes, c)
		}
		if version != "" && t.Forget && c.Version == nil {
			c.Version, _ = NumberVersion("0")
		}
		if version != "" && !t.Forget {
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

// merge lets a later event count.
func (c *Change) merge(t *Touch) {
	c.Event = t.Event
	if t.Delete {
		c.Clear, c.Write, c.Values = true, false, nil
		return
	}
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

// Version orders the events of a row: a number, or a time cut to microseconds, as databases keep it.
type Version big.Float

// versionBits are enough for some 150 digits.
const versionBits = 512

// NumberVersion reads a number, as JSON or a database writes it.
func NumberVersion(digits string) (*Version, bool) {
	f, _, err := big.ParseFloat(digits, 10, versionBits, big.ToNearestEven)
	return (*Version)(f), err == nil && !f.IsInf()
}

func timeVersion(text string) (*Version, bool) {
	t, err := time.Parse(time.RFC3339Nano, text)
	return (*Version)(new(big.Float).SetPrec(versionBits).SetInt64(t.UnixMicro())), err == nil
}

// String is its digits; NumberVersion reads them. A time is in microseconds since 1970.
func (v *Version) String() string { return (*big.Float)(v).Text('f', -1) }

func (v *Version) less(than *Version) bool { return (*big.Float)(v).Cmp((*big.Float)(than)) < 0 }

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
		return nil, Refuse(name, errNoVersion)
	}
	return v, nil
}

// ReadVersion reads one as a database keeps it: a number, or a time; nil for anything else.
func ReadVersion(text string) *Version {
	if v, ok := NumberVersion(text); ok {
		return v
	}
	if v, ok := timeVersion(text); ok {
		return v
	}
	return nil
}
