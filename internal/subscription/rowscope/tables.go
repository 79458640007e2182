package rowscope

import (
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqllex"
	"github.com/gesta-db/gesta/internal/resource"
)

// SameTable reports whether two sinks may write to the same table.
func SameTable(a, b *resource.To) bool {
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
	others := WrittenTables(b)
	return slices.ContainsFunc(WrittenTables(a), func(name string) bool { return slices.Contains(others, name) })
}

// WrittenTables returns the unqualified, lower-case names of the tables that a sink writes, as far as its definition
// shows them.
func WrittenTables(to *resource.To) (names []string) {
	t := to.TableMapping()
	if t.Table != "" {
		return []string{strings.ToLower(t.Table[strings.LastIndexByte(t.Table, '.')+1:])}
	}
	dialect := map[string]sqllex.Dialect{"postgres": sqllex.Postgres, "mysql": sqllex.MySQL, "sqlite": sqllex.SQLite}[to.Kind()]
	for _, list := range t.Statements {
		for _, s := range list {
			writes, _ := dialect.Writes(s.SQL)
			for _, w := range writes {
				names = append(names, strings.ToLower(w.Table[len(w.Table)-1]))
			}
		}
	}
	return names
}
