package sqlsink

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/lazy"
)

// Syntax holds the lexical rules that are needed to find the tables in custom statements.
type Syntax struct {
	// MySQL enables # comments, and escape sequences in all strings.
	MySQL bool
	// Lowercase is set if an unquoted name denotes its lower-case form.
	Lowercase bool
}

const (
	escapedString = `'(?:[^'\\]|\\(?s:.)|'')*'`
	otherTokens   = `|"(?:[^"]|"")*"|` + "`[^`]*`" + `|--[^\n]*|(?s:/\*.*?\*/)|[\pL\pN_$]+|\S`
)

var (
	standardToken = regexp.MustCompile(`[eE]` + escapedString + `|'(?:[^']|'')*'|(?s:\$\$.*?\$\$)` + otherTokens)
	mysqlToken    = regexp.MustCompile(escapedString + `|#[^\n]*` + otherTokens)
	plainName     = lazy.Regexp(`^[\pL_][\pL\pN_$]*$`)
)

// token is a lexical element of a statement. name is what it denotes as an identifier, or "".
type token struct {
	text, name string
	start      int
}

// tokens is a statement without its comments.
type tokens []token

func (x Syntax) scan(sql string) (all tokens) {
	pattern := standardToken
	if x.MySQL {
		pattern = mysqlToken
	}
	for _, at := range pattern.FindAllStringIndex(sql, -1) {
		t := token{text: sql[at[0]:at[1]], start: at[0]}
		switch quote := t.text[:1]; {
		case strings.HasPrefix(t.text, "--"), strings.HasPrefix(t.text, "/*"), x.MySQL && quote == "#":
			continue
		case len(t.text) > 2 && (quote == `"` || quote == "`"):
			t.name = strings.ReplaceAll(t.text[1:len(t.text)-1], quote+quote, quote)
		case !plainName().MatchString(t.text):
		case x.Lowercase:
			t.name = strings.ToLower(t.text)
		default:
			t.name = t.text
		}
		all = append(all, t)
	}
	return all
}

// is reports whether token i exists and is one of the given keywords or symbols.
func (ts tokens) is(i int, words ...string) bool {
	return i >= 0 && i < len(ts) && slices.Contains(words, strings.ToLower(ts[i].text))
}

// table returns the table name that starts at token i, in the form of Plan.Table, or "" if there is none.
func (ts tokens) table(i int) string {
	if i >= len(ts) {
		return ""
	}
	if ts.is(i+1, ".") {
		return ts[i].name + "." + ts.table(i+2)
	}
	return ts[i].name
}

// targets returns the tables into which a statement inserts, and those that it updates or deletes from. ok is false if
// the statement may write others.
func (ts tokens) targets() (inserted, changed []string, ok bool) {
	for i := range ts {
		at := i + 1
		switch {
		case ts.is(i, "into"):
			inserted = append(inserted, ts.table(at))
			continue
		case ts.is(i, "update") && !ts.is(i-1, "do", "for", "key", "then"):
			for ts.is(at, "or", "only", "ignore", "low_priority") || ts.is(at-1, "or") {
				at++
			}
			for k := at; k < len(ts) && !ts.is(k, "set"); k++ {
				if ts.is(k, ",", "join", "straight_join") {
					return nil, nil, false
				}
			}
		case ts.is(i, "delete") && !ts.is(i-1, "then"):
			if !ts.is(at, "from") || ts.is(at+2, ",") || ts.is(at+4, ",") && ts.is(at+2, ".") {
				return nil, nil, false
			}
			if at++; ts.is(at, "only") {
				at++
			}
		default:
			continue
		}
		changed = append(changed, ts.table(at))
	}
	all := slices.Concat(inserted, changed)
	return inserted, changed, len(all) > 0 && !slices.Contains(all, "")
}

// statementTables returns the tables whose rows the custom statements produce. It fails unless these are all that the
// statements write, because a rebuild would otherwise repeat their effects.
func (p *Plan) statementTables(x Syntax) (tables []string, err error) {
	changedBy := make([][]string, len(p.all))
	for i, s := range p.all {
		inserted, changed, ok := x.scan(s.SQL).targets()
		if !ok {
			return nil, errs.New(errs.Invalid, "cannot determine which tables %s writes", s.Field)
		}
		tables, changedBy[i] = append(tables, inserted...), changed
	}
	slices.Sort(tables)
	tables = slices.Compact(tables)
	for i, changed := range changedBy {
		for _, table := range changed {
			if !slices.Contains(tables, table) {
				return nil, errs.New(errs.Invalid, "%s changes table %s, into which no statement inserts", p.all[i].Field, table)
			}
		}
	}
	for i, table := range tables {
		if _, name := SplitName(table); indexOfTable(tables, name) != i {
			return nil, errs.New(errs.Invalid, "the statements write %s and another table of that name; use the same spelling throughout", table)
		}
	}
	return tables, nil
}

// indexOfTable returns the index of the first table that has the given unqualified name, or -1.
func indexOfTable(tables []string, name string) int {
	return slices.IndexFunc(tables, func(table string) bool {
		_, own := SplitName(table)
		return strings.EqualFold(own, name)
	})
}

// shadowName returns the name of the i-th shadow table of a rebuild.
func shadowName(rebuild string, i int) string { return fmt.Sprintf("%s_%d", rebuild, i) }

// redirect replaces each identifier that is the name of one of the tables with that of its shadow table.
func (x Syntax) redirect(sql string, tables []string, rebuild string) string {
	quote := `"`
	if x.MySQL {
		quote = "`"
	}
	for _, t := range slices.Backward(x.scan(sql)) {
		if i := indexOfTable(tables, t.name); i >= 0 && !(x.MySQL && t.text[0] == '"') { // a string in MySQL
			sql = sql[:t.start] + quote + shadowName(rebuild, i) + quote + sql[t.start+len(t.text):]
		}
	}
	return sql
}
