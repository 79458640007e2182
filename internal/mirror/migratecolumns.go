package mirror

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// dropColumns drops the columns that the source has dropped, or makes them nullable so that they cannot block a row.
func (m *migration[C]) dropColumns() error {
	for _, l := range slices.Clone(m.Columns) {
		if l.Retained || columnByID(m.Definition, l.Source.ID) != nil {
			continue
		}
		if m.lane.allowDrop && len(m.table.Columns) > 1 {
			if err := m.dropColumn(l); err != nil {
				return err
			}
			continue
		}
		if err := m.allowNull(l); err != nil {
			return err
		}
		// With allow_drop, this is the last column, which addColumns drops as soon as there is another one.
		l.Retained, l.AwaitsNotNull = !m.lane.allowDrop, false
	}
	return nil
}

func (m *migration[C]) dropColumn(l *link) error {
	err := m.step(Step{Op: DropColumn, Column: l.Target})
	m.Columns = slices.DeleteFunc(m.Columns, func(other *link) bool { return other == l })
	return err
}

func (m *migration[C]) allowNull(l *link) error {
	if c := m.table.Column(l.Target); !c.NotNull || c.Generated {
		return nil
	}
	return m.step(Step{Op: DropNotNull, Column: l.Target})
}

func (m *migration[C]) renameColumns() error {
	naming := m.lane.naming
	for _, c := range m.Definition.Columns {
		l := m.link(c.ID)
		if l == nil {
			continue
		}
		// An adopted column keeps its own spelling until the source renames it.
		name := naming.shorten(c.Name)
		if l.Target != name && (l.Source.Name != c.Name || naming.fold(l.Target) != naming.fold(name)) {
			other, err := m.vacate(c.Name)
			if other != nil {
				return blockedFailure(m.Name.String(), other.Name, "column %s of table %s cannot be renamed to %s, because the "+
					"target has its own column with that name; rename or drop that column", l.Target, m.Name, c.Name)
			}
			if err == nil {
				err = m.rename(l, name)
			}
			if err != nil {
				return err
			}
		}
		l.Source.Name = c.Name
	}
	return nil
}

// vacate renames the mirrored column that has the given name, if any. If the name belongs to a column that the mirror
// does not know, it returns that column.
func (m *migration[C]) vacate(name string) (unknown *Column, err error) {
	c := m.lane.naming.column(m.table, name)
	if c == nil {
		return nil, nil
	}
	l := m.linkTo(c.Name)
	if l == nil {
		return c, nil
	}
	suffix := "_renaming"
	if columnByID(m.Definition, l.Source.ID) == nil {
		suffix = "_dropped"
	}
	return nil, m.rename(l, m.lane.naming.unusedName(m.table, m.Definition, c.Name, suffix))
}

func (m *migration[C]) rename(l *link, to string) error {
	l.Renaming = to
	err := m.step(Step{Op: RenameColumn, Column: l.Target, To: to})
	l.Target, l.Renaming = to, ""
	return err
}

// addColumns adds the source's new columns, or adopts those that the target already has.
func (m *migration[C]) addColumns() error {
	for i, c := range m.Definition.Columns {
		if m.link(c.ID) != nil {
			continue
		}
		existing, err := m.vacate(c.Name)
		if existing != nil && !existing.Generated && !c.NotNull && c.Initial == "" && slices.Contains(m.MustFill, c.ID) {
			err = m.checkEmpty(existing)
		}
		if err != nil {
			return err
		}
		l := &link{Source: c, Target: m.lane.naming.shorten(c.Name), Type: m.types[i]}
		if m.Columns = append(m.Columns, l); existing != nil {
			l.Target, l.Adopted = existing.Name, true
			continue
		}
		l.Adding, l.AwaitsNotNull, l.Cast = true, c.NotNull, m.castOf(&c)
		if err := m.step(Step{Op: AddColumn, Column: l.Target, Type: l.Type}); err != nil {
			return err
		}
		l.Adding = false
	}
	return m.dropColumns()
}

// checkEmpty fails if a column of the target has values, which would pass for those of the source's new column.
func (m *migration[C]) checkEmpty(c *Column) error {
	q := &Query{Table: m.table, Engine: m.Definition.Engine, Columns: []Field{{Column: c}}}
	return m.lane.dialect.Read(m.ctx, m.conn, q, func(_ int, row tabledef.Row) error {
		if row[0] == nil {
			return nil
		}
		return blockedFailure(m.Name.String(), c.Name, "column %s cannot be added to table %s, because the target has its own "+
			"column with that name; rename or drop that column, or set it to NULL", c.Name, m.Name)
	})
}

// alterColumns follows changes of type and nullability. A constraint is only noted here, and added by addPendingNotNull.
func (m *migration[C]) alterColumns() error {
	for i, c := range m.Definition.Columns {
		l := m.link(c.ID)
		if err := m.retype(l, &c, m.types[i]); err != nil {
			return err
		}
		target := m.table.Column(l.Target)
		switch {
		case c.NotNull:
			l.AwaitsNotNull = !target.NotNull && !target.Generated && (l.AwaitsNotNull || !l.Adopted || !l.Source.NotNull)
		case slices.Contains(m.Definition.Key, c.Name) || slices.Contains(m.table.Key, l.Target):
		case l.Source.NotNull || !l.Adopted:
			if err := m.allowNull(l); err != nil {
				return err
			}
			l.AwaitsNotNull = false
		}
		l.Source, l.Type, l.Cast = c, m.types[i], m.castOf(&c)
	}
	return nil
}

// fillColumns sets the new columns to their initial values.
func (m *migration[C]) fillColumns() error {
	for _, id := range m.MustFill {
		c := columnByID(m.Definition, id)
		if c == nil || c.Initial == "" || m.table.Column(m.link(id).Target).Generated {
			continue
		}
		r := &Rows{Table: m.table, Engine: m.Definition.Engine, Columns: []Field{{m.table.Column(m.link(id).Target), &c.Type}},
			Values: []tabledef.Row{{tabledef.Value(c.Initial)}}}
		err := m.save()
		if err == nil {
			err = m.lane.dialect.SuspendTriggers(m.ctx, m.conn, []*Table{m.table})
		}
		if err == nil {
			err = m.lane.dialect.Update(m.ctx, m.conn, r)
		}
		if errors.As(err, new(*ValueError)) {
			return blockedFailure(m.Name.String(), c.Name, "cannot store the default of the new column %s: %v; or set a cast "+
				"in the subscription's tables field", c.Name, err)
		} else if err != nil {
			return m.targetFailure(err)
		}
	}
	return nil
}

// retype converts a column. If that is not possible, it discards the values, which the source's snapshot restores.
// If no snapshot may follow, it never discards values, and it keeps a type that an operator has chosen.
func (m *migration[C]) retype(l *link, c *tabledef.Column, to string) error {
	target, inSource := m.table.Column(l.Target), !l.Source.Type.Equal(&c.Type)
	recast, snapshotFollows := l.Cast != m.castOf(c), inSource && !lengthened(&l.Source.Type, &c.Type)
	switch {
	case target.Type == to || target.Generated:
		return nil
	case recast:
	case l.Type == to || l.Adopted && !inSource:
		return nil
	case !snapshotFollows && (typeName(target.Type) != typeName(l.Type) || inSource && longEnough(target.Type, to)):
		return nil
	}
	err := m.step(Step{Op: RetypeColumn, Column: l.Target, Type: to, Exact: recast && !snapshotFollows})
	switch {
	case !errors.Is(err, ErrConversion):
		return err
	case !snapshotFollows:
		return blockedFailure(m.Name.String(), l.Target, "column %s of table %s cannot be converted to %s without changing values; "+
			"convert it in the target", l.Target, m.Name, to)
	case slices.Contains(m.Definition.Key, c.Name) || slices.Contains(m.table.Key, l.Target):
		m.MustClear = true
		m.discardBefore(m.Defined)
		err = m.clear()
	default:
		l.AwaitsNotNull = l.AwaitsNotNull || target.NotNull
		err = m.allowNull(l)
	}
	if err != nil {
		return err
	}
	return m.step(Step{Op: ResetColumn, Column: l.Target, Type: to})
}

// lengthened reports whether a type is a varchar or varbinary that differs from its predecessor only by a greater
// length.
func lengthened(was, now *tabledef.Type) bool {
	withoutLength := func(t *tabledef.Type) string {
		name, rest, _ := strings.Cut(t.Native, "(")
		_, options, _ := strings.Cut(rest, ")")
		return name + options
	}
	name, _, _ := strings.Cut(was.Native, "(")
	return slices.Contains([]string{"varchar", "varbinary", "character varying"}, name) &&
		was.Length > 0 && was.Length < now.Length && withoutLength(was) == withoutLength(now)
}

// longEnough reports whether a string type allows the length that another one specifies.
func longEnough(sqlType, other string) bool {
	have, need := typeLength(sqlType), typeLength(other)
	return need > 0 && (have == 0 || have >= need)
}

// typeLength returns the number in the parentheses of a SQL type, or 0.
func typeLength(sqlType string) int {
	_, rest, _ := strings.Cut(sqlType, "(")
	digits, _, _ := strings.Cut(rest, ")")
	n, _ := strconv.Atoi(digits)
	return n
}

// typeName returns the first word of a SQL type, in lowercase.
func typeName(sqlType string) string {
	if i := strings.IndexAny(sqlType, "( "); i >= 0 {
		sqlType = sqlType[:i]
	}
	return strings.ToLower(sqlType)
}
