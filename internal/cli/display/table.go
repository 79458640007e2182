package display

import (
	"bufio"
	"io"
	"strings"
)

// Column is one column of a table.
type Column struct {
	Title string
	Right bool // right-aligned, for numbers
	Min   int  // width to which the column may shrink; 0 means it never shrinks
}

// PageRows is the number of rows shown in a terminal, and the number of rows measured before the first is printed.
const PageRows = 100

// gap separates the columns of a table.
const gap = "  "

// Table prints rows under a header. Column widths are computed from the first page of rows, so memory use is bounded.
// In a terminal, columns widen for later rows as far as space allows.
type Table struct {
	out      *bufio.Writer
	Columns  []Column
	width    int  // terminal width; 0 disables truncation
	Bare     bool // omit the header
	buffered [][]string
	widths   []int // nil until the first rows are printed
}

// NewTable returns a table that is at most width columns wide, or unlimited if width is 0.
func NewTable(out io.Writer, width int, columns ...Column) *Table {
	return &Table{out: bufio.NewWriterSize(out, 64<<10), Columns: columns, width: width}
}

// Row adds a row. Control characters in its cells are escaped.
func (t *Table) Row(values ...string) error {
	for i := range values {
		values[i] = EscapeForTerminal(values[i])
	}
	if t.widths != nil {
		t.widen(values)
		return t.print(values)
	}
	t.buffered = append(t.buffered, values)
	if len(t.buffered) < PageRows {
		return nil
	}
	return t.printBuffered()
}

// Flush prints the buffered rows. A table without rows prints nothing.
func (t *Table) Flush() error {
	if err := t.printBuffered(); err != nil {
		return err
	}
	return t.out.Flush()
}

func (t *Table) printBuffered() error {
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
func (t *Table) begin() error {
	t.measure()
	if t.Bare {
		return nil
	}
	return t.print(t.titles())
}

func (t *Table) titles() []string {
	titles := make([]string, len(t.Columns))
	for i, c := range t.Columns {
		titles[i] = c.Title
	}
	return titles
}

// measure computes the column widths from the buffered rows, and shrinks them to fit the terminal.
func (t *Table) measure() {
	t.widths = make([]int, len(t.Columns))
	for i, c := range t.Columns {
		t.widths[i] = Width(c.Title)
		for _, r := range t.buffered {
			t.widths[i] = max(t.widths[i], Width(r[i]))
		}
	}
	if t.width > 0 {
		t.shrink()
	}
}

// widen widens the columns for a later row in a terminal. When following, the first rows are a poor predictor of later
// ones.
func (t *Table) widen(values []string) {
	if t.width == 0 {
		return
	}
	for i, v := range values {
		t.widths[i] = max(t.widths[i], Width(v))
	}
	t.shrink()
}

// shrink narrows columns until the table fits. It starts with the last column, which usually holds the payload.
func (t *Table) shrink() {
	over := len(gap)*(len(t.widths)-1) - t.width
	for _, w := range t.widths {
		over += w
	}
	for i := len(t.widths) - 1; i >= 0 && over > 0; i-- {
		if c := t.Columns[i]; c.Min > 0 && t.widths[i] > c.Min {
			consume := min(over, t.widths[i]-c.Min)
			t.widths[i] -= consume
			over -= consume
		}
	}
}

// print prints one row, truncated to the terminal's width if there is one.
func (t *Table) print(values []string) error {
	var line strings.Builder
	for i, v := range values {
		if i > 0 {
			line.WriteString(gap)
		}
		if t.width > 0 {
			v = Truncate(v, t.widths[i])
		}
		line.WriteString(Pad(v, t.widths[i], t.Columns[i].Right))
	}
	text := strings.TrimRight(line.String(), " ")
	if t.width > 0 {
		text = Truncate(text, t.width)
	}
	_, err := t.out.WriteString(text + "\n")
	return err
}
