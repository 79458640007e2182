package importcmd

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"path/filepath"
	"reflect"
	"strings"
	"unicode/utf8"

	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/text/stabletext"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
	"github.com/gesta-db/gesta/internal/cli/tabular"
)

// tableFlags overrides what import infers about a CSV or TSV file.
type tableFlags struct {
	Encoding   string   `name:"encoding" placeholder:"NAME" help:"CSV: character encoding, such as utf-8, windows-1250 or shift_jis."`
	Delimiter  string   `name:"delimiter" placeholder:"CHAR" help:"CSV: field delimiter, as one character or the word tab."`
	Quotes     string   `name:"quotes" placeholder:"double|none" help:"CSV: double if fields may be enclosed in double quotes, or none if quotes are ordinary characters."`
	SkipLines  *int     `name:"skip-lines" placeholder:"N" help:"CSV: number of lines above the header."`
	SkipFooter *int     `name:"skip-footer" placeholder:"N" help:"CSV: number of rows to ignore at the end, such as totals."`
	NoHeader   bool     `name:"no-header" help:"CSV: the first row is data. Columns are named column_1, column_2 and so on, unless --names is given."`
	Names      []string `name:"names" placeholder:"NAME" help:"CSV: comma-separated column names, which replace those of the header."`
	Columns    []string `name:"column" sep:"none" placeholder:"NAME=TYPE" help:"CSV: type of a column: text, number, boolean, date or serial-date (a spreadsheet's day number). Can be repeated."`
	Decimal    string   `name:"decimal" placeholder:"CHAR" help:"CSV: decimal separator, a point or a comma."`
	DateOrder  string   `name:"date-order" placeholder:"dmy|mdy|ymd" help:"CSV: order of the day, month and year in dates such as 01/02/2024."`
	Nulls      []string `name:"null" sep:"none" placeholder:"TEXT" help:"CSV: value to import as null, such as n/a. Empty values are always null. Can be repeated."`
	KeepSpaces bool     `name:"keep-spaces" help:"CSV: keep the spaces before and after values."`
	PadRows    bool     `name:"pad-rows" help:"CSV: accept rows with too few fields, and import the missing values as null."`
}

// given reports whether any of the flags is set.
func (f tableFlags) given() bool { return !reflect.ValueOf(f).IsZero() }

// options validates the flags and converts them.
func (f tableFlags) options() (tabular.Options, error) {
	o := tabular.Options{Encoding: f.Encoding, Quotes: f.Quotes, SkipLines: f.SkipLines, SkipFooter: f.SkipFooter, NoHeader: f.NoHeader, Names: f.Names,
		Types: map[string]tabular.Type{}, Decimal: f.Decimal, DateOrder: f.DateOrder, Nulls: f.Nulls, KeepSpaces: f.KeepSpaces, PadRows: f.PadRows}
	invalid := func(flag string, value any, want string) (tabular.Options, error) {
		return o, errs.New(errs.Invalid, "invalid --%s %q: must be %s", flag, fmt.Sprint(value), want).With("field", flag)
	}
	const maxFooter = 1000 // the footer is buffered
	switch {
	case f.Delimiter == "tab" || f.Delimiter == `\t`:
		o.Delimiter = '\t'
	case utf8.RuneCountInString(f.Delimiter) == 1:
		o.Delimiter, _ = utf8.DecodeRuneInString(f.Delimiter)
	case f.Delimiter != "":
		return invalid("delimiter", f.Delimiter, "one character or the word tab")
	}
	switch {
	case f.Quotes != "" && f.Quotes != "double" && f.Quotes != "none":
		return invalid("quotes", f.Quotes, "double or none")
	case f.Decimal != "" && f.Decimal != "." && f.Decimal != ",":
		return invalid("decimal", f.Decimal, `"." or ","`)
	case f.DateOrder != "" && f.DateOrder != "dmy" && f.DateOrder != "mdy" && f.DateOrder != "ymd":
		return invalid("date-order", f.DateOrder, "dmy, mdy or ymd")
	case f.SkipLines != nil && *f.SkipLines < 0:
		return invalid("skip-lines", *f.SkipLines, "0 or more")
	case f.SkipFooter != nil && (*f.SkipFooter < 0 || *f.SkipFooter > maxFooter):
		return invalid("skip-footer", *f.SkipFooter, fmt.Sprint("between 0 and ", maxFooter))
	}
	for _, c := range f.Columns {
		i := strings.LastIndexByte(c, '=')
		if i < 0 || i == len(c)-1 {
			return invalid("column", c, "NAME=TYPE")
		}
		o.Types[c[:i]] = tabular.Type(c[i+1:])
	}
	return o, nil
}

// extension returns the extension of the input's name in lower case, ignoring .gz.
func (s *lineSource) extension() string {
	return filepath.Ext(strings.TrimSuffix(strings.ToLower(s.name), ".gz"))
}

// looksLikeTable reports whether the undecoded input is CSV or TSV rather than JSON. It does not wait for more input
// once it has seen the start of a JSON object.
func (s *lineSource) looksLikeTable() bool {
	named := false
	switch s.extension() {
	case ".json", ".ndjson", ".jsonl":
		return false
	case ".csv", ".tsv", ".tab":
		named = true
	}
	for n := 1; ; n = s.lines.Buffered() + 1 {
		_, err := s.lines.Peek(n)
		head, _ := s.lines.Peek(s.lines.Buffered())
		head = bytes.ReplaceAll(head, []byte{0}, nil) // reduces ASCII in UTF-16 to one byte
		delimited := false
		for line := range bytes.Lines(head) {
			line = bytes.TrimLeftFunc(line, func(r rune) bool { return r <= ' ' || r == '\ufeff' || r == utf8.RuneError })
			switch {
			case len(line) == 0:
			case line[0] == '{', line[0] == '[' && (!named || startsArray(bytes.TrimSpace(line))):
				return false
			case named:
				return true
			case bytes.ContainsAny(line, tabular.Delimiters) && !json.Valid(line):
				delimited = true
			}
		}
		if err != nil {
			return named || delimited
		}
	}
}

// rowSource reads the rows of a CSV or TSV file as events.
type rowSource struct {
	table   *tabular.Table
	rows    *tabular.Reader
	key, id int       // index of the column, or -1
	count   int       // rows read
	prefix  hash.Hash // hash of the valid rows read
}

// openTable infers how to read the input as a table. That takes several passes, so input that is not a plain file is
// first copied to spool.
func (s *lineSource) openTable(options tabular.Options, spool *scratchFile) (*tabular.Table, error) {
	input, size := s.file, s.size
	if size == 0 || s.zipped {
		var err error
		if size, err = io.Copy(io.NewOffsetWriter(spool, 0), s.lines); err != nil {
			return nil, orInvalid(fmt.Errorf("%s: %w", s.name, err))
		}
		input = spool
	}
	if e := s.extension(); e == ".tsv" || e == ".tab" {
		options.LikelyDelimiter = '\t'
	}
	table, err := tabular.Open(input, size, options)
	return table, s.tableError(err)
}

// tableError converts an error of package tabular, and adds its location.
func (s *lineSource) tableError(err error) error {
	var e *tabular.Error
	switch {
	case err == nil:
		return nil
	case errors.As(err, &e) && e.Line > 0:
		return fmt.Errorf("line %d of %s: %w", e.Line, s.name, withRemedies(e))
	case e != nil:
		err = withRemedies(e)
	}
	return fmt.Errorf("%s: %w", s.name, err)
}

// withRemedies converts an error of package tabular to one with a code and hints.
func withRemedies(e *tabular.Error, more ...string) error {
	var hints []string
	for _, r := range e.Remedies {
		flag := r.Flag
		if r.Value != "" {
			flag = display.FlagWord(r.Flag, r.Value)
		}
		hints = append(hints, "pass "+flag+" "+r.Effect)
	}
	return command.WithHint(errs.New(errs.Invalid, "%s", e.Reason), append(hints, more...)...)
}

// newRowSource returns a source whose keys and IDs come from the named columns. A name may be empty.
func newRowSource(table *tabular.Table, keyColumn, idColumn string) (*rowSource, error) {
	r := &rowSource{table: table, prefix: sha256.New()}
	find := func(name string) (int, error) {
		if name == "" {
			return -1, nil
		}
		return table.Find(strings.TrimPrefix(name, "data."))
	}
	var keyErr, idErr error
	r.key, keyErr = find(keyColumn)
	r.id, idErr = find(idColumn)
	r.rewind()
	return r, cmp.Or(keyErr, idErr)
}

// rewind returns to the first row.
func (r *rowSource) rewind() {
	r.rows, r.count = r.table.Rows(), 0
	r.prefix.Reset()
}

// nextRow reads a row. Its key is the text of its cell, and its generated ID is derived from the text of all rows up to
// it, so neither depends on the encoding, the delimiter or the inferred types. That ID is costly, and therefore optional.
func (im *importer) nextRow(generatesID bool) (l parsedLine, more bool) {
	r := im.rows
	row, err := r.rows.Next()
	r.count++
	l = parsedLine{number: row.Line, fraction: r.rows.Fraction(), hadNoID: true}
	var invalid *tabular.Error
	switch {
	case errors.Is(err, io.EOF):
		return l, false
	case errors.As(err, &invalid) && invalid.Skippable:
		l.parseErr = withRemedies(invalid, "otherwise, fix the row or pass --on-error skip")
		return l, true
	case err != nil:
		l.readErr = im.source.tableError(err)
		return l, true
	}
	l.event = client.Event{Type: im.typ, ContentType: jsondata.TypeJSON, Data: row.JSON}
	if generatesID {
		fmt.Fprintln(r.prefix, stabletext.Quote(row.Cells))
		l.event.ID = fmt.Sprintf("row-%d-%x", r.count, r.prefix.Sum(nil)[:16])
	}
	if r.id >= 0 {
		l.event.ID, l.parseErr = nonEmpty(row.Cells[r.id], "ID", "column "+r.table.Columns[r.id].Name)
	}
	if r.key >= 0 && l.parseErr == nil {
		l.key, l.parseErr = nonEmpty(row.Cells[r.key], "key", "column "+r.table.Columns[r.key].Name)
	}
	return l, true
}

// checkRows returns the error for the first invalid row, so that it is found before anything is written.
func (im *importer) checkRows() error {
	defer im.rows.rewind()
	for im.app.Ctx.Err() == nil {
		switch l, more := im.nextRow(false); {
		case !more || l.readErr != nil:
			return l.readErr
		case l.parseErr != nil:
			return im.handleBadLine(l.number, l.parseErr)
		}
	}
	return im.app.Ctx.Err()
}

// ambiguityError returns an error that reports all ambiguities of a table, or nil.
func (s *lineSource) ambiguityError(table *tabular.Table) error {
	const maxShown = 10
	if len(table.Ambiguities) == 0 {
		return nil
	}
	var first error
	var lines []string
	for i, e := range table.Ambiguities[:min(len(table.Ambiguities), maxShown)] {
		var h command.HintedError
		if err := s.tableError(e); errors.As(err, &h) && i == 0 {
			first = err
		} else {
			lines = append(lines, fmt.Sprintf("also, line %d: %s", e.Line, e.Reason))
		}
		lines = append(lines, h.Lines...)
	}
	return command.WithHint(first, lines...)
}

// noteTable prints what was inferred about a table. The preview shows the columns in more detail.
func noteTable(a *command.App, name string, t *tabular.Table, withColumns bool) {
	a.Note("%s: %s, encoding %s, delimiter %q, quotes %s", name, display.Count(uint64(t.RowCount), "row"), t.Encoding, tabular.DelimiterName(t.Delimiter), t.Quotes)
	for _, note := range t.Notes {
		a.Note("note: %s", note)
	}
	if withColumns {
		columns := make([]string, len(t.Columns))
		for i, c := range t.Columns {
			columns[i] = c.Name + " (" + columnType(c) + ")"
		}
		a.Note("columns: %s", strings.Join(columns, ", "))
	}
}

// columnType describes a column's type and format.
func columnType(c tabular.Column) string {
	formats := map[string]string{".": ", decimal point", ",": ", decimal comma", "dmy": ", day first", "mdy": ", month first", "ymd": ", year first"}
	return string(c.Type) + formats[c.Format]
}
