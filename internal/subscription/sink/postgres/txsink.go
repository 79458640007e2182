package postgres

import (
	"context"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// TxSink writes a subscription's events to a database. It may be used by several lanes concurrently.
type TxSink struct {
	*sqlsink.Sink[*Session]
	dialect *Dialect
}

var _ subscription.Rebuilder = (*TxSink)(nil)

// Dialect implements sqlsink.Dialect for one subscription.
type Dialect struct {
	pool    *pool
	release func()
	Plan    *sqlsink.Plan
	// known caches the catalog's description of the target table.
	known atomic.Pointer[table]
	// paramTypes caches the parameter types that the server inferred for the custom statements.
	paramTypes atomic.Pointer[[][]column]
	// live is the quoted name of the live table while the target is a shadow table, and "" otherwise.
	live string
	// statementAccesses lists the tables that the custom statements change.
	statementAccesses []Access
}

// Open returns the sink for a subscription that is not a mirror. url is the database URL with its secrets resolved. The
// sink connects on first use. An error means that the definition is invalid.
func (p *Pools) Open(s *resource.Subscription, url string) (subscription.TxSink, error) {
	if s.IsMirror() {
		return nil, sqlsink.ErrMirror
	}
	d, err := p.OpenDialect(s, url)
	if err != nil {
		return nil, err
	}
	return &TxSink{sqlsink.New(d.Plan, d), d}, nil
}

// OpenDialect is like Open, but returns the dialect, on which a mirror builds. The caller must close it.
func (p *Pools) OpenDialect(s *resource.Subscription, url string) (*Dialect, error) {
	const at = "to.postgres"
	to := s.To.Postgres
	plan, err := sqlsink.Compile(&to.Table, at, s.WithState)
	if err != nil {
		return nil, err
	}
	if err := checkNames(plan, at); err != nil {
		return nil, err
	}
	of, err := p.pools.Acquire(url, func() (*pool, error) { return openPool(url, to.URL.Secret != "") })
	if err != nil {
		return nil, err
	}
	var accesses []Access
	for _, statement := range plan.Statements() {
		accesses = append(accesses, accessesOf(statement.SQL)...)
	}
	return &Dialect{pool: of, Plan: plan, statementAccesses: accesses, release: func() {
		if p.pools.Release(url) {
			of.Close()
		}
	}}, nil
}

// Close releases the reference to the connection pool.
func (d *Dialect) Close() { d.release() }

// Connect acquires a connection from the pool.
func (d *Dialect) Connect(ctx context.Context) (*Session, error) {
	c, err := d.pool.Acquire(ctx)
	return &Session{Conn: c, pool: d.pool}, err
}

// User returns the role in the URL.
func (d *Dialect) User() string { return d.pool.user }

// ClearCache discards the cached catalog data.
func (d *Dialect) ClearCache() {
	d.known.Store(nil)
	d.paramTypes.Store(nil)
}

// Name returns the target table's name as configured, and quoted.
func (d *Dialect) Name() (configured, quoted string) { return d.Plan.Table, d.target() }
