package view

import (
	"encoding/json"
	"errors"

	"github.com/gesta-db/gesta/internal/view/sqlite"
)

func (f *file) loadTables(o *Options) (tables []*table, err error) {
	err = f.conn.Query(`select id, definition, progress from "@tables" order by id`, func(row *sqlite.Stmt) error {
		var d definition
		if err := json.Unmarshal(row.Column(1).Bytes(), &d); err != nil {
			return err
		}
		id := row.Column(0).Int()
		f.lastID.Store(id)
		if d.Resource == "" {
			f.discarded = append(f.discarded, &hiddenTable{id: id, def: d})
			return nil
		}
		t, err := newTable(o, id, d)
		if err != nil {
			return err
		}
		tables = append(tables, t)
		t.progress.Corrected = false
		t.progress.Int64Text = false
		t.progress.ZoneNames = false
		t.progress.Base = nil
		t.progress.Cleared = nil
		err = json.Unmarshal(row.Column(2).Bytes(), &t.progress)
		t.inferVersions()
		t.loadInt64Columns()
		t.loadCounts()
		t.loadDates()
		return err
	})
	if err != nil {
		return nil, err
	}
	for _, t := range tables {
		if err := errors.Join(t.loadZoneNames(f), t.findOutdatedIndexes(f)); err != nil {
			return nil, err
		}
	}
	for _, t := range tables { // earlier releases lacked the text columns, and results do not depend on them
		if err := errors.Join(t.loadTextColumns(f), t.loadTextNotations(f)); err != nil {
			o.Logger.Warn("cannot find the text columns of a view; some joins may be slower", "view", t.def.Name, "error", err)
		}
	}
	return tables, nil
}
