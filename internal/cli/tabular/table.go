// Package tabular reads CSV and TSV files as spreadsheets save them, and converts their rows to JSON objects.
//
// Open infers the encoding, the delimiter, the header and the column types, and Options overrides each of them. Types
// are inferred from every row rather than from a sample, so a late value cannot contradict them. Input with two
// plausible readings is an Error that lists the flags of gesta import that select one. The input is read several times,
// and memory use does not depend on the number of rows.
package tabular

import (
	"fmt"
	"io"
	"strings"

	"golang.org/x/text/encoding"
)

// Type is the type of a column's values.
type Type string

// The column types. SerialDate is never inferred.
const (
	Text       Type = "text"
	Number     Type = "number"
	Boolean    Type = "boolean"
	Date       Type = "date"        // with an optional time; converted to ISO 8601
	SerialDate Type = "serial-date" // days since 1899-12-30, as spreadsheets store dates; converted to ISO 8601
)

// Options overrides inferences. The zero value infers everything.
type Options struct {
	Encoding        string          // a WHATWG label, such as windows-1250
	Delimiter       rune            // separates the fields
	LikelyDelimiter rune            // preferred if it is plausible, for example because of the file's name
	Quotes          string          // "double" for RFC 4180 quoting, or "none" if quotes are ordinary characters
	SkipLines       *int            // number of lines above the header
	SkipFooter      *int            // number of non-blank rows to ignore at the end
	NoHeader        bool            // the first row is data
	Names           []string        // replaces the column names
	Types           map[string]Type // by column name
	Decimal         string          // "." or ","
	DateOrder       string          // "dmy", "mdy" or "ymd"
	Nulls           []string        // values that are treated as empty
	KeepSpaces      bool            // do not trim values
	PadRows         bool            // treat missing fields at the end of a row as empty
}

// Table describes how an input is read.
type Table struct {
	Encoding  string   `json:"encoding"`
	Delimiter string   `json:"delimiter"`
	Quotes    string   `json:"quotes"`
	SkipLines int      `json:"skip_lines"`
	RowCount  int      `json:"rows"`
	Columns   []Column `json:"columns"`
	// Notes describes inferences that the other fields do not show.
	Notes []string `json:"notes,omitempty"`
	// Ambiguities lists what the options must resolve before the rows can be trusted.
	Ambiguities []*Error `json:"-"`

	options  Options
	input    *io.SectionReader // without the byte order mark
	encoding encoding.Encoding // nil for valid UTF-8
	header   []string          // nil with NoHeader
	width    int               // number of fields in the first row
	minWidth int               // range of the number of fields in a valid row
	maxWidth int
}

// Column describes a column of a table.
type Column struct {
	Name    string `json:"name"`
	Type    Type   `json:"type"`
	Format  string `json:"format,omitempty"`  // the decimal separator or date order, if it affects a value
	Reason  string `json:"reason,omitempty"`  // why values that look like numbers are text
	Example string `json:"example,omitempty"` // the first value, as written

	index          int  // position in a record
	unnamed        bool // the header has no name for the column
	repeated       bool // another column has the same name in the header
	interpretation interpretation
}

// Error describes invalid or ambiguous input.
type Error struct {
	Line     int // 0 if the error does not concern one line
	Reason   string
	Remedies []Remedy
	// Skippable is true if the error affects one row, and reading can continue after it.
	Skippable bool
}

// Remedy is a flag that resolves an Error.
type Remedy struct {
	Flag, Value string
	Effect      string // completes the sentence "pass the flag ..."
}

func (e *Error) Error() string { return e.Reason }

// errorAt returns an Error for a line.
func errorAt(line int, format string, values ...any) *Error {
	return &Error{Line: line, Reason: fmt.Sprintf(format, values...)}
}

// withRemedy adds a remedy.
func (e *Error) withRemedy(flag, value, effect string) *Error {
	e.Remedies = append(e.Remedies, Remedy{flag, value, effect})
	return e
}

// skippable marks the error as affecting one row.
func (e *Error) skippable() *Error {
	e.Skippable = true
	return e
}

// Open reads the whole input and infers what the options do not specify. The caller must check Table.Ambiguities before
// it uses the rows.
func Open(input io.ReaderAt, size int64, options Options) (*Table, error) {
	t := &Table{options: options, input: io.NewSectionReader(input, 0, size)}
	for _, step := range []func() error{t.detectEncoding, t.detectDelimiter, t.detectQuotes, t.detectHeader, t.inferTypes} {
		if err := step(); err != nil {
			return nil, err
		}
	}
	return t, nil
}

// Find returns the index of a column in Columns. It ignores letter case unless a name matches exactly.
func (t *Table) Find(name string) (int, error) {
	found, matches := 0, 0
	names := make([]string, len(t.Columns))
	for i, c := range t.Columns {
		names[i] = c.Name
		if c.Name == name {
			found, matches = i, 1
			break
		}
		if strings.EqualFold(c.Name, name) {
			found, matches = i, matches+1
		}
	}
	switch {
	case matches == 0:
		return 0, errorAt(0, "there is no column %q; the columns are %.60q", name, names[:min(len(names), 50)])
	case matches > 1 || t.Columns[found].repeated:
		return 0, errorAt(0, "more than one column is named %q", name).withRemedy("--names", "NAME,...", "to give the columns distinct names")
	}
	return found, nil
}
