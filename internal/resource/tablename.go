package resource

import (
	"cmp"
	"strings"
)

// ParseTableName splits a name at its first dot outside quotes. Schema is empty if there is none. Each part can be in
// double quotes or backticks, as in SQL, but keeps its case even without them.
func ParseTableName(name string) TableName {
	first, rest, qualified := cutName(name)
	if !qualified {
		return TableName{Table: first}
	}
	if table, _, more := cutName(rest); !more {
		return TableName{first, table}
	}
	return TableName{first, rest}
}

// SplitTable splits a PostgreSQL table name into schema and table. The default schema is public.
func SplitTable(name string) (schema, table string) {
	parsed := ParseTableName(name)
	return cmp.Or(parsed.Schema, "public"), parsed.Table
}

// SplitDatabase splits a MySQL table name into database and table. An empty database means the one in the URL.
func SplitDatabase(name string) (database, table string) {
	parsed := ParseTableName(name)
	return parsed.Schema, parsed.Table
}

// SplitColumn splits an entry of exclude_columns into the table, as it is written, and the unquoted column.
func SplitColumn(entry string) (table, column string) {
	for rest := entry; ; {
		name, after, more := cutName(rest)
		if !more {
			return table, name
		}
		table, rest = entry[:len(entry)-len(after)-1], after
	}
}

// cutName is like strings.Cut at a dot, but unquotes the first part if it is completely quoted.
func cutName(s string) (name, rest string, found bool) {
	if s != "" && isQuote(rune(s[0])) {
		quote := s[:1]
		for end := 1; end < len(s); end++ {
			if strings.HasPrefix(s[end:], quote+quote) {
				end++
			} else if s[end] == s[0] {
				if rest, found = strings.CutPrefix(s[end+1:], "."); found || rest == "" {
					return strings.ReplaceAll(s[1:end], quote+quote, quote), rest, found
				}
				break
			}
		}
	}
	return strings.Cut(s, ".")
}

func isQuote(r rune) bool { return r == '"' || r == '`' }
