package queries

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

const sqliteKeywords = `abort action add after all alter always analyze and as asc attach autoincrement before begin between by
	cascade case cast check collate column commit conflict constraint create cross current current_date current_time
	current_timestamp database default deferrable deferred delete desc detach distinct do drop each else end escape except
	exclude exclusive exists explain fail filter first following for foreign from full generated glob group groups having if
	ignore immediate in index indexed initially inner insert instead intersect into is isnull join key last left like limit
	match materialized natural no not nothing notnull null nulls of offset on or order others outer over partition plan pragma
	preceding primary query raise range recursive references regexp reindex release rename replace restrict returning right
	rollback row rows savepoint select set table temp temporary then ties to transaction trigger unbounded union unique update
	using vacuum values view virtual when where window with without`

func TestNamesThatSQLiteUses(t *testing.T) {
	checkNames(t, "excluded old new main main.a true oid id delete where a.b-c 1")
}

func TestKeywordsAsNames(t *testing.T) {
	testkit.Long(t, "builds a thousand views")
	checkNames(t, sqliteKeywords+" false rank rowid shard n o c0 fts5 json content tokenize unindexed split type temp.a -- .a a. _")
}

// checkNames uses each name for a view of each shape and, if that is valid, for an indexed and searched column.
func checkNames(t *testing.T, names string) {
	for shape, fields := range map[string]string{
		"default": "", "per_event": "per_event: true,", "split": `split: "[1]",`, "with_state": "with_state: true,",
		"rules": "rules", "history": "history: true,",
	} {
		t.Run(shape, func(t *testing.T) {
			testcluster.Run(t, func(t *testing.T) {
				f := start(t)
				value := "string(data.n)"
				if shape == "with_state" {
					f.serveTallies()
					value = "string(state.n)"
				}
				for _, name := range strings.Fields(names) {
					f.checkName(name, fields, value)
				}
			})
		})
	}
}

func columnNamed(name string) string {
	reserved := []string{"key", "offset", "type", "rank", "rowid", "1"}
	if slices.Contains(reserved, name) || strings.ContainsAny(name, ".-") {
		return "c"
	}
	return name
}

// checkName creates, updates and deletes a view. The name is also the key of its row.
func (f *fixture) checkName(name, fields, value string) {
	column := columnNamed(name)
	hasHistory := strings.Contains(fields, "history")
	if hasHistory && name == "pragma" { // SQLite's own tables start with pragma_
		f.refuseApply("pragma_history", "{kind: view, name: pragma, topic: t, history: true}")
		name = "pragmas"
	}
	if hasHistory && (name == "true" || name == "false") {
		f.refuseApply("choose another name", fmt.Sprintf("{kind: view, name: v, topic: t, history: true, columns: {%q: data.n}}", name))
		column = "c"
	}
	body := fmt.Sprintf("%s columns: {%q: %q}", fields, column, value)
	if fields == "rules" {
		body = fmt.Sprintf("columns: {%q: {type: text}}, rules: [{create: true, set: {%[1]q: %q}}]", column, value)
	}
	sql := fmt.Sprintf(`select %[1]q.%[2]q from %[1]q join %[3]q s on s.rowid = %[1]q.rowid
		where %[3]q match ?1 and %[1]q.%[2]q = ?1 and %[1]q.key = ?2`, name, column, name+"_search")
	first := f.put("tally", name, `{"n": 0}`)
	f.apply(fmt.Sprintf("{kind: view, name: %q, topic: tally, %s, indexes: [[%q]], search: [%[3]q]}", name, body, column))
	f.want("0", sql, "0", name)
	f.put("tally", name, `{"n": 7}`)
	f.want("7", sql, "7", name)
	if hasHistory {
		f.wantAt("0", "pos:"+first, fmt.Sprintf("select %[1]q.%[2]q from %[1]q where %[1]q.key = '%[1]s'", name, column))
	}
	if err := f.DeleteResource(f.t.Context(), "view", name, client.Force()); err != nil {
		f.t.Fatal(err)
	}
}

func TestColumnNamedDeleteKeepsItsError(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		f.apply("{kind: view, name: v, topic: t, columns: {delete: {value: data.a, type: integer}, b: data.b}}")
		f.put("t", "k", `{"a": "text"}`)
		f.put("t", "k", `{"b": 1}`)
		f.want("1", "select count(*) from v where _error is not null")
	})
}
