package tables

import (
	"encoding/json"

	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// Load returns the tables that an earlier run has left in the file, for Install.
func (w *Writer) Load() (all []*Table, err error) {
	err = w.File.WithConn(func(db *dbfile.Conn) error {
		statisticsTables, err := db.Integer("select count(*) from sqlite_schema where name = 'sqlite_stat1'")
		if err != nil {
			return err
		}
		w.hasStatistics = statisticsTables > 0
		all, err = w.loadTables(db)
		if err != nil {
			return err
		}
		w.residue = true // the earlier run may have ended before a wipe
		w.loadWipe(db, all)
		return nil
	})
	return all, err
}

func (w *Writer) loadTables(db *dbfile.Conn) (all []*Table, err error) {
	err = db.Raw().Query(`select id, definition, progress from "@tables" order by id`, func(row *sqlite.Stmt) error {
		var d Definition
		if err := json.Unmarshal(row.Column(1).Bytes(), &d); err != nil {
			return err
		}
		id := row.Column(0).Int()
		w.lastID.Store(id)
		// This is a hidden table. Its build or its drop was interrupted, and the temporary triggers that kept it
		// current are gone.
		if d.Resource == "" {
			w.discarded = append(w.discarded, &hiddenTable{id: id})
			return nil
		}
		t, err := newTable(w.set.o, id, d)
		if err != nil {
			return err
		}
		all = append(all, t)
		// The progress is {} until the first write, which leaves the values of newTable.
		err = json.Unmarshal(row.Column(2).Bytes(), &t.progress)
		t.loadTextColumns()
		t.loadTextNotations()
		t.Plan.RestoreInt64Columns(t.progress.Int64Columns, t.progress.StateTextColumns)
		t.loadCounts()
		t.Plan.RestoreDates(t.progress.Dates)
		return err
	})
	if err != nil {
		return nil, err
	}
	for _, t := range all {
		if err := t.summaries.Attach(db.Raw(), t.Names.Rows); err != nil {
			return nil, err
		}
	}
	return all, nil
}
