package sqlcmd

import (
	"encoding/base64"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/gesta-db/gesta/api/jsonquote"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
)

// printer prints one result, batch by batch.
type printer struct {
	app      *command.App
	format   string
	row      func([]any) error // nil before the first batch
	flush    func() error
	rows     int
	warnings []string
}

func newPrinter(a *command.App, format string) *printer {
	return &printer{app: a, format: format, flush: func() error { return nil }}
}

// print prints a whole result.
func (p *printer) print(result *client.QueryResult) error {
	if err := p.add(result); err != nil {
		return err
	}
	return p.end()
}

func (p *printer) add(batch *client.QueryResult) error {
	if p.row == nil {
		switch p.format {
		case "json":
			p.beginJSON(batch)
		case "csv":
			p.beginCSV(batch)
		default:
			p.beginTable(batch)
		}
	}
	p.rows, p.warnings = p.rows+len(batch.Rows), batch.Warnings
	for _, row := range batch.Rows {
		if err := p.row(row); err != nil {
			return err
		}
	}
	return nil
}

func (p *printer) end() error {
	err := p.flush()
	if p.rows == 0 && p.format == "table" {
		p.app.Note("no rows")
	}
	for _, w := range p.warnings {
		p.app.Note("warning: %s", w)
	}
	return err
}

func (p *printer) beginTable(first *client.QueryResult) {
	columns := make([]display.Column, len(first.Columns))
	for i, c := range first.Columns {
		columns[i] = display.Column{Title: display.EscapeForTerminal(c.Name), Min: 12}
		if slices.ContainsFunc(first.Rows, func(row []any) bool { return isNumber(row[i]) }) {
			columns[i].Right, columns[i].Min = true, 0 // a truncated number would be misread
		}
	}
	width := 0
	if p.app.OutTerminal {
		width = p.app.Width
	}
	table := display.NewTable(p.app.Out, width, columns...)
	p.flush = table.Flush
	p.row = func(row []any) error {
		cells := make([]string, len(row))
		for i, v := range row {
			cells[i] = cellText(v, "NULL")
		}
		return table.Row(cells...)
	}
}

func (p *printer) beginCSV(first *client.QueryResult) {
	w := csv.NewWriter(p.app.Out)
	p.flush = func() error { w.Flush(); return w.Error() }
	p.row = func(row []any) error {
		cells := make([]string, len(row))
		for i, v := range row {
			if cells[i] = cellText(v, ""); !isNumber(v) && isFormula(cells[i]) {
				cells[i] = "'" + cells[i]
			}
			if p.app.OutTerminal {
				cells[i] = display.EscapeForTerminal(cells[i])
			}
		}
		if len(cells) == 1 && cells[0] == "" { // CSV readers skip an empty line
			w.Flush()
			_, err := fmt.Fprintln(p.app.Out, `""`)
			return err
		}
		return w.Write(cells)
	}
	header := make([]any, len(first.Columns))
	for i, c := range first.Columns {
		header[i] = c.Name
	}
	_ = p.row(header) // flush reports a write error
}

// isFormula reports whether a spreadsheet may evaluate a cell. Some ignore leading spaces and accept full-width signs.
func isFormula(cell string) bool {
	trimmed := strings.TrimLeftFunc(cell, func(r rune) bool { return unicode.IsSpace(r) || !unicode.IsGraphic(r) })
	return strings.IndexAny(trimmed, "=+-@＝＋－＠") == 0 || strings.IndexAny(cell, "\t\r") == 0
}

func (p *printer) beginJSON(first *client.QueryResult) {
	lines, names := command.NewJSONLines(p.app.Env), memberNames(first.Columns)
	var line []byte
	p.flush = lines.Flush
	p.row = func(row []any) error {
		line = appendObject(line[:0], names, row)
		return lines.Write(line)
	}
}

// printLive prints one result of a live query: as one line of JSON, or else after an empty line.
func printLive(a *command.App, format string, result *client.QueryResult, first bool) error {
	if format != "json" {
		if !first {
			fmt.Fprintln(a.Out)
		}
		return newPrinter(a, format).print(result)
	}
	rows, names := make([]json.RawMessage, len(result.Rows)), memberNames(result.Columns)
	for i, row := range result.Rows {
		rows[i] = appendObject(nil, names, row)
	}
	return a.PrintJSON(map[string]any{
		"position":      result.Position,
		"rows":          rows,
		"warnings":      append([]string{}, result.Warnings...),
		"warning_codes": append([]string{}, result.WarningCodes...),
	})
}

// memberNames returns the names of the columns. A repeated name gets a suffix, as in key:1.
func memberNames(columns []client.Column) []string {
	names, taken := make([]string, len(columns)), map[string]bool{}
	for i, c := range columns {
		names[i] = c.Name
		for n := 1; taken[names[i]]; n++ {
			names[i] = c.Name + ":" + strconv.Itoa(n)
		}
		taken[names[i]] = true
	}
	return names
}

// appendObject appends a row as a JSON object. Its values have the same form as in the HTTP API.
func appendObject(out []byte, names []string, row []any) []byte {
	out = append(out, '{')
	for i, value := range row {
		if i > 0 {
			out = append(out, ',')
		}
		out = append(jsonquote.Append(out, names[i]), ':')
		switch v := value.(type) {
		case []byte:
			out = fmt.Appendf(out, `{"base64":"%s"}`, base64.StdEncoding.EncodeToString(v))
		case string, time.Time, client.Decimal:
			out = jsonquote.Append(out, cellText(v, ""))
		default:
			if f, ok := v.(float64); ok && math.IsInf(f, 0) {
				out = jsonquote.Append(out, cellText(v, ""))
			} else {
				out = append(out, cellText(v, "null")...)
			}
		}
	}
	return append(out, '}')
}

func isNumber(value any) bool {
	switch value.(type) {
	case int64, float64, client.Decimal:
		return true
	}
	return false
}

// cellText formats a value, using null for NULL.
func cellText(value any, null string) string {
	switch v := value.(type) {
	case nil:
		return null
	case time.Time:
		return v.Format(time.RFC3339Nano)
	case json.RawMessage:
		return display.DataText(&client.Event{ContentType: "application/json", Data: v})
	case []byte:
		return fmt.Sprintf("x'%x'", v)
	case float64:
		if math.IsInf(v, 0) {
			return strings.TrimPrefix(fmt.Sprint(v), "+") + "inity"
		}
		text, _ := json.Marshal(v) // fails only for NaN, which SQLite does not have
		return string(text)
	}
	return fmt.Sprint(value)
}
