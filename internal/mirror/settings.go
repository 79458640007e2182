package mirror

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/subscription"
)

// applySettings renames and converts the copies for which the subscription's tables field has changed.
func (l *lane[C]) applySettings(ctx context.Context) error {
	var failure error
	for _, m := range l.all() { // a later table can free the name that an earlier one needs
		if err := l.rename(ctx, m); failure == nil {
			failure = err
		}
	}
	for _, m := range l.all() {
		cast := l.settingsOf(m.Definition).Cast
		changed := func(c *link) bool { return !c.Retained && c.Cast != cast[c.Source.Name] }
		// Any other incomplete migration applies the casts when it continues.
		if failure == nil && !m.Incomplete && !m.Definition.Dropped && slices.ContainsFunc(m.Columns, changed) {
			failure = l.alterOwn(ctx, m, (*migration[C]).run)
		}
	}
	return failure
}

// rename moves a copy and its record to the name that the settings call for.
func (l *lane[C]) rename(ctx context.Context, t *mirrored) error {
	from, to := l.naming.recordName(t.Name), l.target(l.naming, t.Definition)
	if !l.movesTo(t.record, to) && t.Renaming == (Name{}) {
		return nil
	}
	return l.alter(ctx, from, func(m *migration[C]) error {
		if m.record == nil || m.Owner != t.Owner {
			return subscription.ErrCheckpointConflict
		}
		err := m.describe()
		if errors.Is(err, subscription.ErrCheckpointConflict) && m.Renaming != (Name{}) { // an interrupted step took effect
			if err = m.moveRecord(m.Renaming); err == nil {
				err = m.describe()
			}
		}
		if m.Renaming = (Name{}); errors.Is(err, subscription.ErrCheckpointConflict) && m.Definition.Dropped {
			return m.dropTable() // only the record is left
		} else if err != nil {
			return err
		} else if !l.movesTo(m.record, to) {
			return m.save()
		}
		return m.renameTable(to)
	})
}

// movesTo reports whether a table must be renamed to get a name. A new search path does not move a table that has never
// been renamed.
func (l *lane[C]) movesTo(r *record, to Name) bool {
	return l.naming.recordName(r.Name) != l.naming.recordName(to) && (r.Named || l.settingsOf(r.Definition).Name != "")
}

func (m *migration[C]) renameTable(to Name) error {
	l := m.lane
	if err := l.naming.check(m.Definition, to); err != nil {
		return err
	}
	taken, err := l.dialect.ReadRecords(m.ctx, m.conn, l.naming.recordName(to))
	if err != nil {
		return err
	}
	other, err := l.dialect.Describe(m.ctx, m.conn, to)
	if err != nil {
		return err
	}
	if len(taken) > 0 || other != nil {
		return blockedFailure(m.Name.String(), "", "table %s cannot be renamed to %s, which is in use; %s", m.Name, to, renameRemedy)
	}
	if m.Renaming, m.Named = to, true; m.Exists {
		if err := m.step(Step{Op: RenameTable, Name: to}); err != nil {
			return err
		}
	}
	return m.moveRecord(to)
}

func (m *migration[C]) moveRecord(to Name) error {
	if err := m.lane.dialect.SaveRecord(m.ctx, m.conn, m.lane.naming.recordName(m.Name), nil); err != nil {
		return err
	}
	m.Name, m.Renaming = to, Name{}
	return m.save()
}

// explainCast names the cast whose type the database quotes in an error. It returns other errors unchanged.
func (m *migration[C]) explainCast(err error) error {
	f := subscription.AsFailure(m.lane.dialect.Failure(err))
	for _, c := range m.Definition.Columns {
		name := typeName(m.castOf(&c))
		if name != "" && f.Code != "" && (strings.Contains(f.Message, `"`+name+`"`) || strings.Contains(f.Message, "'"+name)) {
			f.Table, f.Column = m.Name.String(), c.Name
			f.Message += "; correct the cast to " + m.castOf(&c) + " in the subscription's tables field"
			return f
		}
	}
	return err
}

// checkCasts fails if the subscription casts a column that a table does not have.
func (l *lane[C]) checkCasts(m *mirrored) error {
	for _, name := range slices.Sorted(maps.Keys(l.settingsOf(m.Definition).Cast)) {
		if m.Definition.Index(name) < 0 {
			return blockedFailure(m.Name.String(), name, "the subscription casts column %s, which %s does not have; correct or "+
				"remove that cast", name, m.Definition.QualifiedName())
		}
	}
	return nil
}
