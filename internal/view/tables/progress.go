package tables

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/rowmap"
	"github.com/gesta-db/gesta/internal/view/sqlite"
	"github.com/gesta-db/gesta/internal/view/typing"
)

// progress is the stored state of a table. It is saved in the transactions that write rows.
type progress struct {
	Cursors map[uint32]Cursor `json:"cursors"`
	// Errors counts the rows with an error, up to maxCountedErrors.
	Errors int64 `json:"errors"`
	// TextColumns is the stored form of Table.onlyText. It is nil until the first write.
	TextColumns []int `json:"text_columns"`
	// TextNotations is the stored form of Table.heldText.
	TextNotations []sqlite.Notations `json:"text_notations,omitempty"`
	// Int64Columns names the columns for which Entry.HasInt64 is true.
	Int64Columns []string `json:"int64_columns,omitempty"`
	// StateTextColumns names the columns that may receive such integers, and have held text.
	StateTextColumns []string `json:"state_text_columns,omitempty"`
	// UnfitColumns is the result of Table.unfitColumns. It is immutable.
	UnfitColumns []string `json:"unfit_columns,omitempty"`
	// Dates is the stored form of Plan.HeldDates.
	Dates []typing.Dates `json:"dates,omitempty"`
	// The size of the table is Base plus Growth.
	Base   size   `json:"base"`
	Growth growth `json:"growth,omitzero"`
	// Counts has the analyzer's last result.
	Counts tableCounts `json:"counts,omitzero"`
	// Removals counts the transactions that have deleted removed data. Cleared is its value when the last complete pass
	// of ClearSearch began.
	Removals int64 `json:"removals,omitempty"`
	Cleared  int64 `json:"cleared,omitempty"`
	rowmap.Observations
}

func (p progress) clone() progress {
	p.Cursors, p.Fields = maps.Clone(p.Cursors), slices.Clone(p.Fields)
	return p
}

// Cursor is how far a table has processed a shard. Its offset is never inside a commit.
type Cursor struct {
	History uint64 `json:"history"`
	Offset  uint64 `json:"offset"`
	// Removal is the last removal record whose streams have been identified. Purged is the last one whose data has
	// left the rows.
	Removal uint64 `json:"removal"`
	Purged  uint64 `json:"purged"`
	// Required is a removal record whose events the table has partly skipped. Queries wait until Removal reaches it.
	Required uint64 `json:"required,omitempty"`
	// Dirty is set while streams await recomputation.
	Dirty bool `json:"dirty"`
	// Built is set once the table has reached the end of the shard.
	Built bool `json:"built"`
}

// isSearchCleared reports whether the table has had no removal since the last pass of ClearSearch.
func (p *progress) isSearchCleared() bool { return p.Cleared == p.Removals }

// setProgress changes one field of the table's stored progress.
func (t *Table) setProgress(db *dbfile.Conn, field string, value any) error {
	encoded, err := json.Marshal(value)
	if err != nil {
		return err
	}
	const sql = `update "@tables" set progress = json_set(progress, ?, json(?)) where id = ?`
	return db.Exec(sql, "$."+field, string(encoded), t.id)
}
