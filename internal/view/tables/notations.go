package tables

import (
	"fmt"

	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// observeText records the notation of a column's text.
func (t *Table) observeText(column int, text string) {
	if t.Plan.IsUntyped(column) {
		t.heldText[column].Or(uint32(sqlite.NotationOf(text)))
	}
}

// textNotations returns the value of progress.TextNotations.
func (t *Table) textNotations() []sqlite.Notations {
	all := make([]sqlite.Notations, len(t.heldText))
	for i := range all {
		all[i] = sqlite.Notations(t.heldText[i].Load())
	}
	return all
}

// maxSampledRows limits the rows that loadTextNotations reads. A warning does not justify delaying an upgraded node.
const maxSampledRows = 10_000

// loadTextNotations restores what textNotations has returned. It samples a table that an earlier release has written.
func (t *Table) loadTextNotations(db *dbfile.Conn) error {
	if stored := t.progress.TextNotations; len(stored) == len(t.heldText) {
		for i, held := range stored {
			t.heldText[i].Store(uint32(held))
		}
		return nil
	}
	for i, c := range t.Plan.Columns {
		if !t.Plan.IsUntyped(i) {
			continue
		}
		sql := fmt.Sprintf("select %s from %s limit %d", sqlite.Quote(c.Name), t.Names.Rows, maxSampledRows)
		err := db.Raw().Query(sql, func(row *sqlite.Stmt) error {
			if v := row.Column(0); v.Kind() == sqlite.Text {
				t.observeText(i, v.Text())
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
