package runner

import (
	"regexp"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/resource"
)

// sameTable reports whether two sinks may write to the same table.
func sameTable(a, b *resource.To) bool {
	switch {
	case a.Redis != nil && b.Redis != nil:
		return a.Redis.URL == b.Redis.URL && a.Redis.Overlaps(b.Redis.Prefix)
	case a.Postgres != nil && b.Postgres != nil && a.Postgres.URL == b.Postgres.URL:
	case a.MySQL != nil && b.MySQL != nil && a.MySQL.URL == b.MySQL.URL:
	case a.SQLite != nil && b.SQLite != nil && a.SQLite.File == b.SQLite.File && a.SQLite.NodeID == b.SQLite.NodeID:
	default:
		return false
	}
	if x, y := a.TableMapping().Table, b.TableMapping().Table; x != "" && y != "" {
		return x == y || a.SQLite != nil && strings.EqualFold(x, y)
	}
	others := writtenTables(b.TableMapping())
	return slices.ContainsFunc(writtenTables(a.TableMapping()), func(name string) bool { return slices.Contains(others, name) })
}

// writeTarget matches the table that a statement writes. The second group is empty for an UPDATE that names no table.
var writeTarget = regexp.MustCompile(`(?i)\b(?:(do|for|key|then)\s+update|(?:into|update|delete\s+from)\s+(?:only\s+|ignore\s+|or\s+\w+\s+)?([^\s(]+))`)

// writtenTables returns the unqualified, lower-case names of the tables that a sink writes, as far as its definition
// shows them.
func writtenTables(t *resource.Table) (names []string) {
	add := func(name string) {
		if name != "" {
			names = append(names, strings.ToLower(strings.Trim(name[strings.LastIndexByte(name, '.')+1:], "\"`[];")))
		}
	}
	add(t.Table)
	for _, list := range t.Statements {
		for _, s := range list {
			for _, match := range writeTarget.FindAllStringSubmatch(s.SQL, -1) {
				add(match[2])
			}
		}
	}
	return names
}
