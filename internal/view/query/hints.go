package query

import (
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqllex"
)

// PostgreSQL's syntax gets hints instead of a translation, because some of it is valid in SQLite with another meaning: a
// string after a column named interval is an alias. Only the tokens at the position of an error are examined.

// foreignForm is a construct that SQLite lacks.
type foreignForm struct {
	// pattern lists tokens, each with alternatives. ' is any constant, [ is constants in brackets, and _ is any token.
	pattern string
	name    string
	// example is what to write instead, for the operand x.
	example string
}

var foreignForms = []foreignForm{
	{"ilike", "ILIKE", "x like 'a%'"},
	{"interval '", "INTERVAL", "datetime(x, '-7 days') or datetime(x, '+1 month', 'floor')"},
	{"date_trunc (", "date_trunc", "datetime(x, 'start of month') or strftime('%Y-%m-%d %H:00:00', x)"},
	{"extract ( _ from", "EXTRACT", "cast(strftime('%Y', x) as integer) or unixepoch(x)"},
	{"date_part (", "date_part", "cast(strftime('%Y', x) as integer) or unixepoch(x)"},
	{"::", "operator ::", "cast(x as decimal) or cast(x as text)"},
	{"date|time|timestamp|timestamptz '", "typed literals", "'2026-03-01' or cast('2026-03-01 09:00' as timestamp)"},
	{"at time zone", "AT TIME ZONE", "at_zone(x, 'Europe/Paris')"},
	{"to_char (", "to_char", "strftime('%Y-%m-%d', x) or printf('%.2f', x)"},
	{"greatest|least (", "GREATEST or LEAST", "max(x, 0) or min(x, 0)"},
	{"array_agg|json_agg|jsonb_agg (", "such aggregate", "json_group_array(x)"},
	{"any|unnest (", "ANY or unnest", "'a' in (select value from json_each(x))"},
	{"substring ( _ from", "SUBSTRING with FROM", "substr(x, 1, 2)"},
	{"substring ( _ . _ from", "SUBSTRING with FROM", "substr(x, 1, 2)"},
	{"distinct on", "DISTINCT ON", "row_number() over (partition by x order by x)"},
	{"array [", "ARRAY", "json_array(1, 2)"},
	{"[", "subscripts", "x ->> 0"},
}

var parenthesizedOperand = foreignForm{
	name:    "parentheses around a statement or an operand of UNION, INTERSECT or EXCEPT",
	example: "select * from (select ... limit 1) union select ...",
}

func (f foreignForm) hint() string {
	return "; Gesta uses SQLite's dialect, which has no " + f.name + "; write " + f.example + " instead"
}

// isAtParenthesizedOperand reports whether a token starts or follows a SELECT in parentheses that is not a subquery.
func isAtParenthesizedOperand(tokens sqllex.Tokens, at int) bool {
	follows := func(words ...string) bool { return at > 0 && tokens[at-1].Is(words...) }
	if tokens[at].Is("union", "intersect", "except") {
		return follows(")")
	}
	startsQuery := tokens[at].Is("(") && at+1 < len(tokens) && tokens[at+1].Is("select", "with", "values", "(")
	return startsQuery && (at == 0 || follows("union", "all", "intersect", "except", ")"))
}

// foreignSyntaxHint returns what to write instead of the construct at the offset of an error, or "".
func foreignSyntaxHint(sql string, offset int) string {
	tokens := sqllex.SQLite.Scan(sql)
	failed := slices.IndexFunc(tokens, func(t sqllex.Token) bool { return t.End > offset })
	if offset < 0 || failed < 0 {
		return ""
	}
	if isAtParenthesizedOperand(tokens, failed) {
		return parenthesizedOperand.hint()
	}
	for _, form := range foreignForms {
		pattern := strings.Fields(form.pattern)
		// SQLite may take the last token for an alias, and then fails at the next one.
		for start := max(failed-len(pattern), 0); start <= failed; start++ {
			if matchesPattern(sql, tokens[start:], pattern) {
				return form.hint()
			}
		}
	}
	return ""
}

func matchesPattern(sql string, tokens sqllex.Tokens, pattern []string) bool {
	return len(tokens) >= len(pattern) && slices.EqualFunc(tokens[:len(pattern)], pattern, func(t sqllex.Token, want string) bool {
		switch want {
		case "_":
			return true
		case "'":
			return t.Kind == sqllex.String || t.Kind == sqllex.Parameter || strings.Trim(t.Raw, "0123456789") == ""
		case "[":
			return strings.HasPrefix(t.Raw, "[") && strings.ContainsAny(t.Raw[:min(len(t.Raw), 2)], "0123456789'")
		case "::":
			return strings.HasPrefix(sql[t.Start:], want)
		}
		return t.Is(strings.Split(want, "|")...)
	})
}
