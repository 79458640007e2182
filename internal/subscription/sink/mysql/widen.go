package mysql

import (
	"strings"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// widenable reports whether a column has one of the inferred types that accept only some values: a number or a boolean.
func (c *column) widenable() bool {
	return c != nil && c.created && (c.scale >= 0 || c.declared == "tinyint(1)")
}

// widen returns a statement that changes the types of the columns that a batch has outgrown, if there are any.
func (d *dialect) widen(t *table, b *sqlsink.Batch, maria bool) []string {
	outgrown := b.Outgrown(d.plan, func(name string) func(filter.Result) bool {
		c := t.find(name)
		if !c.widenable() {
			return nil
		}
		return func(v filter.Result) bool {
			return v.Kind == filter.Bool || v.Kind == filter.Number && (c.scale >= 0 || v.Text == "0" || v.Text == "1")
		}
	})
	var parts []string
	modified := map[*column]bool{} // a field can have a key column's name in another case
	for _, name := range outgrown.Names() {
		kind := filter.Text
		if outgrown[name] == filter.Number {
			kind = filter.Number
		}
		if c := t.find(name); !modified[c] {
			modified[c], parts = true, append(parts, d.retype(c, kind, maria))
		}
	}
	if len(parts) == 0 {
		return nil
	}
	return []string{"alter table " + d.target() + " " + strings.Join(parts, ", ")}
}

// retype returns the ALTER TABLE clause that gives a column the inferred type for a kind of values.
func (d *dialect) retype(c *column, kind filter.Kind, maria bool) string {
	of := d.typeOf(&sqlsink.Column{Name: c.name}, &requirement{kind: kind}, maria)
	if c.notNull {
		of = notNull(of)
	}
	return "modify column " + quote(c.name) + " " + of
}
