package sqlite

import (
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqllex"
)

// tableDDL is a parsed CREATE TABLE statement. Its editing methods return the new definition from the opening
// parenthesis on, and leave all other text as it is.
type tableDDL struct {
	sql string
	// open is the offset of the opening parenthesis.
	open                 int
	columns, constraints []sqllex.Tokens
	// tail starts with the closing parenthesis, and holds the table's options.
	tail sqllex.Tokens
}

// parseDDL returns nil unless sql creates an ordinary table.
func parseDDL(sql string) *tableDDL {
	tokens := sqllex.SQLite.Scan(sql)
	if !tokens.At(1).Is("table") {
		return nil
	}
	items, tail := tokens.Group()
	d := &tableDDL{sql: sql, open: tokens.At(tokens.Find("(")).Start, tail: tail}
	for _, item := range items.Split(",") {
		if item.At(0).Is("constraint", "primary", "unique", "check", "foreign") {
			d.constraints = append(d.constraints, item)
		} else {
			d.columns = append(d.columns, item)
		}
	}
	return d
}

// column returns the definition of a column, or nil.
func (d *tableDDL) column(name string) sqllex.Tokens {
	for _, c := range d.columns {
		if c.At(0).Text == name || asciiLower(c.At(0).Text) == name {
			return c
		}
	}
	return nil
}

func asciiLower(s string) string {
	return strings.Map(func(r rune) rune {
		if 'A' <= r && r <= 'Z' {
			return r | 0x20
		}
		return r
	}, s)
}

// option returns the index of a keyword in tail, or -1.
func (d *tableDDL) option(keyword string) int {
	return slices.IndexFunc(d.tail, func(t sqllex.Token) bool { return t.Is(keyword) })
}

// has reports whether a column or constraint contains a keyword.
func (d *tableDDL) has(keyword string) bool {
	contains := func(item sqllex.Tokens) bool { return item.Find(keyword) < len(item) }
	return slices.ContainsFunc(d.columns, contains) || slices.ContainsFunc(d.constraints, contains)
}

// edit replaces a range of bytes.
type edit struct {
	start, end int
	text       string
}

func (d *tableDDL) apply(edits ...edit) string {
	slices.SortStableFunc(edits, func(a, b edit) int { return a.start - b.start })
	var out strings.Builder
	at := d.open
	for _, e := range edits {
		out.WriteString(d.sql[at:e.start] + e.text)
		at = e.end
	}
	return out.String() + d.sql[at:]
}

func end(item sqllex.Tokens) int { return item.At(len(item) - 1).End }

// removeClause removes the column constraint of n keywords that starts at the i-th token, with its modifiers.
func removeClause(column sqllex.Tokens, i, n int) edit {
	for {
		switch next := column.At(i + n); {
		case next.Is("asc", "desc", "autoincrement"):
			n++
		case next.Is("on") && column.At(i+n+1).Is("conflict"):
			n += 3
		default:
			return edit{column[i-1].End, column[i+n-1].End, ""}
		}
	}
}

// removeConstraints removes the table constraints for which remove returns true.
func (d *tableDDL) removeConstraints(remove func(sqllex.Tokens) bool) (edits []edit) {
	previous := d.columns[len(d.columns)-1]
	for _, c := range d.constraints {
		if remove(c) {
			edits = append(edits, edit{end(previous), end(c), ""})
		}
		previous = c
	}
	return edits
}

func (d *tableDDL) withType(name, declared string) string {
	c := d.column(name)
	last := c[1:].Find("constraint", "primary", "not", "null", "unique", "check", "default", "collate", "references", "generated", "as")
	return d.apply(edit{c[0].End, c[last].End, " " + declared})
}

func (d *tableDDL) withNotNull(name string, notNull bool) string {
	c := d.column(name)
	var edits []edit
	for i := c.Find("not"); i < len(c); i += 1 + c[i+1:].Find("not") {
		if c.At(i + 1).Is("null") {
			edits = append(edits, removeClause(c, i, 2))
		}
	}
	if notNull {
		edits = append(edits, edit{end(c), end(c), " not null"})
	}
	return d.apply(edits...)
}

func (d *tableDDL) withoutKey() string {
	edits := d.removeConstraints(func(c sqllex.Tokens) bool { return c.Find("primary") < len(c) })
	for _, c := range d.columns {
		if i := c.Find("primary"); i < len(c) {
			edits = append(edits, removeClause(c, i, 2))
		}
	}
	if d.option("rowid") >= 0 { // WITHOUT ROWID requires a key
		options := edit{d.tail[0].End, end(d.tail), ""}
		if d.option("strict") >= 0 {
			options.text = " strict"
		}
		edits = append(edits, options)
	}
	return d.apply(edits...)
}

func (d *tableDDL) withKey(names []string) string {
	at := d.tail[0].Start
	return d.apply(edit{at, at, ", primary key (" + quoteAll(names) + ")"})
}

// withoutConstraintsOn removes the unique constraints and the foreign keys that include a column.
func (d *tableDDL) withoutConstraintsOn(name string) string {
	edits := d.removeConstraints(func(c sqllex.Tokens) bool {
		columns, _ := c.Group()
		return c.Find("unique", "foreign") < len(c) &&
			slices.ContainsFunc(columns, func(t sqllex.Token) bool { return asciiLower(t.Text) == asciiLower(name) })
	})
	c := d.column(name)
	if i := c.Find("unique"); i < len(c) {
		edits = append(edits, removeClause(c, i, 1))
	}
	return d.apply(edits...)
}
