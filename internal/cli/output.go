package cli

import (
	"bufio"
	"encoding/json"
)

// output provides the --output flag, which selects tables or JSON.
type output struct {
	Output string `name:"output" short:"o" enum:"auto,table,json" default:"auto" placeholder:"table|json" help:"Output format: table, or json for one object per line. The default is a table, which in a terminal is truncated to the window width and 100 rows."`
}

func (o output) json() bool { return o.Output == "json" }

// truncates reports whether tables are limited to the terminal's width and to one page.
func (o output) truncates(env Env) bool {
	return o.Output == "table" || o.Output == "auto" && env.OutTerminal
}

// width returns the maximum table width, or 0 for no limit.
func (o output) width(env Env) int {
	if o.truncates(env) {
		return env.Width
	}
	return 0
}

// jsonLines writes one JSON object per line.
type jsonLines struct {
	out      *bufio.Writer
	terminal bool
}

func newJSONLines(env Env) *jsonLines {
	return &jsonLines{out: bufio.NewWriterSize(env.Out, 64<<10), terminal: env.OutTerminal}
}

// write writes one encoded object.
func (l *jsonLines) write(object []byte) error {
	if l.terminal {
		object = visibleJSON(object)
	}
	if _, err := l.out.Write(object); err != nil {
		return err
	}
	return l.out.WriteByte('\n')
}

func (l *jsonLines) flush() error { return l.out.Flush() }

// printJSON prints v as one line of JSON.
func (a *app) printJSON(v any) error {
	object, err := json.Marshal(v)
	if err != nil {
		return err
	}
	l := newJSONLines(a.Env)
	if err := l.write(object); err != nil {
		return err
	}
	return l.flush()
}
