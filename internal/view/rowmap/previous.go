package rowmap

import (
	"encoding/json"
	"fmt"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// Rules and captured tables compute a row from its previous values. The mapper loads the rows that a batch needs, folds the
// events in memory, and emits a whole row for each. It keeps the values in their stored forms, so that the results do not
// depend on where batches end.

// needsRow reports whether the change of an event may depend on its stream's row.
func (m *Mapper) needsRow(r *Record) bool {
	if m.Captured {
		return NeedsCapturedRow(r)
	}
	return len(m.rulesFor(r)) > 0 || string(r.Type) == tabledef.ChangeRefused
}

// NeededRows returns the keys of the rows that the changes of events depend on. The caller passes those that exist to
// AddRow before it maps the events.
func (m *Mapper) NeededRows(records []*Record) (keys []string) {
	for _, e := range records {
		_, known := m.rows[string(e.Key)]
		if !known && m.needsRow(e) {
			key := string(e.Key)
			m.rows[key] = nil
			keys = append(keys, key)
		}
	}
	return keys
}

// AddRow keeps the current row of a statement.
func (m *Mapper) AddRow(from *sqlite.Stmt) error {
	row := make([]any, len(m.Columns))
	for i := range row {
		row[i] = from.Column(i).Any()
		text, _ := row[i].(string)
		m.Bytes += valueOverhead + len(text)
	}
	key, _ := row[0].(string)
	m.rows[key] = row
	return nil
}

// AssumeCleared makes the mapper ignore the stored rows of streams that pending changes clear.
//
// A stream with three events is recomputed in the transaction that deletes its row. Starting from that row, `n: row.n +
// 1` would count six.
func (m *Mapper) AssumeCleared(pending []Change) {
	for i := range pending {
		m.forgetRow(pending[i].Key)
	}
}

// forgetRow records that a stream has no row.
func (m *Mapper) forgetRow(key string) {
	if m.Folds() {
		m.rows[key] = nil
	}
}

// readRow sets m.before to a stream's row or, if it has none, to the initial values. It reports whether the row exists.
func (m *Mapper) readRow(key string) bool {
	values := m.rows[key]
	if values == nil {
		m.before = previousRow{Plan: m.Plan, key: key, values: m.initial}
		return false
	}
	m.before = previousRow{Plan: m.Plan, key: key, values: values}
	if encoded, hasError := values[len(values)-1].(string); hasError {
		_ = json.Unmarshal([]byte(encoded), &m.before.problems) // errorValue has written it
	}
	return true
}

// copyRow returns a row for the current event with the values of m.before.
func (m *Mapper) copyRow(key string) []any {
	row := m.builtinValues(key, nil)
	copy(row[m.builtins:], m.before.values[m.builtins:])
	return row
}

// keepRow sets c to the values of m.before, with other errors.
func (m *Mapper) keepRow(c *Change, problems map[string]string) {
	m.writeRow(c, m.copyRow(c.Key), problems)
}

// writeRow sets c to replace the stream's row.
func (m *Mapper) writeRow(c *Change, row []any, problems map[string]string) {
	row[len(row)-1] = m.errorValue(problems)
	c.Rows = [][]any{row}
	m.rows[c.Key] = row
}

// deleteRow sets c to delete the stream's row.
func (m *Mapper) deleteRow(c *Change) {
	c.Clear = true
	m.forgetRow(c.Key)
}

// previousRow is a row before an event. It implements filter.Row.
type previousRow struct {
	*Plan
	key      string
	values   []any
	problems map[string]string // the contents of _error
	// readFailed is set when an expression reads a column that has an error.
	readFailed bool
}

// Names returns the names of the columns, except _error.
func (r *previousRow) Names() []string { return r.columnNames }

// Column returns the value of a column. One with an error is unknown, not NULL, so reading it fails.
//
// Otherwise, `row.n == null ? 1 : row.n + 1` would start again at 1, and the error would disappear.
func (r *previousRow) Column(name string) (filter.Result, error) {
	i, exists := r.columnIndex[name]
	_, failed := r.problems[name]
	switch {
	case !exists:
		return filter.Result{}, nil
	case failed:
		r.readFailed = true
		return filter.Result{}, fmt.Errorf("row.%s is unknown because of an earlier error", name)
	case i == 0:
		return filter.Result{Kind: filter.Text, Text: r.key}, nil
	}
	return resultOf(r.values[i], r.Columns[i].Type), nil
}

// resultOf reverses convert for a column that has a type. It accepts what convert returns and what SQLite does.
func resultOf(stored any, columnType string) filter.Result {
	switch v := stored.(type) {
	case bool:
		return filter.Result{Kind: filter.Bool, Text: strconv.FormatBool(v)}
	case uint64:
		return filter.IntResult(int64(v))
	case int64:
		if columnType == "boolean" {
			return resultOf(v != 0, columnType)
		}
		return filter.IntResult(v)
	case float64:
		// SQLite does not keep the sign. A row would have -0 within a batch, but 0 once it is read from the file.
		if v == 0 {
			v = 0
		}
		encoded, _ := json.Marshal(v) // it is finite
		return filter.Result{Kind: filter.Number, Computed: true, Text: string(encoded)}
	case string:
		return resultOfText(v, columnType)
	}
	return filter.Result{Kind: filter.Null}
}

func resultOfText(stored, columnType string) filter.Result {
	switch columnType {
	case "decimal":
		return filter.Result{Kind: filter.Number, Computed: true, Text: stored}
	case "json":
		return filter.Result{Kind: filter.JSON, Text: stored}
	case "timestamp":
		t, _ := sqlite.ParseTimestamp(stored)
		return filter.Result{Kind: filter.Time, Text: t.Format(time.RFC3339Nano)}
	}
	return filter.Result{Kind: filter.Text, Text: stored}
}
