package mysql

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// effects holds the result of mapping a batch of events: changes to the target table, or calls of custom statements.
type effects struct {
	*TxSink
	events int
	batch  *sqlsink.Batch
	keys   [][]string
	table  *table
	calls  []sqlsink.Call
	parsed []call
}

func (l *TxSink) effects(lane subscription.Lane, events []subscription.Event) (e *effects, err error) {
	e = &effects{TxSink: l, events: len(events)}
	switch {
	case len(events) == 0:
	case l.plan.Custom():
		e.calls, err = l.plan.Calls(events)
	default:
		if e.batch, err = l.plan.Touches(lane, events); err == nil {
			err = checkFieldNames(e.batch.Columns)
		}
		if e.batch != nil && e.batch.Empty() {
			e.batch = nil // no event affects a row
		}
	}
	return e, err
}

// checkFieldNames rejects event fields whose names are not valid column names.
func checkFieldNames(names []string) error {
	seen := make(map[string]bool, len(names))
	for _, name := range names {
		folded := strings.ToLower(name)
		if !isName(name) || seen[folded] {
			return sqlsink.Refuse(name, fmt.Errorf("field %.80q cannot be used as a column: "+
				"MySQL column names have 1 to %d characters and are case-insensitive", name, maxNameLength))
		}
		seen[folded] = true
	}
	return nil
}

func isName(s string) bool {
	return s != "" && len([]rune(s)) <= maxNameLength && !strings.Contains(s, "\x00") && !strings.HasSuffix(s, " ")
}

// useCachedSchema loads the cached catalog data. It reports whether that is sufficient for the batch and no DDL is
// needed.
func (e *effects) useCachedSchema(s session) bool {
	if e.batch == nil {
		own := e.TxSink.calls.Load()
		if own != nil {
			e.parsed = *own
		}
		return len(e.calls) == 0 || own != nil
	}
	e.table = e.known.Load()
	return e.table != nil && e.table.exists && len(e.neededDDL(e.table, e.batch, s.info.maria)) == 0
}

// loadSchema reads the catalog and creates any missing table or columns.
func (e *effects) loadSchema(ctx context.Context, s session) (err error) {
	if e.batch == nil {
		e.parsed, err = e.prepareCalls(ctx, s)
	} else {
		e.table, err = e.prepare(ctx, s, e.batch)
	}
	return err
}

func (e *effects) keyColumns() []*column {
	names := make([]string, len(e.plan.Keys))
	for i, k := range e.plan.Keys {
		names[i] = k.Name
	}
	return e.columns(names)
}

func (e *effects) columns(names []string) []*column {
	columns := make([]*column, len(names))
	for i, name := range names {
		if columns[i] = e.table.find(name); columns[i] == nil {
			columns[i] = &column{name: name, scale: -1} // let the server report the missing column
		}
	}
	return columns
}

// clear deletes all rows that belong to deleted streams.
func (e *effects) clear(to *script) {
	w := &writer{target: e.target(), keys: e.columns(e.batch.OfStream), script: to}
	keys := e.batch.GoneKeys(func(i int, value filter.Result) (string, error) { return w.keys[i].key(value) })
	if e.table.exists {
		w.delete(keys)
	}
}

// write adds the batch's statements to the script. The transaction must have begun.
func (e *effects) write(ctx context.Context, s session, to *script) (err error) {
	w := &writer{session: s, ctx: ctx, target: e.target(), table: e.table, keys: e.keyColumns(), batch: e.batch,
		open: e.plan.Open, script: to}
	key := func(i int, value filter.Result) (string, error) { return w.keys[i].key(value) }
	if e.keys, err = e.batch.Key(key); err != nil {
		return err
	}
	var known map[string]*sqlsink.Version
	if e.plan.Version != "" && len(e.keys) > 0 {
		if known, err = e.versions(ctx, s, w); err != nil {
			return err
		}
	}
	changes, err := e.batch.Changes(e.keys, e.plan.Version, known)
	if err != nil {
		return err
	}
	e.clear(to)
	if err := w.statements(changes); err != nil {
		return err
	}
	e.recordDeletions(changes, to)
	return w.checkCollisions(changes)
}

// mark returns the table's identifier in gesta_deleted.
func (e *effects) mark() string { return markOfRows(e.target(), e.table) }

func markOfRows(target string, t *table) string { return target + " " + t.mark }

// hash returns a key's digest as a literal. Long keys do not fit in an index.
func hash(key string) string {
	sum := sha256.Sum256([]byte(key))
	return string(appendBytes(nil, sum[:]))
}

// versions reads the versions of the existing and deleted rows that the batch touches. It takes a lock that serializes
// workers until the transaction ends.
func (e *effects) versions(ctx context.Context, s session, w *writer) (map[string]*sqlsink.Version, error) {
	seen, hashes := map[string]bool{}, []string(nil)
	var keys [][]string
	for _, key := range e.keys {
		if name := sqlsink.Name(key); !seen[name] {
			seen[name] = true
			keys, hashes = append(keys, key), append(hashes, hash(sqlsink.KeyText(key)))
		}
	}
	guard := e.table.find(e.plan.Version)
	if guard == nil {
		guard = &column{name: e.plan.Version}
	}
	gone, mark := e.qualified(deleted), text(e.mark())
	// locks until the transaction ends
	turn := "insert into %s values (%s, %s, '', '') on duplicate key update version = version"
	results, err := s.query(ctx, strings.Join([]string{
		fmt.Sprintf(turn, gone, mark, hash("")),
		fmt.Sprintf("select %s, %s from %s where %s", joinColumns(w.keys, "?", ", "), quote(guard.name), w.target, w.in(keys)),
		fmt.Sprintf("select `key`, version from %s where mark = %s and hash in (%s)",
			gone, mark, strings.Join(hashes, ", ")),
	}, "; "))
	if err != nil {
		return nil, err
	}
	known := map[string]*sqlsink.Version{}
	for _, row := range results[0] {
		key := w.keyOf(row)
		if v := sqlsink.ReadVersion(versionText(row[len(key)].String)); v != nil {
			known[sqlsink.Name(key)] = v
		}
	}
	for _, row := range results[1] {
		if v := sqlsink.ReadVersion(row[1].String); v != nil {
			known[sqlsink.Name(sqlsink.ReadKey(row[0].String))] = v
		}
	}
	return known, nil
}

// versionText converts a DATETIME value to RFC 3339, and returns other values unchanged.
func versionText(s string) string {
	if t, err := time.Parse("2006-01-02 15:04:05", s); err == nil {
		return t.Format(time.RFC3339Nano)
	}
	return s
}

// recordDeletions stores the versions of deleted rows, and removes the entries of rows that exist again.
func (e *effects) recordDeletions(changes []*sqlsink.Change, to *script) {
	if e.plan.Version == "" {
		return
	}
	gone, mark := e.qualified(deleted), text(e.mark())
	for _, c := range changes {
		key := sqlsink.KeyText(c.Key)
		if c.Write {
			to.add(fmt.Sprintf("delete from %s where mark = %s and hash = %s", gone, mark, hash(key)))
		} else {
			to.add(fmt.Sprintf("insert into %s values (%s, %s, %s, %s) on duplicate key update version = values(version)",
				gone, mark, hash(key), text(key), text(c.Version.String())))
		}
	}
}
