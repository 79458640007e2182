package sqllex

import "strings"

// Quote returns a quoted name.
func (d Dialect) Quote(name string) string {
	quote := `"`
	if d.mysql {
		quote = "`"
	}
	return quote + strings.ReplaceAll(name, quote, quote+quote) + quote
}

// Name returns the parts of the possibly qualified name at the start of ts, and the remaining tokens. There are no parts
// if ts does not start with a name. Except in MySQL, the ASCII letters of an unquoted part become lower case.
func (d Dialect) Name(ts Tokens) (parts []string, rest Tokens) {
	for rest = ts; rest.At(0).IsName(); rest = rest[2:] {
		part := []byte(rest[0].Text)
		for i, c := range part {
			if 'A' <= c && c <= 'Z' && rest[0].Kind == Word && !d.mysql {
				part[i] = c | 0x20
			}
		}
		if parts = append(parts, string(part)); !rest.At(1).Is(".") {
			return parts, rest[1:]
		}
	}
	return nil, ts
}

// Write is a table that a statement names as its target.
type Write struct {
	// Verb is insert, update, delete or merge.
	Verb string
	// Table is the result of Name.
	Table []string
}

// Writes returns the targets of a statement, including those of its common table expressions. complete is false if it
// has none, or if it has a form that can write further tables.
func (d Dialect) Writes(sql string) (all []Write, complete bool) {
	ts, complete := d.Scan(sql), true
	for i, t := range ts {
		verb, before, rest := strings.ToLower(t.Text), ts.At(i-1), ts[i+1:]
		switch {
		case before.Is(".", "as"): // a keyword that is used as a name
			continue
		case t.Is("into") && before.Is("merge"):
			verb = "merge"
		case t.Is("into"):
			verb = "insert"
		case t.Is("update") && !before.Is("do", "for", "key", "then"):
			if rest.At(0).Is("or") {
				rest = rest[min(2, len(rest)):]
			}
		case t.Is("delete") && !before.Is("then"):
			complete = complete && rest.At(0).Is("from")
		default:
			continue
		}
		for rest.At(0).Is("from", "only", "(") || d.mysql && rest.At(0).Is("ignore", "low_priority") {
			rest = rest[1:]
		}
		table, rest := d.Name(rest)
		if table != nil {
			all = append(all, Write{verb, table})
		}
		joined := verb == "update" && rest.At(rest.Find("set", "update", ",", "join", "straight_join")).Is(",", "join", "straight_join")
		complete = complete && table != nil && !joined && !(verb == "delete" && rest.At(0).Is(","))
	}
	return all, complete && len(all) > 0
}
