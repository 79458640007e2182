package command

import (
	"encoding/json"

	"github.com/gesta-db/gesta/internal/base/text/usertext"
	"github.com/gesta-db/gesta/internal/cli/display"
)

// Listing prints objects as table rows or JSON lines. It stops at a limit or, in a terminal, after one page.
type Listing struct {
	app   *App
	lines *JSONLines
	table *display.Table
	noun  string
	limit uint64 // 0 means no limit
	paged bool   // limit is the page size, not a user-supplied limit
	n     uint64
}

// NewListing returns a listing of at most limit objects, or of all if limit is 0. noun names the objects in notes.
func NewListing(a *App, o OutputFlag, limit uint64, noun string, columns ...display.Column) *Listing {
	l := &Listing{app: a, noun: noun, limit: limit}
	if o.JSON() {
		l.lines = NewJSONLines(a.Env)
		return l
	}
	l.table = display.NewTable(a.Out, o.Width(a.Env), columns...)
	if l.limit == 0 && o.Truncates(a.Env) {
		l.limit, l.paged = display.PageRows, true
	}
	return l
}

// Add prints one object. It returns false, after flushing the output, if the limit has already been reached.
func (l *Listing) Add(object any, row ...string) (bool, error) {
	if l.limit > 0 && l.n == l.limit {
		err := l.flush()
		if l.paged {
			l.app.Note("… more %s not shown; use --limit N, --prefix PREFIX, or -o json to list all", l.noun)
		}
		return false, err
	}
	l.n++
	if l.lines == nil {
		return true, l.table.Row(row...)
	}
	encoded, err := json.Marshal(object)
	if err != nil {
		return false, err
	}
	return true, l.lines.Write(encoded)
}

// End flushes the output. If the listing is empty, it prints emptyMessage or, if a prefix was given, a message that no
// names match the prefix.
func (l *Listing) End(prefix, emptyMessage string) error {
	switch {
	case l.n == 0 && prefix != "":
		l.app.Note("no %s found with prefix %s", l.noun, usertext.ShellWord(prefix))
	case l.n == 0:
		l.app.Note("%s", emptyMessage)
	}
	return l.flush()
}

func (l *Listing) flush() error {
	if l.lines != nil {
		return l.lines.Flush()
	}
	return l.table.Flush()
}

// PrintDetails prints alternating names and values as a two-column table.
func (a *App) PrintDetails(o OutputFlag, pairs ...string) error {
	t := display.NewTable(a.Out, o.Width(a.Env), display.Column{}, display.Column{Min: 10})
	t.Bare = true
	for i := 0; i+1 < len(pairs); i += 2 {
		if err := t.Row(pairs[i], pairs[i+1]); err != nil {
			return err
		}
	}
	return t.Flush()
}
