package view

import (
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// A column without a type must be converted for a comparison with a key, which rules out some plans. That is unnecessary
// for a text column: one that has never held a number.

// HasOnlyText reports whether a column without a type has never held a number. It becomes false before the first number is
// committed, so true applies to every snapshot that has begun.
func (t *Table) HasOnlyText(column int) bool {
	return column < len(t.t.onlyText) && t.t.onlyText[column].Load()
}

// textColumns returns the indexes of the text columns. It never returns nil.
func (t *table) textColumns() []int {
	columns := []int{}
	for i := range t.onlyText {
		if t.onlyText[i].Load() {
			columns = append(columns, i)
		}
	}
	return columns
}

// observeValues must be called for each row before it is written.
func (t *table) observeValues(row []any) {
	for i, v := range row {
		switch v := v.(type) {
		case nil:
		case string:
			t.observeText(i, v)
		default:
			if t.onlyText[i].Load() {
				t.onlyText[i].Store(false)
			}
		}
	}
}

// loadTextColumns restores the text columns of a table from its file. After an error, the table has none.
func (t *table) loadTextColumns(f *file) (err error) {
	columns := t.progress.TextColumns
	if columns == nil {
		columns, err = t.findTextColumns(f)
	}
	for i := range t.onlyText {
		t.onlyText[i].Store(err == nil && slices.Contains(columns, i))
	}
	return err
}

// findTextColumns scans a table that an earlier release has written, and saves the result.
func (t *table) findTextColumns(f *file) ([]int, error) {
	untyped := t.textColumns()
	if len(untyped) == 0 {
		return nil, nil
	}
	var tests []string
	for _, i := range untyped {
		tests = append(tests, "max(typeof("+sqlite.Quote(t.plan.columns[i].Name)+") not in ('text', 'null'))")
	}
	columns := []int{}
	err := f.conn.Query("select "+strings.Join(tests, ", ")+" from "+t.name(), func(row *sqlite.Stmt) error {
		for at, i := range untyped {
			if row.Column(at).Int() == 0 {
				columns = append(columns, i)
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return columns, f.setProgress(t, "text_columns", columns)
}
