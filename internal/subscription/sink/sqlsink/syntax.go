package sqlsink

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/gesta-db/gesta/internal/connector/sqllex"
	"github.com/gesta-db/gesta/internal/resource"
)

// Syntax holds what this package needs to know in order to read and generate a database's SQL. In the formats for Join,
// {} is a column, and t and n are a live table and its shadow table.
type Syntax struct {
	sqllex.Dialect
	// Embedded is set for a database file, which has neither schemas nor row locks.
	Embedded bool
	// MaxName limits the length of names, in bytes if InBytes is set and otherwise in characters. 0 is no limit.
	MaxName int
	InBytes bool
	// FoldsCase is set if column names are case-insensitive.
	FoldsCase bool
	// Forbids reports whether the database rejects a column name for another reason. It may be nil.
	Forbids func(name string) bool
	// Denied lists the error codes for a missing privilege.
	Denied []string

	// Text returns a string literal. Bytes is the format of a binary literal, and Hex that of a column in hexadecimal.
	Text       func(string) string
	Bytes, Hex string
	// IgnoreDuplicate makes an INSERT into gesta_cursors skip existing rows.
	IgnoreDuplicate string
	// Lock is the format of a statement that takes a named lock until the transaction ends, or "".
	Lock string
	// CheckImmediately has the statements that end the deferral of constraints for the rest of a transaction.
	CheckImmediately []string
	// Mark is the column that identifies a table in gesta_cursors and gesta_deleted. If MarkIsOID is not set, the
	// latter prefixes it with the table's name.
	Mark      string
	MarkIsOID bool
	// Delete is the format of a DELETE from t. Update is that of an UPDATE, given t, n, the condition that joins them,
	// the assignments and a further condition.
	Delete, Update string
	// Overriding follows the columns of an INSERT that may set identity columns.
	Overriding string
	// Assign, Differs and ShowKey are formats for Join. They assign n's value to t, test whether the two are not
	// identical, and select t's value so that different ones have different text.
	Assign, Differs, ShowKey string
}

// IsTrue reports whether a boolean from Session.Select is true.
func IsTrue(text string) bool { return text == "t" || text == "1" }

// fold returns the form in which the database compares a column name.
func (x *Syntax) fold(name string) string {
	if x.FoldsCase {
		return strings.ToLower(name)
	}
	return name
}

// sibling returns the name of a table in the same schema as another.
func (x *Syntax) sibling(other, name string) string {
	if schema, _ := SplitName(other); schema != "" && !x.Embedded {
		if strings.Contains(schema, ".") {
			schema = x.Quote(schema)
		}
		return schema + "." + name
	}
	return name
}

// checkLength rejects a name that the database would reject or truncate.
func (x *Syntax) checkLength(name string) error {
	length, unit := utf8.RuneCountInString(name), "characters"
	if x.InBytes {
		length, unit = len(name), "bytes"
	}
	if x.MaxName > 0 && length > x.MaxName {
		return fmt.Errorf("has %d %s; names in this database have at most %d", length, unit, x.MaxName)
	}
	return nil
}

// checkColumnNames returns the first of the names that a column cannot have, with the reason.
func (x *Syntax) checkColumnNames(names []string) (string, error) {
	seen := make(map[string]bool, len(names))
	for _, name := range names {
		switch err := x.checkLength(name); {
		case err != nil:
			return name, err
		case name == "" || strings.Contains(name, "\x00") || x.Forbids != nil && x.Forbids(name):
			return name, errors.New("is not a valid column name in this database")
		case seen[x.fold(name)]:
			return name, errors.New("is a duplicate; column names in this database are case-insensitive")
		}
		seen[x.fold(name)] = true
	}
	return "", nil
}

// Compile is like the function Compile, but also checks the names and custom statements against the database's rules.
func (x *Syntax) Compile(t *resource.Table, at string, withState bool) (*Plan, error) {
	p, err := Compile(t, at, withState)
	if err != nil {
		return nil, err
	}
	c := compiler{at: at}
	if schema, name := SplitName(p.Table); x.MaxName > 0 {
		if err := cmp.Or(x.checkLength(schema), x.checkLength(name)); err != nil {
			c.errorf("table", "%s", err)
		}
		if name, err := x.checkColumnNames(slices.Concat(p.KeyNames(), p.ColumnNames())); err != nil {
			c.errorf("columns."+name, "%s", err)
		}
	}
	for _, s := range p.Statements {
		field, tokens := strings.TrimPrefix(s.Field, at+"."), x.Scan(s.SQL)
		first := tokens.At(slices.IndexFunc(tokens, func(t sqllex.Token) bool { return !t.Is("(") }))
		if !first.Is("insert", "update", "delete", "merge", "with", "select", "replace", "values", "call") {
			c.errorf(field, "starts with %.40q; only insert, update, delete, merge, or a select that calls a function is allowed", first.Raw)
		}
		// A server rejects several statements, but the SQLite driver would run all of them.
		if end := slices.IndexFunc(tokens, func(t sqllex.Token) bool { return t.Is(";") }); x.Embedded && end >= 0 && end < len(tokens)-1 {
			c.errorf(field, "contains multiple statements; use a list instead")
		}
	}
	return p, c.err
}
