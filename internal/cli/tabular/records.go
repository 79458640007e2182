package tabular

import (
	"encoding/csv"
	"errors"
	"io"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

const (
	// maxRecordBytes limits the size of a record, so that an unclosed quote does not load the rest of the input.
	maxRecordBytes = 4 << 20
	// maskedQuote replaces quotes that encoding/csv must not interpret. The byte does not occur in UTF-8.
	maskedQuote = "\xff"
	// padding is removed from both ends of a value. A byte order mark remains where files were concatenated.
	padding = " \t\u00a0" + utf8Mark
)

var errLongRecord = errors.New("record too long")

// textReader prepares decoded text for encoding/csv. It converts CR and CRLF to LF, and drops leading lines.
type textReader struct {
	in         io.Reader
	skipLines  int
	maskQuotes bool
	afterCR    bool
	budget     int // bytes that may still be read for the current record
}

// text returns a reader for the input after skipLines lines, and the undecoded input, which tracks the progress.
func (t *Table) text(skipLines int) (*textReader, *io.SectionReader) {
	raw := io.NewSectionReader(t.input, 0, t.input.Size())
	r := &textReader{in: raw, skipLines: skipLines, budget: maxRecordBytes}
	if t.encoding != nil {
		r.in = t.encoding.NewDecoder().Reader(raw)
	}
	return r, raw
}

func (r *textReader) Read(p []byte) (kept int, err error) {
	if r.budget < 0 {
		return 0, errLongRecord
	}
	for kept == 0 && err == nil && len(p) > 0 {
		var n int
		n, err = r.in.Read(p)
		for _, b := range p[:n] {
			drop := b == '\n' && r.afterCR
			if r.afterCR = b == '\r'; r.afterCR {
				b = '\n'
			} else if b == '"' && r.maskQuotes {
				b = maskedQuote[0]
			}
			switch {
			case drop:
			case r.skipLines == 0:
				p[kept] = b
				kept++
			case b == '\n':
				r.skipLines--
			}
		}
	}
	r.budget -= kept
	return kept, err
}

// record is a non-blank row of fields.
type record struct {
	line    int
	cells   []string
	invalid *Error // the record is malformed, and has no cells
	// mergedLines is the number of lines after the first, if each of the record's lines could be a row on its own.
	mergedLines int
}

// filled returns the number of cells that are not empty.
func (r record) filled() int { return countFilled(r.cells) }

func countFilled(cells []string) (n int) {
	for _, c := range cells {
		if strings.Trim(c, padding) != "" {
			n++
		}
	}
	return n
}

// recordReader splits the input into records.
type recordReader struct {
	table    *Table
	text     *textReader
	raw      *io.SectionReader
	csv      *csv.Reader
	skipped  int // lines before the first that csv reads
	lastLine int
}

// records returns a reader for the records after SkipLines.
func (t *Table) records(delimiter, quotes string) *recordReader {
	r := &recordReader{table: t, skipped: t.SkipLines, lastLine: t.SkipLines}
	r.text, r.raw = t.text(t.SkipLines)
	r.text.maskQuotes = quotes == "none"
	r.csv = csv.NewReader(r.text)
	r.csv.Comma, _ = utf8.DecodeRuneInString(delimiter)
	r.csv.FieldsPerRecord = -1
	r.csv.TrimLeadingSpace = !t.options.KeepSpaces && !unicode.IsSpace(r.csv.Comma) // it would also remove empty fields
	return r
}

// next returns the next record, or io.EOF. Reading cannot continue after an error.
func (r *recordReader) next() (record, error) {
	for {
		r.text.budget = maxRecordBytes
		cells, err := r.csv.Read()
		if err != nil {
			return r.malformed(err)
		}
		line, _ := r.csv.FieldPos(0)
		if r.lastLine = r.skipped + line; countFilled(cells) == 0 {
			continue
		}
		merged := r.table.mergedLines(cells) // before tabs are trimmed
		for i, c := range cells {
			if r.text.maskQuotes {
				c = strings.ReplaceAll(c, maskedQuote, `"`)
			}
			if !r.table.options.KeepSpaces {
				c = strings.Trim(c, padding)
			}
			cells[i] = c
		}
		return record{line: r.lastLine, cells: cells, mergedLines: merged}, nil
	}
}

// mergedLines returns the number of line breaks within a record if each of its non-blank lines has as many fields as a
// row, and 0 otherwise.
func (t *Table) mergedLines(cells []string) int {
	if !slices.ContainsFunc(cells, func(c string) bool { return strings.Contains(c, "\n") }) {
		return 0
	}
	text := strings.Join(cells, t.Delimiter)
	for line := range strings.SplitSeq(text, "\n") {
		if n := strings.Count(line, t.Delimiter) + 1; line != "" && (n < max(2, t.minWidth) || n > t.maxWidth) {
			return 0
		}
	}
	return strings.Count(text, "\n")
}

// malformed converts an error of encoding/csv. A quoting error that spans lines is fatal, because the field may have
// absorbed any number of rows.
func (r *recordReader) malformed(err error) (record, error) {
	const literal = "if the file does not quote its fields"
	var syntax *csv.ParseError
	if r.text.budget < 0 {
		return record{}, errorAt(0, "the row after line %d exceeds the fixed limit of 4 MiB; it may have an unclosed quote", r.lastLine).withRemedy("--quotes", "none", literal)
	}
	if !errors.As(err, &syntax) {
		return record{}, err
	}
	r.lastLine = r.skipped + syntax.StartLine
	if syntax.Line != syntax.StartLine {
		return record{}, errorAt(r.lastLine, "a quoted field is not closed correctly, and extends to line %d", r.skipped+syntax.Line).withRemedy("--quotes", "none", literal)
	}
	invalid := errorAt(r.lastLine, "misplaced quote; enclose the field in quotes and double the quotes within it").withRemedy("--quotes", "none", literal)
	return record{line: r.lastLine, invalid: invalid.skippable()}, nil
}

// each calls visit for the remaining records until it returns false.
func (r *recordReader) each(visit func(record) bool) error {
	for {
		rec, err := r.next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil || !visit(rec) {
			return err
		}
	}
}
