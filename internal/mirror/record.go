package mirror

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// record is a row of gesta_tables. Its JSON form is stored in the target, so fields may be added but not changed.
type record struct {
	Name  Name  `json:"name"`
	Owner owner `json:"owner"`
	// Exists and Mark identify the target table. Exists is false until it has been created or adopted.
	Exists bool   `json:"exists,omitempty"`
	Mark   string `json:"mark,omitempty"`
	// Named is set if the subscription has ever chosen the name. Renaming notes a new name that the table may or may
	// not have received.
	Named    bool `json:"named,omitempty"`
	Renaming Name `json:"renaming,omitzero"`

	// Definition is the latest definition, and Defined the position of the event that brought it.
	Definition *tabledef.Table `json:"definition"`
	Defined    position        `json:"defined"`
	// Since is the position at which the table was created or last emptied, or its column IDs were reassigned. Earlier
	// row events under other definitions no longer apply.
	Since position `json:"since,omitzero"`
	// FirstVersion is the version of the definition that the record was created with, or 0 once Since has moved. The
	// rows of that version apply even before Since: they can precede their definition after an upgrade or retention.
	FirstVersion uint64 `json:"first_version,omitempty"`
	// Applied is the position of the last row event, for a table without a key. Such events are not idempotent.
	Applied position `json:"applied,omitzero"`
	// FormerKeys is set if deletions may have keys in another format, because the key has changed or the table has
	// definitions from before the record, such as those of a dropped table with the same name.
	FormerKeys bool `json:"former_keys,omitempty"`

	// Incomplete is set until the table matches Definition. Meanwhile, MustClear is set until its rows have been
	// deleted, and MustRekey if its primary key may be replaced.
	Incomplete bool `json:"incomplete,omitempty"`
	MustClear  bool `json:"must_clear,omitempty"`
	MustRekey  bool `json:"must_rekey,omitempty"`
	// MustFill lists the IDs of the new columns. The rows have yet to receive their initial values, if any.
	MustFill []int `json:"must_fill,omitempty"`

	Columns []*link `json:"columns"`
}

// owner identifies the lane that writes a table.
type owner struct {
	Subscription string `json:"subscription"`
	ID           string `json:"id"`
	Cluster      string `json:"cluster"`
	Shard        uint32 `json:"shard"`
}

// link connects a target column to a source column.
type link struct {
	// Source is the source column as far as it has been applied. Its ID is 0 if no definition can refer to it.
	Source tabledef.Column `json:"source"`
	Target string          `json:"target"`
	// Type is the last result of ColumnTypes, or else Cast. An adopted column can have another type.
	Type string `json:"type"`
	// Cast is the type from the subscription that has been applied, if any.
	Cast string `json:"cast,omitempty"`
	// Adopted is set if the mirror found the column in the target. Retained is set if the source has dropped it.
	Adopted  bool `json:"adopted,omitempty"`
	Retained bool `json:"kept,omitempty"`
	// Adding and Renaming note a step that may or may not have happened. Renaming is the new name.
	Adding   bool   `json:"adding,omitempty"`
	Renaming string `json:"renaming,omitempty"`
	// AwaitsNotNull is set if the column must become NOT NULL as soon as its values allow it.
	AwaitsNotNull bool `json:"awaits_not_null,omitempty"`
	// Partial holds the hashed keys of rows that have NULL in the column, because their events omit its unchanged value.
	Partial []uint32 `json:"partial,omitempty"`
}

// position orders events. The time comes first, because offsets are reused after a forced recovery.
type position struct {
	Time   int64  `json:"time"`
	Offset uint64 `json:"offset"`
}

func positionOf(e *subscription.Event) position { return position{e.View.Recorded, e.View.Offset} }

func (p position) before(q position) bool {
	return cmp.Or(cmp.Compare(p.Time, q.Time), cmp.Compare(p.Offset, q.Offset)) < 0
}

func decodeRecord(data []byte) (*record, error) {
	r := &record{}
	if err := json.Unmarshal(data, r); err != nil || r.Definition == nil || slices.Contains(r.Columns, nil) {
		return nil, blockedFailure(recordsTable, "", "table %s has an invalid row (%.100q); delete that row", recordsTable, data)
	}
	return r, nil
}

func (r *record) encode() []byte {
	data, _ := json.Marshal(r) // the fields cannot fail to encode
	return data
}

func (r *record) tableID() sqlsink.TableID { return sqlsink.TableID{Exists: r.Exists, Mark: r.Mark} }

// lost reports whether the record's table has been dropped or replaced, given the table that now has its name.
func (r *record) lost(current sqlsink.TableID) bool { return r.Exists && r.tableID() != current }

// forgetTable makes the next migration create or adopt the table again.
func (r *record) forgetTable() {
	r.Exists, r.Mark, r.Columns = false, "", nil
	r.Incomplete, r.MustClear, r.MustRekey, r.MustFill = true, false, false, nil
}

// link returns the link of the source column with the given ID, or nil.
func (r *record) link(id int) *link {
	if i := slices.IndexFunc(r.Columns, func(l *link) bool { return l.Source.ID == id }); i >= 0 {
		return r.Columns[i]
	}
	return nil
}

// unfinished reports whether the table awaits a migration step or a constraint.
func (r *record) unfinished() bool {
	return r.Incomplete ||
		!r.Definition.Dropped && slices.ContainsFunc(r.Columns, func(l *link) bool { return l.AwaitsNotNull })
}

// has reports whether def is the record's definition.
func (r *record) has(def *tabledef.Table) bool {
	d := r.Definition
	sameColumn := func(a, b tabledef.Column) bool {
		return a.ID == b.ID && a.Name == b.Name && a.NotNull == b.NotNull && a.Type.Equal(&b.Type)
	}
	return sameTable(d, def) && d.Version == def.Version && d.Dropped == def.Dropped && d.StreamKey() == def.StreamKey() &&
		slices.Equal(d.Key, def.Key) && slices.EqualFunc(d.Columns, def.Columns, sameColumn)
}

// advance makes def the record's definition, and decides what happens to the existing rows and columns.
func (r *record) advance(def *tabledef.Table, at position) {
	old := r.Definition
	r.Definition, r.Defined, r.Incomplete = def, at, true
	if old == nil || def.Dropped {
		return
	}
	id := func(c *tabledef.Column) int { return c.ID }
	if old.Dropped || old.StreamKey() != def.StreamKey() || def.Version <= old.Version {
		// The table or its source was recreated, so only the names of the columns still have a meaning.
		id = func(c *tabledef.Column) int {
			if i := def.Index(c.Name); i >= 0 {
				return def.Columns[i].ID
			}
			return 0
		}
		for _, l := range r.Columns {
			if l.Source.ID = id(&l.Source); l.Retained {
				l.Source.ID = 0
			}
		}
		r.discardBefore(at)
	} else {
		for _, c := range def.Columns {
			if c.ID > old.LastID {
				r.MustFill = append(r.MustFill, c.ID)
			}
		}
	}
	sameColumns, sameValues := len(old.Key) == len(def.Key), true
	for _, name := range old.Key {
		was := &old.Columns[old.Index(name)]
		if now := columnByID(def, id(was)); now == nil || !slices.Contains(def.Key, now.Name) {
			sameColumns = false
		} else {
			sameValues = sameValues && sameFormat(&was.Type, &now.Type)
			r.FormerKeys = r.FormerKeys || !was.Type.Equal(&now.Type)
		}
	}
	if !sameColumns {
		r.MustRekey, r.FormerKeys = true, true
	}
	if old.Dropped || !sameColumns || !sameValues { // the source takes a snapshot in each of these cases
		r.MustClear = true
		r.discardBefore(at)
	}
}

// discardBefore makes the row events before a position obsolete.
func (r *record) discardBefore(at position) { r.Since, r.FirstVersion = at, 0 }

// obsolete reports whether the row events under def, of which e is the first, no longer apply to the table.
func (r *record) obsolete(def *tabledef.Table, e *subscription.Event) bool {
	return !r.has(def) &&
		(positionOf(e).before(r.Since) && def.Version != r.FirstVersion || def.StreamKey() != r.Definition.StreamKey())
}

func columnByID(def *tabledef.Table, id int) *tabledef.Column {
	if i := slices.IndexFunc(def.Columns, func(c tabledef.Column) bool { return c.ID == id }); i >= 0 {
		return &def.Columns[i]
	}
	return nil
}

// sameFormat reports whether a value that both types can hold looks the same in events of either.
func sameFormat(a, b *tabledef.Type) bool {
	padded := func(t *tabledef.Type) bool { return t.Padded || strings.HasPrefix(t.Native, "binary") }
	switch {
	case a.Kind != b.Kind || a.Scale != b.Scale || padded(a) != padded(b):
		return false
	case a.Kind == tabledef.Array:
		return sameFormat(a.Element, b.Element)
	case a.Kind == tabledef.Other:
		return a.Native == b.Native
	case a.Kind == tabledef.Float:
		return a.Bits == b.Bits
	case a.Kind == tabledef.Decimal:
		return (a.Precision == 0) == (b.Precision == 0)
	}
	return !padded(a) || a.Length == b.Length
}

// checkWriter fails if the record's table belongs to another lane or another source table. A subscription that was
// deleted and applied again under the same name takes its tables over.
func (r *record) checkWriter(by owner, def *tabledef.Table) error {
	remedy := fmt.Sprintf("if that is obsolete, delete the row for this table from %s", recordsTable)
	was, name := r.Definition, r.Name.String()
	switch o := r.Owner; {
	case o.ID != by.ID && (o.Subscription != by.Subscription || o.Cluster != by.Cluster):
		return blockedFailure(name, "", "table %s is mirrored by subscription %s of cluster %s; %s",
			name, o.Subscription, o.Cluster, remedy)
	case was.Dropped && o.Shard == by.Shard:
		return nil
	case o.Shard != by.Shard || was.Source != def.Source:
		return blockedFailure(name, "", "table %s of source %s cannot be mirrored, because %s is the copy of %s of source %s; %s",
			def.QualifiedName(), def.Source, name, was.QualifiedName(), was.Source, remedy)
	case !sameTable(was, def):
		return blockedFailure(name, "", "tables %s and %s would both be mirrored to %s; %s",
			was.QualifiedName(), def.QualifiedName(), name, renameRemedy)
	}
	return nil
}

func sameTable(a, b *tabledef.Table) bool {
	return a.Name == b.Name && (a.Schema == b.Schema || a.DefaultSchema && b.DefaultSchema)
}

// blockedFailure returns the failure for a problem that an operator must resolve in the target or the configuration.
func blockedFailure(table, column, format string, args ...any) *subscription.Failure {
	return &subscription.Failure{Fault: subscription.FaultSink, Table: table, Column: column,
		Message: fmt.Sprintf(format, args...)}
}

// rejectedFailure returns the failure for an event that cannot be applied.
func rejectedFailure(table, column, format string, args ...any) *subscription.Failure {
	f := blockedFailure(table, column, format, args...)
	f.Fault = subscription.FaultEvent
	return f
}
