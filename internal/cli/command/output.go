package command

import (
	"bufio"
	"encoding/json"

	"github.com/gesta-db/gesta/internal/cli/display"
)

// OutputFlag provides the --output flag, which selects tables or JSON.
type OutputFlag struct {
	Output string `name:"output" short:"o" enum:"auto,table,json" default:"auto" placeholder:"table|json" help:"Output format: table, or json for one object per line. The default is a table, which in a terminal is truncated to the window width and 100 rows."`
}

// JSON reports whether the output format is JSON.
func (o OutputFlag) JSON() bool { return o.Output == "json" }

// Truncates reports whether tables are limited to the terminal's width and to one page.
func (o OutputFlag) Truncates(env Env) bool {
	return o.Output == "table" || o.Output == "auto" && env.OutTerminal
}

// Width returns the maximum table width, or 0 for no limit.
func (o OutputFlag) Width(env Env) int {
	if o.Truncates(env) {
		return env.Width
	}
	return 0
}

// JSONLines writes one JSON object per line.
type JSONLines struct {
	out      *bufio.Writer
	terminal bool
}

// NewJSONLines returns a writer to standard output.
func NewJSONLines(env Env) *JSONLines {
	return &JSONLines{out: bufio.NewWriterSize(env.Out, 64<<10), terminal: env.OutTerminal}
}

// Write writes one encoded object.
func (l *JSONLines) Write(object []byte) error {
	if l.terminal {
		object = display.EscapeJSONForTerminal(object)
	}
	if _, err := l.out.Write(object); err != nil {
		return err
	}
	return l.out.WriteByte('\n')
}

// Flush writes the buffered objects.
func (l *JSONLines) Flush() error { return l.out.Flush() }

// PrintJSON prints v as one line of JSON.
func (a *App) PrintJSON(v any) error {
	object, err := json.Marshal(v)
	if err != nil {
		return err
	}
	l := NewJSONLines(a.Env)
	if err := l.Write(object); err != nil {
		return err
	}
	return l.Flush()
}
