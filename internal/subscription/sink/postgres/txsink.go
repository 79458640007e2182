package postgres

import (
	"context"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/mirror"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// TxSink writes a subscription's events to a database. It may be used by several lanes concurrently.
type TxSink struct {
	*sqlsink.Sink[*session]
	dialect *dialect
}

var _ subscription.Rebuilder = (*TxSink)(nil)

// dialect implements sqlsink.Dialect for one subscription.
type dialect struct {
	pool    *pool
	release func()
	plan    *sqlsink.Plan
	// known caches the catalog's description of the target table.
	known atomic.Pointer[table]
	// paramTypes caches the parameter types that the server inferred for the custom statements.
	paramTypes atomic.Pointer[[][]column]
	// live is the quoted name of the live table while the target is a shadow table, and "" otherwise.
	live string
	// statementAccesses lists the tables that the custom statements change.
	statementAccesses []access
}

// Open returns the sink for a subscription. url is the database URL with its secrets resolved. The sink connects on
// first use. An error means that the definition is invalid.
func (p *Pools) Open(s *resource.Subscription, url string) (subscription.TxSink, error) {
	d, err := p.openDialect(s, url)
	switch {
	case err != nil:
		return nil, err
	case s.To.Postgres.Mirror:
		return mirror.New(&s.To.Postgres.Table, &mirrorDialect{dialect: d}), nil
	}
	return &TxSink{sqlsink.New(d.plan, d), d}, nil
}

func (p *Pools) openDialect(s *resource.Subscription, url string) (*dialect, error) {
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
	var accesses []access
	for _, statement := range plan.Statements() {
		accesses = append(accesses, accessesOf(statement.SQL)...)
	}
	return &dialect{pool: of, plan: plan, statementAccesses: accesses, release: func() {
		if p.pools.Release(url) {
			of.Close()
		}
	}}, nil
}

// Close releases the reference to the connection pool.
func (d *dialect) Close() { d.release() }

// Connect acquires a connection from the pool.
func (d *dialect) Connect(ctx context.Context) (*session, error) {
	c, err := d.pool.Acquire(ctx)
	return &session{Conn: c, pool: d.pool}, err
}

// user returns the role in the URL.
func (d *dialect) user() string { return d.pool.user }

// ClearCache discards the cached catalog data.
func (d *dialect) ClearCache() {
	d.known.Store(nil)
	d.paramTypes.Store(nil)
}

// Name returns the target table's name as configured, and quoted.
func (d *dialect) Name() (configured, quoted string) { return d.plan.Table, d.target() }
