package tables

import (
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/indexes"
)

// scan is a long read of a table, during which the caller holds no lock.
type scan struct {
	t *Table
	// These fields have the values from when the scan began.
	names       indexes.Names
	spec        resource.View
	alterations int
}

// beginScan notes a table's names and indexes. The caller holds the file lock.
func (t *Table) beginScan() scan {
	return scan{t: t, names: t.Names, spec: t.Def.Spec, alterations: t.statistics.alterations}
}

// endScan returns the error of a scan, or else calls save. It does neither if the table was dropped, renamed or indexed
// meanwhile.
//
// If the view was renamed from a to b, the scan has failed to find a, or has read another view that has taken the name.
func (w *Writer) endScan(s scan, failure error, save func(*dbfile.Conn) error) error {
	return w.File.WithConn(func(db *dbfile.Conn) error {
		if s.t.dropped || s.t.statistics.alterations != s.alterations {
			return nil
		}
		if failure != nil {
			return failure
		}
		return save(db)
	})
}
