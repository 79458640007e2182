package postgres

import (
	"fmt"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/mirror/tabledef"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// newType is like typeOf, but a column that copies a captured column gets that column's type. It then appends to marks
// the statement that records this in the new column's comment.
func (d *Dialect) newType(b *sqlsink.Batch, c *sqlsink.Column, seen filter.Kind, marks *[]Query) string {
	origin, copied := b.Origin(c.Name)
	if !copied || c.Type != "" {
		return typeOf(c, seen)
	}
	*marks = append(*marks, d.markCopy(c.Name, origin))
	return copyType(origin)
}

func (d *Dialect) markCopy(column string, origin sqlsink.Origin) Query {
	return Query{SQL: fmt.Sprintf("comment on column %s.%s is '%s'", d.target(), Quote(column), origin.Mark(copyType(origin)))}
}

// retypeColumn converts a column directly, or else through text. If its values do not fit the new type, it becomes a
// text column, which accepts all later values.
const retypeColumn = `begin
	alter table %[1]s alter %[2]s type %[3]s using %[2]s::%[3]s;
exception when cannot_coerce or data_exception or integrity_constraint_violation then
	begin
		alter table %[1]s alter %[2]s type %[3]s using %[2]s::text::%[3]s;
	exception when data_exception or integrity_constraint_violation then
		alter table %[1]s alter %[2]s type text using %[2]s::text;
	end;
end`

// retype returns the statements that make the copies of captured columns follow a change of type.
func (d *Dialect) retype(t *table, b *sqlsink.Batch) (all []Query) {
	for _, c := range t.columns {
		if origin, changed := b.Retyped(c.name, c.comment, copyType); changed {
			body := fmt.Sprintf(retypeColumn, d.target(), Quote(c.name), copyType(origin))
			all = append(all, Query{SQL: "do " + Literal(body)}, d.markCopy(c.name, origin))
		}
	}
	return all
}

// stores describes a column for ResolveCopies.
func (t *table) stores(name string) sqlsink.Stores {
	c := t.find(name)
	if c == nil {
		return sqlsink.Stores{}
	}
	return sqlsink.Stores{Document: c.class == document, Array: c.class == array, Number: c.class == integer || c.class == decimal}
}

// copyType returns the type that a mirror gives to a captured column, except that it uses no user-defined types.
func copyType(origin sqlsink.Origin) string {
	t := origin.Type()
	builtIn := !t.UserDefined && (t.Element == nil || !t.Element.UserDefined)
	switch {
	case origin.Table.Engine == tabledef.Postgres && builtIn && TypeSyntax().MatchString(t.Native) && !ObjectReference.MatchString(t.Native):
		return t.Native
	case t.Kind == tabledef.Array && t.Element != nil:
		return PortableType(t.Element) + "[]"
	}
	return PortableType(t)
}
