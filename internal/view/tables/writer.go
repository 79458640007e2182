package tables

import (
	"encoding/json"
	"slices"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/retention/receipt"
	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/rowmap"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// Writer changes one file, and keeps the set in agreement with it. It alone changes the rows, the progress and the
// definitions of tables. It is safe for concurrent use, and its callers hold no lock unless a method states otherwise.
type Writer struct {
	// File never changes.
	File *dbfile.File

	set        *Set
	largePages int          // the size from which a b-tree is filled or emptied in a hidden table
	lastID     atomic.Int64 // the highest ID in @tables
	// savedWipe is the record of the last wipe. Once the file is installed, only the wiper uses it.
	savedWipe []wipedLane
	// hasStatistics is set once the table sqlite_stat1 exists. The file lock guards it.
	hasStatistics bool

	// The set's lock guards the remaining fields. residue is set while deleted data may remain in the file, and dropped
	// has the last progress of the dropped tables whose data may.
	residue bool
	dropped []receipt.ViewProgress
	// discarded lists the hidden tables that remain to be dropped. They receive no deletions, so no wipe completes
	// meanwhile.
	discarded []*hiddenTable
}

// NewWriter returns the writer of a file. A b-tree of largePages or more is filled or emptied in a hidden table.
func (s *Set) NewWriter(f *dbfile.File, largePages int) *Writer {
	return &Writer{File: f, set: s, largePages: largePages}
}

// Install shows the file and its tables to queries. It calls startRunners under the write lock, which must give each lane
// a runner.
func (w *Writer) Install(all []*Table, startRunners func()) {
	w.set.Publish(func() {
		w.set.replace(w, all)
		startRunners()
	})
}

// Read calls visit in a transaction, unless the table has been dropped.
func (w *Writer) Read(t *Table, visit func(*dbfile.Conn) error) error {
	return w.File.WithConnForRunner(func(db *dbfile.Conn) error {
		if t.dropped {
			return nil
		}
		return db.Transact(func() error { return visit(db) }, db.Commit)
	})
}

// Query is like Read, for one statement.
func (w *Writer) Query(t *Table, sql string, row func(*sqlite.Stmt) error, args ...any) error {
	return w.Read(t, func(db *dbfile.Conn) error { return db.Query(sql, row, args...) })
}

// Update is what one transaction does to one table.
type Update struct {
	Table *Table
	// Write changes the table's rows. It is nil if only the progress changes.
	Write func(*dbfile.Conn) error
	// Advance changes the cursor of the runner's shard.
	Advance func(*Cursor)
	// Only lists the changes if Write affects no other streams than theirs.
	Only []rowmap.Change
	// Mapped is the mapper of the written rows, if there are any.
	Mapped *rowmap.Mapper
	// Removes is set if Write deletes removed data.
	Removes bool

	errors int64    // the new value of progress.Errors, if Write is set
	unfit  []string // likewise for progress.UnfitColumns
	growth growth   // the effect of Write
}

// SaveProgress is the Write of an update that changes no rows, but must outlast a restart.
func SaveProgress(*dbfile.Conn) error { return nil }

func (u *Update) applyTo(p *progress, shard uint32) {
	if u.Advance != nil {
		c := p.Cursors[shard]
		u.Advance(&c)
		p.Cursors[shard] = c
	}
	if u.Mapped != nil {
		p.Add(&u.Mapped.Observations)
	}
	if u.Write != nil {
		p.Errors = u.errors
		p.UnfitColumns = u.unfit
	}
	p.Growth.add(u.growth)
	if u.Removes {
		p.Removals++
	}
}

// Commit applies updates atomically. If none of them writes rows, it changes only the state in memory: after a restart,
// the same events and removals are found to have no effect again.
func (w *Writer) Commit(shard uint32, updates ...*Update) error {
	apply := func() {
		for _, u := range updates {
			u.applyTo(&u.Table.progress, shard)
			u.Table.updateBuildProgress()
			if u.Write != nil {
				u.Table.changes++
				w.set.watches.record(u)
			}
			w.residue = w.residue || u.Removes
		}
	}
	if !slices.ContainsFunc(updates, func(u *Update) bool { return u.Write != nil }) {
		w.set.Publish(apply)
		return nil
	}
	const activity = "writing to the file of the views"
	w.set.writing.Working(activity)
	return w.File.WithConnForRunner(func(db *dbfile.Conn) error {
		w.set.writing.Working(activity) // the previous writer has ended the wait
		defer w.set.writing.Idle()
		write := func() error {
			for _, u := range updates {
				if err := w.write(db, shard, u); err != nil {
					return err
				}
			}
			return nil
		}
		err := w.set.transact(db, write, apply)
		// The write-ahead log may keep the rows. If Ann's row was rolled back and she is then erased, the removal finds
		// nothing in a table, and would not cause a wipe.
		if err != nil {
			w.set.Update(func() { w.residue = true })
		}
		return err
	})
}

// write writes the rows of an update, and the progress that results from it.
func (w *Writer) write(db *dbfile.Conn, shard uint32, u *Update) (err error) {
	t := u.Table
	if u.Write == nil || t.dropped {
		return nil
	}
	if u.growth, err = t.writeRows(db, u.Write); err != nil {
		return err
	}
	for _, b := range t.builds {
		if err := b.Update(db, t.Names); err != nil {
			return err
		}
	}
	var p progress
	w.set.Inspect(func() { p = t.progress.clone() })
	if p.Errors > 0 || u.Mapped != nil && u.Mapped.HasErrors {
		sql := "select count(*) from (select 1 from " + t.Names.Rows + " where _error is not null limit ?)"
		u.errors, err = db.Integer(sql, maxCountedErrors)
		if err != nil {
			return err
		}
	}
	if u.errors > 0 && t.Plan.Captured {
		u.unfit, err = t.unfitColumns(db)
		if err != nil {
			return err
		}
	}
	u.applyTo(&p, shard)
	p.TextColumns = t.textColumns()
	p.TextNotations = t.textNotations()
	p.Dates = t.Plan.HeldDates()
	p.Int64Columns, p.StateTextColumns = t.Plan.Int64Columns()
	encoded, err := json.Marshal(p)
	if err != nil {
		return err
	}
	return db.Exec(`update "@tables" set progress = ? where id = ?`, string(encoded), t.id)
}

// maxCountedErrors limits the cost of counting a table's rows with errors after each write.
const maxCountedErrors = 10_000
