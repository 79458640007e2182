package tabular

import (
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/gesta-db/gesta/api/jsonquote"
)

// Row is a data row of a table.
type Row struct {
	Line  int      // line on which the row starts
	Cells []string // the text of each of Table.Columns; empty for a null value
	JSON  []byte   // an object with a member for each column
}

// Reader reads the data rows of a table.
type Reader struct {
	table      *Table
	records    *recordReader
	pastHeader bool
	ahead      []record // withheld until it is known that they are not part of the footer
}

// Rows returns a reader that starts at the first data row.
func (t *Table) Rows() *Reader {
	return &Reader{table: t, records: t.records(t.Delimiter, t.Quotes), pastHeader: t.options.NoHeader}
}

// Fraction returns how much of the input has been read, from 0 to 1.
func (r *Reader) Fraction() float64 {
	read, _ := r.records.raw.Seek(0, io.SeekCurrent) // cannot fail
	return float64(read) / float64(r.records.raw.Size())
}

// Next returns the next row, or io.EOF. Reading can continue after an Error that is Skippable.
func (r *Reader) Next() (Row, error) {
	rec, err := r.nextRecord()
	if err != nil {
		return Row{}, err
	}
	row := Row{Line: rec.line}
	if err := r.table.check(rec); err != nil {
		return row, err
	}
	row.Cells, row.JSON = make([]string, len(r.table.Columns)), []byte{'{'}
	for i, c := range r.table.Columns {
		if i > 0 {
			row.JSON = append(row.JSON, ',')
		}
		row.JSON = append(jsonquote.Append(row.JSON, c.Name), ':')
		row.Cells[i], _ = r.table.cell(rec, c.index)
		value, ok := c.interpretation.convert(row.Cells[i])
		switch {
		case row.Cells[i] == "":
			row.JSON = append(row.JSON, "null"...)
		case !ok:
			return Row{Line: rec.line}, errorAt(rec.line, "%.40q in column %.40q is not a %s", row.Cells[i], c.Name, c.Type).
				withRemedy("--null", row.Cells[i], "to import this value as null").skippable()
		case c.Type == Number || c.Type == Boolean:
			row.JSON = append(row.JSON, value...)
		default:
			row.JSON = jsonquote.Append(row.JSON, value)
		}
	}
	row.JSON = append(row.JSON, '}')
	return row, nil
}

// nextRecord returns the next record between the header and the footer.
func (r *Reader) nextRecord() (record, error) {
	footer := 0
	if n := r.table.options.SkipFooter; n != nil {
		footer = *n
	}
	for len(r.ahead) <= footer {
		rec, err := r.records.next()
		if err != nil {
			return record{}, err
		}
		if r.pastHeader {
			r.ahead = append(r.ahead, rec)
		}
		r.pastHeader = true
	}
	rec := r.ahead[0]
	r.ahead = slices.Delete(r.ahead, 0, 1)
	return rec, nil
}

// cell returns a value of a record, or "" if it is null. isText is true for the formula ="007", with which exports keep
// Excel from converting a value.
func (t *Table) cell(r record, index int) (value string, isText bool) {
	if index >= len(r.cells) || slices.Contains(t.options.Nulls, r.cells[index]) {
		return "", false
	}
	value = r.cells[index]
	if rest, ok := strings.CutPrefix(value, `="`); ok && rest != "" && strings.IndexByte(rest, '"') == len(rest)-1 {
		return rest[:len(rest)-1], true
	}
	return value, false
}

// check returns an error if a record cannot be a row of the table, whatever the types of its columns.
func (t *Table) check(r record) *Error {
	n := len(r.cells)
	switch {
	case r.invalid != nil:
		return r.invalid
	case n > t.maxWidth || n > t.width && countFilled(r.cells[t.width:]) > 0:
		return errorAt(r.line, "the row has %d fields, but the table has %s; a value that contains %q must be quoted", n, columnCount(t.width), t.Delimiter).
			withRemedy("--delimiter", "CHAR", "if the file has another delimiter").skippable()
	case n < t.minWidth && !t.options.PadRows:
		return errorAt(r.line, "the row ends after %s of %d, with %.40q", columnCount(n), t.minWidth, r.cells[n-1]).
			withRemedy("--pad-rows", "", "to import the missing values as null").withRemedy("--skip-footer", "N", "to ignore the last N rows").skippable()
	case t.minWidth > 1 && slices.Equal(r.cells, t.header):
		return errorAt(r.line, "the row repeats the header").withRemedy("--on-error", "skip", "to ignore it").skippable()
	}
	return t.checkDecoded(r)
}

// checkDecoded returns an error if the decoder replaced invalid bytes in a record.
func (t *Table) checkDecoded(r record) *Error {
	if t.encoding == nil || !slices.ContainsFunc(r.cells, func(c string) bool { return strings.ContainsRune(c, utf8.RuneError) }) {
		return nil
	}
	return errorAt(r.line, "the row is not valid %s", t.Encoding).withRemedy("--encoding", "NAME", "if the file has another encoding").skippable()
}

func columnCount(n int) string {
	if n == 1 {
		return "1 column"
	}
	return strconv.Itoa(n) + " columns"
}
