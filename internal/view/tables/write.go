package tables

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/rowmap"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// ErrBatchTooLarge means that a batch must be repeated with fewer events: its rows take too much memory, or writing them
// would delay queries.
var ErrBatchTooLarge = errors.New("the rows of a batch are too large")

// WriteChanges applies the changes of one shard to the rows and their history, in order. It fails with
// ErrBatchTooLarge if mustYield, which may be nil, returns true between two changes.
func (t *Table) WriteChanges(db *dbfile.Conn, shard uint32, changes []rowmap.Change, mustYield func() bool) error {
	versions := t.newVersionWriter(db, shard, changes)
	deleteStream := "delete from " + t.Names.Rows + " where key = ?"
	for i := range changes {
		if i > 0 && mustYield != nil && mustYield() {
			return ErrBatchTooLarge
		}
		c := &changes[i]
		if t.Def.Spec.KeepUnchanged && c.Clear && !c.Purge {
			if err := t.replaceItems(db, versions, c); err != nil {
				return err
			}
			continue
		}
		if c.Clear {
			if err := db.Exec(deleteStream, c.Key); err != nil {
				return err
			}
		}
		for _, row := range c.Rows {
			t.observeValues(row)
			if err := db.Exec(t.upsert(c.Missing), row...); err != nil {
				return err
			}
		}
		if versions == nil {
			continue
		}
		if err := versions.write(i); err != nil {
			return err
		}
	}
	return nil
}

// upsert returns the statement that writes a row. An existing row keeps the missing columns, and their errors.
func (t *Table) upsert(missing string) string {
	if sql, ok := t.upserts[missing]; ok {
		return sql
	}
	p := t.Plan
	// SQLite calls the new row "excluded", which is also a valid name for a view. Without the alias, in
	//
	//	insert into excluded values ('a', 2) on conflict (key) do update set n = excluded.n
	//
	// excluded.n would be the stored value, so the row would never change.
	sql := "insert into " + t.Names.Rows + ` as "@row" values (?` + strings.Repeat(", ?", len(p.Columns)-1) + ")"
	if p.Folds() || t.Def.Spec.KeepUnchanged {
		sql += " on conflict (" + sqlite.QuoteList(p.PrimaryKey()) + ") do update set " + replaceColumns(p.Columns)
	} else if !p.PerEvent && !p.IsSplit() {
		sql += " on conflict (key) do update set revision = excluded.revision, recorded = excluded.recorded"
		// resolved lists the errors that the event ends. If _error has errors for a and b, and the event sets only a,
		// that of b must remain, because b is still NULL. Each event ends the error of the view's delete.
		resolved := map[string]any{"delete": nil}
		for i, c := range p.OwnColumns() {
			if missing == "" || missing[i] == 0 {
				sql += fmt.Sprintf(", %[1]s = excluded.%[1]s", sqlite.Quote(c.Name))
				resolved[c.Name] = nil
			} else {
				// A column named delete would otherwise lose its error, although the event has not set it.
				delete(resolved, c.Name)
			}
		}
		patch, _ := json.Marshal(resolved) // cannot fail; column names contain no quotes
		sql += ", _error = case when _error is null then excluded._error else nullif(json_patch(json_patch(_error, '" + string(patch) +
			"'), coalesce(excluded._error, '{}')), '{}') end"
	}
	if len(t.upserts) == dbfile.MaxStatements {
		clear(t.upserts)
	}
	t.upserts[missing] = sql
	return sql
}

// replaceColumns returns the assignments of an upsert that sets each column after the key to its parameter.
func replaceColumns(columns []rowmap.Column) string {
	var assignments []string
	for i := 1; i < len(columns); i++ {
		assignments = append(assignments, fmt.Sprintf("%s = ?%d", sqlite.Quote(columns[i].Name), i+1))
	}
	return strings.Join(assignments, ", ")
}
