package tabular

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// The delimiter and the header are inferred from a sample. Every later row is validated against them.
const (
	sampleRecords = 1000
	sampleBytes   = 1 << 20
	// maxColumns is the number of columns of an Excel worksheet.
	maxColumns = 16384
)

// Delimiters lists the delimiters that can be inferred.
const Delimiters = ",;\t|"

// separatorLine matches the first line with which a file declares its delimiter to Excel.
var separatorLine = regexp.MustCompile(`^"?(?i:sep)=([^"\n])"?[,;\t ]*(\n|$)`)

// sample returns the first records, tolerating misplaced quotes.
func (t *Table) sample(delimiter string) (all []record, err error) {
	r := t.records(delimiter, t.Quotes)
	r.csv.LazyQuotes = true
	err = r.each(func(rec record) bool {
		all = append(all, rec)
		return len(all) < sampleRecords && r.csv.InputOffset() < sampleBytes
	})
	return all, err
}

// commonWidth returns the most frequent number of fields above 1, and its frequency. Without such records, it
// returns 1.
func commonWidth(sample []record) (width, frequency int) {
	width = 1
	counts := map[int]int{}
	for _, r := range sample {
		if n := len(r.cells); n > 1 {
			if counts[n]++; counts[n] > frequency {
				width, frequency = n, counts[n]
			}
		}
	}
	return width, frequency
}

// countSplit returns the number of records with more than one field.
func countSplit(sample []record) (n int) {
	for _, r := range sample {
		if len(r.cells) > 1 {
			n++
		}
	}
	return n
}

// detectDelimiter sets the delimiter, and the lines to skip as far as the options and a sep= line determine them.
func (t *Table) detectDelimiter() error {
	text, _ := t.text(0)
	head, err := io.ReadAll(io.LimitReader(text, 4096))
	if err != nil {
		return err
	}
	if m := separatorLine.FindSubmatch(head); m != nil {
		t.Delimiter, t.SkipLines = string(m[1]), 1
	}
	if t.Quotes = t.options.Quotes; t.options.SkipLines != nil {
		t.SkipLines = max(t.SkipLines, *t.options.SkipLines)
	}
	if t.options.Delimiter != 0 {
		t.Delimiter = string(t.options.Delimiter)
	}
	if t.Delimiter == "" {
		return t.inferDelimiter()
	}
	if strings.ContainsAny(t.Delimiter, "\x00\"\r\n"+string(utf8.RuneError)) {
		return errorAt(0, "%q cannot be a delimiter", t.Delimiter).withRemedy("--delimiter", "CHAR", "to set another")
	}
	return nil
}

// inferDelimiter chooses the delimiter that both splits the most records and splits them most uniformly.
func (t *Table) inferDelimiter() error {
	type candidate struct {
		delimiter      string
		split, uniform int
	}
	var plausible []candidate
	for _, d := range Delimiters {
		sample, err := t.sample(string(d))
		if err != nil && !errors.As(err, new(*Error)) { // a wrong delimiter can cause a syntax error
			return err
		}
		c := candidate{delimiter: string(d), split: countSplit(sample)}
		if c.split == 0 || c.split == 1 && len(sample) > 2 && len(sample[0].cells) == 1 {
			continue
		}
		if d == t.options.LikelyDelimiter {
			t.Delimiter = c.delimiter
			return nil
		}
		_, c.uniform = commonWidth(sample)
		plausible = append(plausible, c)
	}
	if len(plausible) == 0 {
		t.Delimiter = string(cmp.Or(t.options.LikelyDelimiter, ',')) // one column
		return nil
	}
	slices.SortStableFunc(plausible, func(a, b candidate) int { return cmp.Or(b.split-a.split, b.uniform-a.uniform) })
	best := plausible[0]
	for _, c := range plausible[1:] {
		if c.uniform > best.uniform || c.uniform == best.uniform && c.split == best.split {
			a, b := DelimiterName(best.delimiter), DelimiterName(c.delimiter)
			return errorAt(0, "the delimiter is ambiguous: both %q and %q split the rows into columns", a, b).
				withRemedy("--delimiter", a, "to use the first").withRemedy("--delimiter", b, "to use the second")
		}
	}
	t.Delimiter = best.delimiter
	return nil
}

// DelimiterName returns a delimiter as it is written in a flag.
func DelimiterName(delimiter string) string { return strings.ReplaceAll(delimiter, "\t", "tab") }

// detectQuotes decides whether quotes enclose fields. They are ordinary characters if they occur within fields, as in
// 3.5" disk, and no field starts with one.
func (t *Table) detectQuotes() error {
	if t.Quotes != "" {
		return nil
	}
	t.Quotes = "double"
	return t.records(t.Delimiter, "none").each(func(r record) bool {
		for _, c := range r.cells {
			if strings.HasPrefix(c, `"`) {
				t.Quotes = "double"
				return false
			}
			if strings.Contains(c, `"`) {
				t.Quotes = "none"
			}
		}
		return true
	})
}

// detectHeader finds the header, and sets the columns' names and the valid widths of a row.
func (t *Table) detectHeader() error {
	sample, err := t.sample(t.Delimiter)
	if err != nil {
		return err
	}
	if len(sample) == 0 {
		return errorAt(0, "the file has no rows")
	}
	if t.options.SkipLines == nil && !t.options.NoHeader {
		at, err := findHeader(sample, len(t.options.Names) > 0)
		if err != nil {
			return err
		}
		if at > 0 {
			t.Notes = append(t.Notes, fmt.Sprintf("the header is on line %d, and the lines above it are ignored (pass --skip-lines if that is wrong)", sample[at].line))
		}
		sample = sample[at:]
	}
	t.SkipLines = sample[0].line - 1
	first, err := t.records(t.Delimiter, t.Quotes).next() // unlike the sample, it is parsed strictly
	if err != nil {
		return err
	}
	if err := cmp.Or(first.invalid, t.checkDecoded(first)); err != nil {
		return err
	}
	names := make([]string, len(first.cells))
	if !t.options.NoHeader {
		t.header = first.cells
		copy(names, first.cells)
	}
	common, _ := commonWidth(sample)
	t.width, t.maxWidth = len(names), max(len(names), common)
	return t.nameColumns(names)
}

// findHeader returns the index of the header: the first record that fills more than half of the columns. renamed is
// true if the options name the columns.
func findHeader(sample []record, renamed bool) (int, error) {
	common, _ := commonWidth(sample)
	columns := 0
	for _, r := range sample {
		if len(r.cells) <= common {
			columns = max(columns, r.filled())
		}
	}
	at := slices.IndexFunc(sample, func(r record) bool { return 2*r.filled() > columns })
	header, below := sample[at], sample[at+1:]
	ambiguous := func(first, second record) *Error {
		return errorAt(0, "the header is ambiguous: it may be on line %d or line %d", first.line, second.line).
			withRemedy("--skip-lines", strconv.Itoa(first.line-1), "to use the first").withRemedy("--skip-lines", strconv.Itoa(second.line-1), "to use the second")
	}
	// A row of group names, or details of the export, can precede a complete header.
	if i := slices.IndexFunc(below, func(r record) bool { return r.filled() == columns }); header.filled() < columns && i >= 0 && !hasTypedValue(below[i]) {
		return 0, ambiguous(header, below[i])
	}
	if i := slices.IndexFunc(header.cells, isTyped); i >= 0 {
		return 0, errorAt(header.line, "the header looks like data, because it contains %.40q", header.cells[i]).
			withRemedy("--no-header", "", "if the file has no header").
			withRemedy("--skip-lines", strconv.Itoa(header.line-1), "if this line is the header, or a higher number if the header is below it")
	}
	if at == 0 {
		return 0, nil
	}
	// Without evidence of a title, the records above may be the start of a table with fewer columns, or a header
	// with blank names. The latter is a common reason to rename the columns, which would also hide a wrong choice.
	above := sample[at-1]
	isTitle := !renamed && (header.line > above.line+1 || slices.ContainsFunc(below, hasTypedValue))
	if !isTitle || 2*countSplit(below) <= len(below) || slices.ContainsFunc(sample[:at], func(r record) bool { return isTyped(r.cells[0]) }) {
		return 0, ambiguous(sample[0], header)
	}
	return at, nil
}

func hasTypedValue(r record) bool { return slices.ContainsFunc(r.cells, isTyped) }

// nameColumns creates the columns. It generates a name for a column that has none, and numbers repeated names.
func (t *Table) nameColumns(names []string) error {
	if len(names) > maxColumns {
		return errorAt(t.SkipLines+1, "the row has %d columns, more than the fixed limit of %d", len(names), maxColumns)
	}
	if t.minWidth = len(names); !t.options.NoHeader {
		for t.minWidth > 0 && names[t.minWidth-1] == "" {
			t.minWidth--
		}
	}
	if given := t.options.Names; len(given) > len(names) {
		return errorAt(0, "--names lists %d names, but the file has %d columns", len(given), len(names))
	}
	copy(names, t.options.Names)
	uses := map[string]int{}
	for i := range names {
		names[i] = strings.Join(strings.Fields(names[i]), " ")
		uses[names[i]]++
	}
	suffix := map[string]int{} // the last number that was appended to each name
	for i, name := range names {
		c := Column{Name: name, index: i, unnamed: name == ""}
		if c.unnamed {
			c.Name = "column_" + strconv.Itoa(i+1)
		}
		base := c.Name
		if suffix[base] == 0 && (!c.unnamed || uses[base] == 0) {
			suffix[base], c.repeated = 1, uses[base] > 1
		} else {
			for suffix[base] = max(suffix[base], 1); c.Name == base || uses[c.Name] > 0; {
				suffix[base]++
				c.Name = base + "_" + strconv.Itoa(suffix[base])
			}
			t.Notes = append(t.Notes, fmt.Sprintf("column %d repeats the name %.40q and is imported as %.40q (pass --names to rename it)", i+1, base, c.Name))
		}
		uses[c.Name] = max(uses[c.Name], 1)
		t.Columns = append(t.Columns, c)
	}
	return nil
}
