package view

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// maxCountedErrors limits the cost of counting a table's rows with errors after each write.
const maxCountedErrors = 10_000

// update is what one transaction does to one table.
type update struct {
	t *table
	// write changes the table's rows. It is nil if only the progress changes.
	write func(*file) error
	// advance changes the cursor of the runner's shard.
	advance func(*cursor)
	// only lists the changes if write affects no other streams than theirs.
	only []change
	// mapped is the mapper of the written rows, if there are any.
	mapped *mapper
	// removes is set if write deletes removed data.
	removes bool

	errors int64    // the new value of progress.Errors, if write is set
	unfit  []string // likewise for progress.UnfitColumns
	growth growth   // the effect of write
}

// saveProgress is the write of an update that changes no rows, but must outlast a restart.
func saveProgress(*file) error { return nil }

func (u *update) applyTo(p *progress, shard uint32) {
	if u.advance != nil {
		c := p.Cursors[shard]
		u.advance(&c)
		p.Cursors[shard] = c
	}
	if u.mapped != nil {
		p.add(&u.mapped.observations)
	}
	if u.write != nil {
		p.Errors = u.errors
		p.UnfitColumns = u.unfit
	}
	p.Growth.add(u.growth)
	if u.removes {
		p.Removals++
	}
}

// writer runs the runners' transactions on one file. It alone changes the rows and the progress of tables.
type writer struct {
	tables  *tableSet
	file    *file
	writing *health.Progress // see reporter.writing
}

// read calls visit in a transaction, unless the table has been dropped.
func (w *writer) read(t *table, visit func(*file) error) error {
	f := w.file
	f.lockForRunner()
	defer f.mu.Unlock()
	if t.dropped {
		return nil
	}
	return f.transact(func() error { return visit(f) }, f.commit)
}

// query is like read, for one statement.
func (w *writer) query(t *table, sql string, row func(*sqlite.Stmt) error, args ...any) error {
	return w.read(t, func(f *file) error { return f.query(sql, row, args...) })
}

// reportCorruption has the file replaced.
func (w *writer) reportCorruption(cause error) { w.file.damage.Store(&cause) }

// commit applies updates atomically. If none of them writes rows, it changes only the state in memory: after a restart,
// the same events and removals are found to have no effect again.
func (w *writer) commit(shard uint32, updates ...*update) error {
	f := w.file
	apply := func() {
		for _, u := range updates {
			u.applyTo(&u.t.progress, shard)
			u.t.updateBuildProgress()
			if u.write != nil {
				u.t.changes++
				w.tables.watches.record(u)
			}
			f.residue = f.residue || u.removes
		}
	}
	if !slices.ContainsFunc(updates, func(u *update) bool { return u.write != nil }) {
		w.tables.publish(apply)
		return nil
	}
	const activity = "writing to the file of the views"
	w.writing.Working(activity)
	f.lockForRunner()
	defer f.mu.Unlock()
	w.writing.Working(activity) // the previous writer has ended the wait
	defer w.writing.Idle()
	write := func() error {
		for _, u := range updates {
			if err := w.write(shard, u); err != nil {
				return err
			}
		}
		return nil
	}
	err := w.tables.transact(f, write, apply)
	if err != nil { // the write-ahead log may keep the rows, and no removal would find them in a table
		w.tables.update(func() { f.residue = true })
	}
	return err
}

// write writes the rows of an update, and the progress that results from it.
func (w *writer) write(shard uint32, u *update) (err error) {
	t, f := u.t, w.file
	if u.write == nil || t.dropped {
		return nil
	}
	if u.growth, err = t.writeRows(f, u.write); err != nil {
		return err
	}
	if err := t.updateBuilds(f); err != nil {
		return err
	}
	var p progress
	w.tables.inspect(func() { p = t.progress.clone() })
	if p.Errors > 0 || u.mapped != nil && u.mapped.hasErrors {
		if u.errors, err = f.integer("select count(*) from (select 1 from "+t.name()+" where _error is not null limit ?)", maxCountedErrors); err != nil {
			return err
		}
	}
	if u.errors > 0 && t.plan.captured {
		u.unfit, err = t.unfitColumns(f)
		if err != nil {
			return err
		}
	}
	u.applyTo(&p, shard)
	p.TextColumns = t.textColumns()
	p.TextNotations = t.textNotations()
	p.Dates = t.plan.heldDates()
	p.Int64Columns, p.StateTextColumns = t.int64Columns()
	encoded, err := json.Marshal(p)
	if err != nil {
		return err
	}
	return f.exec(`update "@tables" set progress = ? where id = ?`, string(encoded), t.id)
}

// writeChanges applies the changes of one shard to the rows and their history, in order. It fails with
// errBatchTooLarge if mustYield, which may be nil, returns true between two changes.
func (t *table) writeChanges(f *file, shard uint32, changes []change, mustYield func() bool) error {
	versions := t.newVersionWriter(f, shard, changes)
	deleteStream := "delete from " + t.name() + " where key = ?"
	for i := range changes {
		if i > 0 && mustYield != nil && mustYield() {
			return errBatchTooLarge
		}
		c := &changes[i]
		if t.def.Spec.KeepUnchanged && c.clear && !c.purge {
			if err := t.replaceItems(f, versions, c); err != nil {
				return err
			}
			continue
		}
		if c.clear {
			if err := f.exec(deleteStream, c.key); err != nil {
				return err
			}
		}
		for _, row := range c.rows {
			t.observeValues(row)
			if err := f.exec(t.upsert(c.missing), row...); err != nil {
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
func (t *table) upsert(missing string) string {
	if sql, ok := t.upserts[missing]; ok {
		return sql
	}
	p := t.plan
	// Without the alias, a view named excluded would hide the new row.
	sql := "insert into " + t.name() + ` as "@row" values (?` + strings.Repeat(", ?", len(p.columns)-1) + ")"
	if p.folds() || t.def.Spec.KeepUnchanged {
		sql += " on conflict (" + quoteAll(p.primaryKey()) + ") do update set " + replaceColumns(p.columns)
	} else if !p.perEvent && p.split == nil {
		sql += " on conflict (key) do update set revision = excluded.revision, recorded = excluded.recorded"
		resolved := map[string]any{"delete": nil}
		for i, x := range p.values {
			if missing == "" || missing[i] == 0 {
				sql += fmt.Sprintf(", %[1]s = excluded.%[1]s", sqlite.Quote(x.name))
				resolved[x.name] = nil
			} else {
				delete(resolved, x.name) // a column may be named delete
			}
		}
		patch, _ := json.Marshal(resolved) // cannot fail; column names contain no quotes
		sql += ", _error = case when _error is null then excluded._error else nullif(json_patch(json_patch(_error, '" + string(patch) +
			"'), coalesce(excluded._error, '{}')), '{}') end"
	}
	if len(t.upserts) == maxStatements {
		clear(t.upserts)
	}
	t.upserts[missing] = sql
	return sql
}

// replaceColumns returns the assignments of an upsert that sets each column after the key to its parameter.
func replaceColumns(columns []Column) string {
	var assignments []string
	for i := 1; i < len(columns); i++ {
		assignments = append(assignments, fmt.Sprintf("%s = ?%d", sqlite.Quote(columns[i].Name), i+1))
	}
	return strings.Join(assignments, ", ")
}
