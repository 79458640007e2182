package postgres

import (
	"context"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/connector/login"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// TxSink writes a subscription's events to a database. It may be used by several lanes concurrently.
type TxSink = sqlsink.Sink[*Session]

// Dialect implements sqlsink.Dialect for one subscription.
type Dialect struct {
	*sqlsink.Cursors[*Session]
	pool    *pool
	release func()
	Plan    *sqlsink.Plan
	// accesses lists the live tables that the plan changes. It is nil until custom statements have been described.
	accesses atomic.Pointer[[]Access]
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
	return sqlsink.New(d.Plan, d, d.Cursors), nil
}

// OpenDialect is like Open, but returns the dialect, on which a mirror builds. The caller must close it.
func (p *Pools) OpenDialect(s *resource.Subscription, url string) (*Dialect, error) {
	to := s.To.Postgres
	plan, err := syntax.Compile(&to.Table, "to.postgres", s.WithState)
	if err != nil {
		return nil, err
	}
	of, err := p.pools.Acquire(url, func() (*pool, error) { return openPool(url, to.URL.Secret != "", p.Logins) })
	if err != nil {
		return nil, err
	}
	d := &Dialect{pool: of, Plan: plan, release: func() {
		if p.pools.Release(url) {
			of.Close()
		}
	}}
	d.Cursors = sqlsink.NewCursors(syntax, d.qualified, d.createInternalTables)
	if !plan.Custom() {
		d.accesses.Store(&[]Access{{d.target(), UpdatesAndDeletes}})
	}
	return d, nil
}

// Close releases the reference to the connection pool.
func (d *Dialect) Close() { d.release() }

// Connect acquires a connection from the pool.
func (d *Dialect) Connect(ctx context.Context) (*Session, error) {
	c, err := d.pool.Acquire(ctx)
	return &Session{pooled: c, pool: d.pool}, err
}

// User returns the role in the URL.
func (d *Dialect) User() string { return d.pool.user }

// Account implements login.Holder.
func (d *Dialect) Account() *login.Account { return d.pool.Account() }
