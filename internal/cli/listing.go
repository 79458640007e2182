package cli

import (
	"encoding/json"

	"github.com/gesta-db/gesta/internal/base/text/usertext"
)

// listing prints objects as table rows or JSON lines. It stops at a limit or, in a terminal, after one page.
type listing struct {
	app   *app
	lines *jsonLines
	table *table
	noun  string
	limit uint64 // 0 means no limit
	paged bool   // limit is the page size, not a user-supplied limit
	n     uint64
}

// newListing returns a listing of at most limit objects, or of all if limit is 0. noun names the objects in notes.
func newListing(a *app, o output, limit uint64, noun string, columns ...column) *listing {
	l := &listing{app: a, noun: noun, limit: limit}
	if o.json() {
		l.lines = newJSONLines(a.Env)
		return l
	}
	l.table = newTable(a.Out, o.width(a.Env), columns...)
	if l.limit == 0 && o.truncates(a.Env) {
		l.limit, l.paged = pageRows, true
	}
	return l
}

// add prints one object. It returns false, after flushing the output, if the limit has already been reached.
func (l *listing) add(object any, row ...string) (bool, error) {
	if l.limit > 0 && l.n == l.limit {
		err := l.flush()
		if l.paged {
			l.app.note("… more %s not shown; use --limit N, --prefix PREFIX, or -o json to list all", l.noun)
		}
		return false, err
	}
	l.n++
	if l.lines == nil {
		return true, l.table.row(row...)
	}
	encoded, err := json.Marshal(object)
	if err != nil {
		return false, err
	}
	return true, l.lines.write(encoded)
}

// end flushes the output. If the listing is empty, it prints emptyMessage or, if a prefix was given, a message that no
// names match the prefix.
func (l *listing) end(prefix, emptyMessage string) error {
	switch {
	case l.n == 0 && prefix != "":
		l.app.note("no %s found with prefix %s", l.noun, usertext.ShellWord(prefix))
	case l.n == 0:
		l.app.note("%s", emptyMessage)
	}
	return l.flush()
}

func (l *listing) flush() error {
	if l.lines != nil {
		return l.lines.flush()
	}
	return l.table.flush()
}

// printDetails prints alternating names and values as a two-column table.
func (a *app) printDetails(o output, pairs ...string) error {
	t := newTable(a.Out, o.width(a.Env), column{}, column{min: 10})
	t.bare = true
	for i := 0; i+1 < len(pairs); i += 2 {
		if err := t.row(pairs[i], pairs[i+1]); err != nil {
			return err
		}
	}
	return t.flush()
}
