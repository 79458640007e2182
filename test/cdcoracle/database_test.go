package cdcoracle

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/gesta-db/gesta/test/servers"
)

// A database is an upstream or the target of a mirror.
type database interface {
	// queries returns a pool for the test's own queries.
	queries() *sql.DB
	// read returns the definition of every table, and the rows of those that match, without using any of Gesta's code.
	read(ctx context.Context, withRows func(table string) bool) (map[string]*contents, error)
	// sink returns the name of the sink for the database, and the field that locates the database.
	sink() (name, location string)
}

// A server is a database with a process of its own. One script at a time uses it, as the upstream or as a target.
type server interface {
	database
	// sessions returns a pool in which no call sees the session state of an earlier one.
	sessions() *sql.DB
	// rejected reports whether err is the server's response to a statement.
	rejected(err error) bool
	// reset removes everything that a script, a source or a mirror has created.
	reset(ctx context.Context) error
	// crash kills the server and starts it again.
	crash() error
	stop()
	// connector returns the name of the connector for the server, its URL, and the schema that scripts use.
	connector() (name, url, schema string)
}

// serverPool reuses servers, which cost more to create than a script costs to run. Since no two scripts share a
// server, a script can kill its servers while others run.
type serverPool struct {
	mu   sync.Mutex
	idle map[string][]server
}

// newServerPool returns a pool whose servers are stopped when the test ends.
func newServerPool(t *testing.T) *serverPool {
	p := &serverPool{idle: map[string][]server{}}
	t.Cleanup(func() {
		for _, all := range p.idle {
			for _, s := range all {
				s.stop()
			}
		}
	})
	return p
}

// acquire returns an empty server. The caller must call release.
func (p *serverPool) acquire(t *testing.T, engine string) (s server) {
	p.mu.Lock()
	if idle := p.idle[engine]; len(idle) > 0 {
		s, p.idle[engine] = idle[0], idle[1:]
	}
	p.mu.Unlock()
	if s != nil {
		err := s.reset(t.Context())
		if err == nil {
			return s
		}
		t.Logf("replacing a %s server that cannot be reset: %v", engine, err)
		s.stop()
	}
	start := startMySQL
	if engine == "postgres" {
		start = startPostgres
	}
	s, err := start(engine)
	servers.Require(t, err)
	return s
}

func (p *serverPool) release(engine string, s server) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle[engine] = append(p.idle[engine], s)
}

// maxIdleConnections is the number of connections that each pool keeps open.
const maxIdleConnections = 3

// closeIdle closes the idle connections of a pool, which are broken after a crash.
func closeIdle(db *sql.DB) {
	db.SetMaxIdleConns(0)
	db.SetMaxIdleConns(maxIdleConnections)
}

// addColumn adds a column to a table in all, and adds the table if it is new.
func addColumn(all map[string]*contents, table, name string, c columnInfo, inKey bool) {
	if all[table] == nil {
		all[table] = &contents{columns: map[string]columnInfo{}}
	}
	all[table].columns[name] = c
	if inKey {
		all[table].key = append(all[table].key, name)
		slices.Sort(all[table].key)
	}
}

// queryText returns a query's result with each value as text.
func queryText(ctx context.Context, db *sql.DB, query string) ([][]sql.NullString, error) {
	return queryAs[sql.NullString](ctx, db, query)
}

func queryAs[T any](ctx context.Context, db *sql.DB, query string) (all [][]T, err error) {
	rows, err := db.QueryContext(ctx, query)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", query, err)
	}
	defer func() { err = errors.Join(err, rows.Err(), rows.Close()) }()
	names, err := rows.Columns()
	for err == nil && rows.Next() {
		values, into := make([]T, len(names)), make([]any, len(names))
		for i := range values {
			into[i] = &values[i]
		}
		all, err = append(all, values), rows.Scan(into...)
	}
	return all, err
}
