package postgres

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// widenable reports whether a column has one of the inferred types that accept only some values.
func (t *table) widenable(c *column) bool {
	return t.created && c != nil && !c.generated && !c.modified && (c.cast == "numeric" || c.cast == "boolean")
}

// The strings that a numeric column returns unchanged. A key also loses the trailing zeros of its fraction.
var (
	numericText    = regexp.MustCompile(`^(0(\.\d+)?|-?[1-9]\d*(\.\d+)?|-0\.\d*[1-9]\d*|NaN|-?Infinity)$`)
	numericKeyText = regexp.MustCompile(`^(0|-?[1-9]\d*|NaN|-?Infinity)$`)
)

// widen returns the statements that change the types of the columns that a batch has outgrown. A column keeps its type
// as long as no information is lost, because an operator may have chosen that type.
func (d *dialect) widen(t *table, b *sqlsink.Batch) (all []query) {
	outgrown := b.Outgrown(d.plan, func(name string) func(filter.Result) bool {
		c, exact := t.find(name), numericText
		switch {
		case !t.widenable(c):
			return nil
		case c.cast == "boolean":
			return func(v filter.Result) bool {
				return v.Text == "true" || v.Text == "false" || v.Kind == filter.Number && (v.Text == "0" || v.Text == "1")
			}
		case slices.Contains(d.plan.KeyNames(), name):
			exact = numericKeyText
		}
		return func(v filter.Result) bool { return v.Kind == filter.Number || exact.MatchString(v.Text) }
	})
	for _, name := range outgrown.Names() {
		to := "text"
		if outgrown[name] == filter.Number {
			to = "numeric"
		}
		all = append(all, retype(d.target(), name, to))
	}
	return all
}

// retype returns a statement that converts a widenable column to text, or a boolean column to numeric.
func retype(table, column, to string) query {
	via := "text"
	if to == "numeric" {
		via = "integer"
	}
	return query{sql: fmt.Sprintf("alter table %s alter column %s type %s using %[2]s::%[4]s", table, quote(column), to, via)}
}

// widenLike returns the statements that give the live table the types to which the shadow table has been widened.
func (d *dialect) widenLike(live, rebuilt *table) (all []query) {
	for _, c := range rebuilt.columns {
		if has := live.find(c.name); live.widenable(has) && c.cast != has.cast && (c.cast == "text" || c.cast == "numeric") {
			all = append(all, retype(d.live, c.name, c.cast))
		}
	}
	return all
}
