package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// effects holds the result of mapping a batch of events: changes to the target table, or calls of custom statements.
type effects struct {
	*TxSink
	events     int
	batch      *sqlsink.Batch
	keys       [][]string
	table      *table
	calls      []sqlsink.Call
	paramTypes *[][]column
}

func (l *TxSink) effects(lane subscription.Lane, events []subscription.Event) (e *effects, err error) {
	e = &effects{TxSink: l, events: len(events)}
	switch {
	case len(events) == 0:
	case l.plan.Custom():
		e.calls, err = l.plan.Calls(events)
	default:
		if e.batch, err = l.plan.Touches(lane, events); err == nil {
			err = checkFieldNames(e.batch.Columns[len(l.plan.Columns):])
		}
		if e.batch != nil && e.batch.Empty() {
			e.batch = nil // no event affects a row
		}
	}
	return e, err
}

// checkFieldNames rejects event fields whose names are not valid column names.
func checkFieldNames(names []string) error {
	for _, name := range names {
		if name == "" || len(name) > maxNameLength || strings.Contains(name, "\x00") || slices.Contains(systemColumns, name) {
			return sqlsink.Refuse(name, fmt.Errorf("field %.80q cannot be used as a column: PostgreSQL column names have 1 to %d bytes and must not be system column names", name, maxNameLength))
		}
	}
	return nil
}

// systemColumns lists the hidden columns that every table has.
var systemColumns = []string{"tableoid", "xmin", "cmin", "xmax", "cmax", "ctid"}

// useCachedSchema loads the cached catalog data. It reports whether that is sufficient for the batch and no DDL is
// needed.
func (e *effects) useCachedSchema() bool {
	e.table, e.paramTypes = e.known.Load(), e.TxSink.paramTypes.Load()
	if e.batch == nil {
		return len(e.calls) == 0 || e.paramTypes != nil
	}
	return e.table != nil && e.table.oid != "" && len(e.neededDDL(e.table, e.batch)) == 0
}

// loadSchema reads the catalog and creates any missing table or columns.
func (e *effects) loadSchema(ctx context.Context, s session) (err error) {
	if e.batch == nil {
		e.paramTypes, err = e.parameters(ctx, s)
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
			columns[i] = &column{name: name, cast: "text"} // let the server report the missing column
		}
	}
	return columns
}

// versioned reports whether row versions must be read before the batch's changes can be computed.
func (e *effects) versioned() bool { return e.plan.Version != "" && e.table.oid != "" }

// versionQueries returns the queries for the versions of the existing and deleted rows that the batch touches. They
// take a lock that serializes workers until the transaction ends.
func (e *effects) versionQueries() []query {
	w := writer{target: e.target(), table: e.table, keys: e.keyColumns()}
	shape, names := w.shape(nil), textArray{}
	seen := map[string]bool{}
	for _, key := range e.keys {
		if name := sqlsink.Name(key); !seen[name] {
			seen[name] = true
			shape.addKey(&sqlsink.Change{Key: key})
			names.add(sqlsink.KeyText(key))
		}
	}
	version := "t." + quote(e.plan.Version) + "::text"
	if c := e.table.find(e.plan.Version); c != nil && c.class == instant {
		version = "(extract(epoch from t." + quote(e.plan.Version) + ") * 1000000)::text"
	}
	from, params := shape.fromClause()
	var key []string
	for i := range w.keys {
		key = append(key, "n."+rawColumn(i))
	}
	return []query{
		e.tableLock(),
		{sql: fmt.Sprintf("select %s, %s from %s as t join %s on %s", strings.Join(key, ", "), version, w.target, from, joinColumns(w.keys, "t.? = n.?", " and ")), params: params},
		{sql: "select key, version::text from " + e.qualified(internalTables[1].name) + " where table_oid = $1::oid and key = any($2)", params: []param{text(e.table.oid), names.param()}},
	}
}

// versions parses the results of versionQueries.
func (e *effects) versions(results []*pgconn.Result) map[string]*sqlsink.Version {
	known := map[string]*sqlsink.Version{}
	for _, row := range results[1].Rows {
		key := make([]string, len(row)-1)
		for i := range key {
			key[i] = string(row[i])
		}
		if v, ok := sqlsink.NumberVersion(string(row[len(key)])); ok {
			known[sqlsink.Name(key)] = v
		}
	}
	for _, row := range results[2].Rows {
		if v, ok := sqlsink.NumberVersion(string(row[1])); ok {
			known[sqlsink.Name(sqlsink.ReadKey(string(row[0])))] = v
		}
	}
	return known
}

// statements returns the statements that apply the batch. The transaction must have begun.
func (e *effects) statements(ctx context.Context, s session) ([]query, error) {
	if e.batch == nil {
		return e.callAll()
	}
	columns := e.keyColumns()
	var err error
	if e.keys, err = e.batch.Key(func(i int, value filter.Result) (string, error) { return columns[i].key(value) }); err != nil {
		return nil, err
	}
	var known map[string]*sqlsink.Version
	if e.versioned() {
		results, err := s.run(ctx, e.versionQueries()...)
		if err != nil {
			return nil, err
		}
		known = e.versions(results)
	}
	changes, err := e.batch.Changes(e.keys, e.plan.Version, known)
	if err != nil {
		return nil, err
	}
	w := writer{target: e.target(), table: e.table, keys: columns, batch: e.batch, open: e.plan.Open}
	all, err := w.statements(changes)
	return slices.Concat(e.clear(), all, e.recordDeletions(changes)), err
}

// clear returns a statement that deletes all rows that belong to deleted streams.
func (e *effects) clear() []query {
	columns := e.columns(e.batch.OfStream)
	keys := e.batch.GoneKeys(func(i int, value filter.Result) (string, error) { return columns[i].key(value) })
	if len(keys) == 0 || e.table.oid == "" {
		return nil
	}
	w := writer{target: e.target(), table: e.table, keys: columns}
	gone := w.shape(nil)
	for _, key := range keys {
		gone.addKey(&sqlsink.Change{Key: key})
	}
	return []query{w.delete(gone)}
}

// recordDeletions returns statements that store the versions of deleted rows and remove the entries of rows that exist
// again.
func (e *effects) recordDeletions(changes []*sqlsink.Change) []query {
	if e.plan.Version == "" {
		return nil
	}
	var gone, versions, back textArray
	for _, c := range changes {
		if c.Write {
			back.add(sqlsink.KeyText(c.Key))
		} else {
			gone.add(sqlsink.KeyText(c.Key))
			versions.add(c.Version.String())
		}
	}
	deleted := e.qualified(internalTables[1].name)
	return []query{
		{sql: "delete from " + deleted + " where table_oid = $1::oid and key = any($2)", params: []param{text(e.table.oid), back.param()}},
		{sql: "insert into " + deleted + " select $1::oid, k, v::numeric from unnest($2, $3) as u(k, v) on conflict (table_oid, key) do update set version = excluded.version",
			params: []param{text(e.table.oid), gone.param(), versions.param()}},
	}
}

// callAll returns the custom statements, with each argument encoded for its parameter type.
func (e *effects) callAll() (all []query, err error) {
	for _, call := range e.calls {
		own := call.Number()
		q := query{sql: call.SQL, custom: own + 1}
		for i, arg := range call.Args {
			s, null, err := (*e.paramTypes)[own][i].write(arg)
			if err != nil {
				return nil, err
			}
			p := param{}
			if !null {
				p.value = []byte(s)
			}
			q.params = append(q.params, p)
		}
		all = append(all, q)
	}
	return all, nil
}
