package mysql

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/gesta-db/gesta/internal/source/cdc"
)

// cursor is a position in a query's order, with one SQL literal per sort key. The start of the table is nil.
type cursor []string

// sortKey is a column by which a query orders its rows.
type sortKey struct {
	column     int
	expression string // the SQL that is sorted and compared
	// exact is the index of an extra cell, or 0. Unless it is NULL, that cell has the literal for the stored value, which
	// the text may not identify: labels can be empty or repeated, and the conversion to UTF-8 can be lossy.
	exact int
}

// maxSetLabels is the size of a SET that uses the sign bit. The server sorts it as unsigned but compares it as signed.
const maxSetLabels = 64

// orderBy sets the sort keys of a new query.
func (q *tableQuery) orderBy(t *table, names []string) {
	indexed, hasString := !t.unorderedKey && slices.Equal(names, t.key), false
	separator := " order by "
	for _, name := range names {
		i := t.column(name)
		c, charset := q.columns[i], t.columns[i].charset
		key, sorted := sortKey{column: i, expression: c.expression(name)}, quoted(name)
		number := "cast(" + quoted(name) + " as unsigned)"
		switch {
		case c.labels != nil:
			key.exact = q.selectExtra(number)
		case charset != "" && !strings.HasPrefix(charset, "utf8"):
			key.exact = q.selectExtra(fmt.Sprintf(lossyLiteralSQL, quoted(name), charset))
		}
		if c.typ == mysql.MYSQL_TYPE_SET && len(c.labels) == maxSetLabels {
			key.expression, sorted, indexed = number, number, false
		}
		hasString = hasString || c.form == asBytes || charset != "" && c.labels == nil
		q.keys = append(q.keys, key)
		q.order, separator = q.order+separator+sorted, ", "
	}
	q.approximateOrder = hasString && !indexed
}

// lossyLiteralSQL returns a literal for the value of a column in a character set, or NULL if its UTF-8 text is exact.
const lossyLiteralSQL = `if(hex(convert(convert(%[1]s using utf8mb4) using %[2]s)) = hex(%[1]s),
	null, concat('_%[2]s 0x', hex(%[1]s)))`

// selectExtra adds a cell after those of the table's columns, and returns its index.
func (q *tableQuery) selectExtra(expression string) int {
	q.selects += ", " + expression
	q.columns = append(q.columns, column{})
	return len(q.columns) - 1
}

// cursorOf returns the position of a row.
func (q *tableQuery) cursorOf(row []cdc.Cell) (at cursor) {
	for _, key := range q.keys {
		if key.exact != 0 && row[key.exact].Kind == cdc.Text {
			at = append(at, string(row[key.exact].Text))
		} else {
			at = append(at, q.columns[key.column].literal(string(row[key.column].Text)))
		}
	}
	return at
}

// resumeAt returns the position of a tableState.ResumeKey.
func (q *tableQuery) resumeAt(key []string) (at cursor) {
	for i, text := range key {
		at = append(at, q.columns[q.keys[i].column].literal(text))
	}
	return at
}

// resumeKey returns the tableState.ResumeKey for a row. It returns nil if the text of the key, stored as JSON, would
// resume at another position.
func (q *tableQuery) resumeKey(row []cdc.Cell) (texts []string) {
	for _, key := range q.keys {
		if !utf8.Valid(row[key.column].Text) {
			return nil
		}
		texts = append(texts, string(row[key.column].Text))
	}
	if !slices.Equal(q.resumeAt(texts), q.cursorOf(row)) {
		return nil
	}
	return texts
}

// progressPatch returns the checkpoint update for a table's resume key. If key is nil, the previous one remains.
func progressPatch(name string, key []string) patch {
	if key == nil {
		return patch{}
	}
	return patch{"tables": patch{name: patch{"after": key}}}
}

// afterKey returns the condition for the rows after a position, in a form that can use the index: a >= x and (a > x or
// b > y).
func (q *tableQuery) afterKey(after cursor) string {
	if after == nil {
		return "true"
	}
	name, value := q.keys[len(q.keys)-len(after)].expression, after[0]
	if len(after) == 1 {
		return name + " > " + value
	}
	return name + " >= " + value + " and (" + name + " > " + value + " or " + q.afterKey(after[1:]) + ")"
}

// chunkReader reads up to limit rows that match where.
type chunkReader func(where string, limit int) (found *chunk, size int, err error)

// next returns a chunk of at most limit rows that has every row between a position and the chunk's last row.
//
// If the order is approximate, the first query only proposes a last row. The rows up to it are then selected by
// comparison, and the range is narrowed until it fits into a chunk.
func (q *tableQuery) next(after cursor, limit int, read chunkReader) (found *chunk, size int, err error) {
	found, size, err = read(q.afterKey(after), limit)
	if err != nil || found.last == nil || !q.approximateOrder {
		return found, size, err
	}
	for last := found.last; ; {
		end := q.cursorOf(last)
		if found, size, err = read(q.afterKey(after)+" and not ("+q.afterKey(end)+")", limit+1); err != nil {
			return nil, 0, err
		}
		if found.last == nil {
			found.last = last
			return found, size, nil
		}
		middle := len(found.rows) / 2 // there are at least two rows
		if last = found.rows[middle]; slices.Equal(q.cursorOf(last), end) {
			last = found.rows[middle-1]
		}
	}
}
