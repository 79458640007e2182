package sqlsink

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

// plainCopy matches an expression that returns a captured column unchanged.
var plainCopy = regexp.MustCompile(`^\s*data\.(?:key|after)(?:\.(\w+)|\["([^"\\]+)"\]|\['([^'\\]+)'\])\s*$`)

// copiedColumn returns the name of the captured column that an expression copies, or "".
func copiedColumn(e resource.Expression) string {
	if found := plainCopy.FindStringSubmatch(string(e)); found != nil {
		return cmp.Or(found[1:]...)
	}
	return ""
}

// Origin is the captured column that a target column copies.
type Origin struct {
	Table *tabledef.Table
	Index int // in Table.Columns
}

// Type returns the captured column's type.
func (o Origin) Type() *tabledef.Type { return &o.Table.Columns[o.Index].Type }

// findOrigins records the captured columns that the plan copies from the events.
func (b *Batch) findOrigins(p *Plan, events []subscription.Event) {
	var seen []*tabledef.Table
	for i := range events {
		t := events[i].Table
		if t == nil || slices.Contains(seen, t) {
			continue
		}
		if seen = append(seen, t); b.origins == nil {
			b.origins = map[string][]Origin{}
		}
		for _, c := range slices.Concat(p.Keys, p.Columns) {
			if at := t.Index(c.copies); at >= 0 {
				b.origins[c.Name] = append(b.origins[c.Name], Origin{t, at})
			}
		}
		for at := 0; p.copiesRow && at < len(t.Columns); at++ {
			if name := t.Columns[at].Name; !slices.ContainsFunc(p.Keys, func(c Column) bool { return c.Name == name }) {
				b.origins[name] = append(b.origins[name], Origin{t, at})
			}
		}
	}
}

// Origin returns the captured column that determines the type of a new column. ok is false if there is none.
func (n *Need) Origin() (o Origin, ok bool) {
	all := n.batch.origins[n.Name]
	if len(all) == 0 {
		return o, false
	}
	return all[len(all)-1], true
}

var errMixedTypes = errors.New("the captured column's type changes within the batch")

// checkOneType rejects a batch within which the type of a captured column changes, so that it is split there, if one of
// the columns to define is a copy. The earlier rows may not fit the new type.
func (b *Batch) checkOneType(columns []Definition) error {
	if !slices.ContainsFunc(columns, func(c Definition) bool { return strings.HasPrefix(c.Comment, CopyMarkPrefix) }) {
		return nil
	}
	for column, all := range b.origins {
		for i, o := range all {
			if slices.ContainsFunc(all[:i], func(other Origin) bool {
				return other.Type().Native != o.Type().Native && other.Table.StreamKey() == o.Table.StreamKey()
			}) {
				return MappingFailure(column, errMixedTypes)
			}
		}
	}
	return nil
}

// CopyMarkPrefix starts the comment of a column whose type follows a captured column.
const CopyMarkPrefix = "Gesta: copy"

// copyMark is the format of that comment. It has hashes of the captured table and of the SQL type, and the
// captured table's version.
const copyMark = CopyMarkPrefix + " of %08x, type %08x, version %d"

// Mark returns the comment for a column that copies o with the given SQL type. It needs no escaping in SQL.
func (o Origin) Mark(typ string) string {
	return fmt.Sprintf(copyMark, hash(o.Table.StreamKey()), hash(typ), o.Table.Version)
}

func hash(s string) uint32 { return crc32.ChecksumIEEE([]byte(s)) }

// Retyped returns the captured column if typeOf has changed for it since the existing column got its comment. It ignores
// older versions, which a lagging lane or a replay can deliver, and other tables that are copied into the same one.
func (n *Need) Retyped(typeOf func(Origin) string) (o Origin, ok bool) {
	var table, typ uint32
	var version uint64
	origins, comment := n.batch.origins[n.Name], n.Has.Comment
	if len(origins) == 0 || !strings.HasPrefix(comment, CopyMarkPrefix) {
		return o, false
	}
	if _, err := fmt.Sscanf(comment, copyMark, &table, &typ, &version); err != nil {
		return o, false
	}
	for _, o := range slices.Backward(origins) {
		if o.Table.Version > version && hash(o.Table.StreamKey()) == table && hash(typeOf(o)) != typ {
			return o, true
		}
	}
	return o, false
}

// resolveCopies replaces the copied values whose JSON form is ambiguous. targets is parallel to Columns.
func (b *Batch) resolveCopies(targets []*Field) error {
	texts := map[int]map[string]string{} // the column_text entries, by event
	for i, name := range b.Columns {
		for _, o := range b.origins[name] {
			kind := o.Type().Kind
			if kind != tabledef.JSON && kind != tabledef.JSONText && kind != tabledef.Array && kind != tabledef.Year {
				continue
			}
			stores := targets[i]
			for _, t := range b.Touches {
				if i >= len(t.Values) || b.events[t.Event].Table != o.Table {
					continue
				}
				v := &t.Values[i]
				if kind == tabledef.Year && stores.Number && v.Text == "0000" { // the only year that is captured as a string
					*v = filter.Result{Kind: filter.Number, Text: "0"}
				}
				if kind == tabledef.JSONText && stores.Document && v.Kind == filter.Text && json.Valid([]byte(v.Text)) {
					v.Kind = filter.JSON
				}
				if kind == tabledef.JSON && stores.Document && v.Kind == filter.Text { // a string, even if it contains JSON
					*v = filter.Result{Kind: filter.JSON, Text: string(v.AppendJSON(nil))}
				}
				if (kind != tabledef.JSON || v.Kind != filter.Null) && (kind != tabledef.Array || !stores.Array || v.Kind != filter.JSON) {
					continue
				}
				if err := b.readColumnText(texts, t.Event); err != nil {
					return MappingFailure(name, err)
				}
				if text, ok := texts[t.Event][o.Table.Columns[o.Index].Name]; ok && kind == tabledef.JSON {
					*v = filter.Result{Kind: filter.JSON, Text: "null"}
				} else if ok {
					*v = filter.Result{Kind: filter.Text, Text: text}
				}
			}
		}
	}
	return nil
}

// readColumnText decodes an event's tabledef.MetadataColumnText entry, if present, and stores it in byEvent.
func (b *Batch) readColumnText(byEvent map[int]map[string]string, event int) error {
	encoded := b.events[event].View.Event
	if byEvent[event] != nil || !bytes.Contains(encoded, []byte(tabledef.MetadataColumnText)) {
		return nil
	}
	var e eventwire.Event
	if err := eventwire.DecodeEvent(encoded, &e); err != nil {
		return err
	}
	var columns map[string]string
	err := json.Unmarshal([]byte(cmp.Or(e.Metadata[tabledef.MetadataColumnText], "{}")), &columns)
	byEvent[event] = columns
	return err
}
