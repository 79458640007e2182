package cli

import (
	"bufio"
	"io"
	"strings"
)

// column is one column of a table.
type column struct {
	title string
	right bool // right-aligned, for numbers
	min   int  // width to which the column may shrink; 0 means it never shrinks
}

// pageRows is the number of rows shown in a terminal, and the number of rows measured before the first is printed.
const pageRows = 100

// gap separates the columns of a table.
const gap = "  "

// table prints rows under a header. Column widths are computed from the first page of rows, so memory use is bounded.
// In a terminal, columns widen for later rows as far as space allows.
type table struct {
	out      *bufio.Writer
	columns  []column
	width    int  // terminal width; 0 disables truncation
	bare     bool // omit the header
	buffered [][]string
	widths   []int // nil until the first rows are printed
}

func newTable(out io.Writer, width int, columns ...column) *table {
	return &table{out: bufio.NewWriterSize(out, 64<<10), columns: columns, width: width}
}

// row adds a row. Control characters in its cells are escaped.
func (t *table) row(values ...string) error {
	for i := range values {
		values[i] = visible(values[i])
	}
	if t.widths != nil {
		t.widen(values)
		return t.print(values)
	}
	t.buffered = append(t.buffered, values)
	if len(t.buffered) < pageRows {
		return nil
	}
	return t.printBuffered()
}

// flush prints the buffered rows. A table without rows prints nothing.
func (t *table) flush() error {
	if err := t.printBuffered(); err != nil {
		return err
	}
	return t.out.Flush()
}

func (t *table) printBuffered() error {
	if len(t.buffered) == 0 {
		return nil
	}
	if t.widths == nil {
		if err := t.begin(); err != nil {
			return err
		}
	}
	for _, r := range t.buffered {
		if err := t.print(r); err != nil {
			return err
		}
	}
	t.buffered = nil
	return nil
}

// begin computes the column widths and prints the header.
func (t *table) begin() error {
	t.measure()
	if t.bare {
		return nil
	}
	return t.print(t.titles())
}

func (t *table) titles() []string {
	titles := make([]string, len(t.columns))
	for i, c := range t.columns {
		titles[i] = c.title
	}
	return titles
}

// measure computes the column widths from the buffered rows, and shrinks them to fit the terminal.
func (t *table) measure() {
	t.widths = make([]int, len(t.columns))
	for i, c := range t.columns {
		t.widths[i] = displayWidth(c.title)
		for _, r := range t.buffered {
			t.widths[i] = max(t.widths[i], displayWidth(r[i]))
		}
	}
	if t.width > 0 {
		t.shrink()
	}
}

// widen widens the columns for a later row in a terminal. When following, the first rows are a poor predictor of later
// ones.
func (t *table) widen(values []string) {
	if t.width == 0 {
		return
	}
	for i, v := range values {
		t.widths[i] = max(t.widths[i], displayWidth(v))
	}
	t.shrink()
}

// shrink narrows columns until the table fits. It starts with the last column, which usually holds the payload.
func (t *table) shrink() {
	over := len(gap)*(len(t.widths)-1) - t.width
	for _, w := range t.widths {
		over += w
	}
	for i := len(t.widths) - 1; i >= 0 && over > 0; i-- {
		if c := t.columns[i]; c.min > 0 && t.widths[i] > c.min {
			take := min(over, t.widths[i]-c.min)
			t.widths[i] -= take
			over -= take
		}
	}
}

// print prints one row, truncated to the terminal's width if there is one.
func (t *table) print(values []string) error {
	var line strings.Builder
	for i, v := range values {
		if i > 0 {
			line.WriteString(gap)
		}
		if t.width > 0 {
			v = truncate(v, t.widths[i])
		}
		line.WriteString(pad(v, t.widths[i], t.columns[i].right))
	}
	text := strings.TrimRight(line.String(), " ")
	if t.width > 0 {
		text = truncate(text, t.width)
	}
	_, err := t.out.WriteString(text + "\n")
	return err
}
