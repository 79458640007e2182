package mirror

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// migration alters one table while it holds the schema lock.
type migration[C sqlsink.Conn] struct {
	*record
	lane *lane[C]
	ctx  context.Context
	conn C
	// table is the current description of the target table, or nil if it does not exist.
	table *Table
	// types holds the SQL type of each column of the definition.
	types []string
}

func (m *migration[C]) readRecord(key string) error {
	found, err := m.lane.dialect.ReadRecords(m.ctx, m.conn, key)
	if err == nil && len(found) > 0 {
		m.record, err = decodeRecord(found[0])
	}
	return err
}

func (m *migration[C]) save() error { return m.lane.save(m.ctx, m.conn, m.record) }

// describe reads the table from the catalog. It returns ErrCheckpointConflict if the table is lost, so that Load
// reports that.
func (m *migration[C]) describe() (err error) {
	if m.table, err = m.lane.dialect.Describe(m.ctx, m.conn, m.Name); err == nil && m.lost(m.currentID()) {
		return subscription.ErrCheckpointConflict
	}
	return err
}

func (m *migration[C]) currentID() sqlsink.TableID {
	if m.table == nil {
		return sqlsink.TableID{}
	}
	return m.table.ID
}

// step saves the record, which then shows all earlier steps as done, and alters the table.
func (m *migration[C]) step(s Step) error {
	if err := m.save(); err != nil {
		return err
	}
	if err := m.lane.dialect.Alter(m.ctx, m.conn, m.table, s); err != nil || s.Op == DropTable || s.Op == RenameTable {
		return m.targetFailure(err)
	}
	return m.describe()
}

// targetFailure attributes an unclear error of a schema change to the target. Skipping an event would not help, because
// the table's later rows need the same change.
func (m *migration[C]) targetFailure(err error) error {
	var f *subscription.Failure
	if err == nil || subscription.IsClassified(err) || !errors.As(m.lane.dialect.Failure(err), &f) ||
		f.Fault != subscription.FaultUnknown {
		return err
	}
	f.Fault = subscription.FaultSink
	return f
}

// follow applies def to a table that has a record, unless that has a later definition.
func (m *migration[C]) follow(by owner, def *tabledef.Table, e *subscription.Event) error {
	if m.Owner.ID != by.ID || m.Definition.Dropped || def.Dropped { // in these cases, a lost table is not an error
		if err := m.describe(); errors.Is(err, subscription.ErrCheckpointConflict) {
			m.forgetTable()
		} else if err != nil {
			return err
		}
	}
	if m.Owner = by; m.replacedBy(def, e) {
		m.advance(def, positionOf(e))
	}
	if !m.Incomplete {
		return m.save()
	}
	return m.run()
}

// run makes the table match the record's definition.
func (m *migration[C]) run() error {
	if m.Definition.Dropped {
		return m.dropTable()
	}
	for _, phase := range []func() error{
		m.describe, m.mapTypes, m.createTable, m.recoverSteps, m.clear, m.dropKey,
		m.dropColumns, m.renameColumns, m.addColumns, m.alterColumns, m.fillColumns, m.addKey,
	} {
		if err := phase(); err != nil {
			return m.explainCast(err)
		}
	}
	m.Incomplete, m.MustRekey, m.MustFill = false, false, nil
	return m.save()
}

func (m *migration[C]) dropTable() error {
	if err := m.describe(); err != nil && !errors.Is(err, subscription.ErrCheckpointConflict) {
		return err
	}
	if owned := m.Exists && !m.lost(m.currentID()); owned && !m.lane.allowDrop {
		m.Incomplete = false
		return m.save()
	} else if owned {
		if err := m.step(Step{Op: DropTable}); err != nil {
			return err
		}
	}
	key := m.lane.naming.recordName(m.Name)
	m.record = nil
	return m.lane.dialect.SaveRecord(m.ctx, m.conn, key, nil)
}

func (m *migration[C]) mapTypes() (err error) {
	m.types, err = m.lane.dialect.ColumnTypes(m.ctx, m.conn, m.Definition)
	for i := range m.types {
		m.types[i] = cmp.Or(m.castOf(&m.Definition.Columns[i]), m.types[i])
	}
	return err
}

// castOf returns the type that the subscription sets for a column, or "".
func (m *migration[C]) castOf(c *tabledef.Column) string {
	return m.lane.settingsOf(m.Definition).Cast[c.Name]
}

// createTable creates the table, or adopts an existing one.
func (m *migration[C]) createTable() error {
	def := m.Definition
	if m.table == nil {
		if m.lane.noCreate {
			return sqlsink.MissingTableFailure(m.Name.String(), m.Name.String())
		}
		t := &Table{Name: m.Name}
		m.forgetTable()
		for i, c := range def.Columns {
			name, notNull := m.lane.naming.shorten(c.Name), c.NotNull || slices.Contains(def.Key, c.Name)
			t.Columns = append(t.Columns, &Column{Name: name, Type: m.types[i], NotNull: notNull})
			m.Columns = append(m.Columns, &link{Source: c, Target: name, Type: m.types[i], Cast: m.castOf(&c), Adding: true})
		}
		t.Key = m.targetKey()
		if err := m.save(); err != nil {
			return err
		}
		if err := m.lane.dialect.CreateTable(m.ctx, m.conn, t); err != nil {
			return m.targetFailure(err)
		}
		if err := m.describe(); err != nil {
			return err
		}
		if m.table == nil {
			return blockedFailure(m.Name.String(), "", "table %s was created, but is not in the catalog", m.Name)
		}
	}
	m.Exists, m.Mark = true, m.table.ID.Mark
	return nil
}

// recoverSteps determines the outcome of interrupted steps, and forgets the columns that are gone and not needed.
func (m *migration[C]) recoverSteps() error {
	var links []*link
	for _, l := range m.Columns {
		if l.Renaming != "" && m.table.Column(l.Renaming) != nil {
			l.Target = l.Renaming
		}
		now := columnByID(m.Definition, l.Source.ID)
		if m.table.Column(l.Target) == nil && now != nil && !l.Retained {
			if name := m.lane.naming.shorten(now.Name); m.table.Column(name) != nil && m.linkTo(name) == nil {
				l.Target = name // an operator has already renamed it
			}
		}
		switch {
		case m.table.Column(l.Target) != nil:
			l.Adding, l.Renaming, l.Retained = false, "", l.Retained && now == nil
			links = append(links, l)
		case now != nil && !l.Adding && !l.Retained:
			return missingColumn(m.record, l)
		}
	}
	m.Columns = links
	return nil
}

func missingColumn(r *record, l *link) error {
	return blockedFailure(r.Name.String(), l.Target, "column %s of table %s is missing in the target; add it with the type %s, "+
		"then run `gesta sources resync %s` to copy its values again", l.Target, r.Name, l.Type, r.Definition.Source)
}

// linkTo returns the link of the target column with the given name, or nil.
func (r *record) linkTo(target string) *link {
	if i := slices.IndexFunc(r.Columns, func(l *link) bool { return l.Target == target }); i >= 0 {
		return r.Columns[i]
	}
	return nil
}

func (m *migration[C]) clear() error {
	if !m.MustClear {
		return nil
	}
	if err := m.save(); err != nil {
		return err
	}
	if err := m.lane.dialect.SuspendTriggers(m.ctx, m.conn, []*Table{m.table}); err != nil {
		return err
	}
	m.MustClear = false
	for _, l := range m.Columns {
		l.Partial = nil
	}
	return m.lane.dialect.Clear(m.ctx, m.conn, m.table)
}

// targetKey returns the current names of the key's columns in the target. A column that is missing has an empty name.
func (r *record) targetKey() []string {
	names := make([]string, len(r.Definition.Key))
	for i, name := range r.Definition.Key {
		if l := r.link(r.Definition.Columns[r.Definition.Index(name)].ID); l != nil {
			names[i] = l.Target
		}
	}
	return names
}

func sameSet(a, b []string) bool {
	return len(a) == len(b) && !slices.ContainsFunc(a, func(name string) bool { return !slices.Contains(b, name) })
}

// dropKey drops a primary key that the source no longer has.
func (m *migration[C]) dropKey() error {
	if !m.MustRekey || len(m.table.Key) == 0 || sameSet(m.targetKey(), m.table.Key) {
		return nil
	}
	return m.step(Step{Op: DropKey})
}

// addKey adds the primary key after a change. An adopted table must already have a matching index.
func (m *migration[C]) addKey() error {
	key := m.targetKey()
	matches := func(index []string) bool { return sameSet(key, index) }
	if len(key) == 0 || matches(m.table.Key) || slices.ContainsFunc(m.table.Unique, matches) {
		return nil
	}
	if !m.MustRekey {
		return blockedFailure(m.Name.String(), "", "table %s has no unique index on (%s), which is the key in the source; "+
			"create one in the target", m.Name, strings.Join(key, ", "))
	}
	for _, name := range key {
		if !m.table.Column(name).NotNull {
			if err := m.step(Step{Op: SetNotNull, Column: name}); err != nil {
				return err
			}
		}
	}
	return m.step(Step{Op: AddKey, Names: key})
}
