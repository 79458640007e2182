package mysql

import (
	"context"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/connector/login"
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
	*sqlsink.Cursors[*Session]
	Pool     *Pool
	release  func()
	Database string
	plan     *sqlsink.Plan
	// mariaDB is set if the latest connection was to MariaDB.
	mariaDB atomic.Bool
	// mapped caches the column types for the latest captured table.
	mapped atomic.Pointer[mappedTypes]
}

// Open returns the sink for a subscription that is not a mirror. url is the database URL with its secrets resolved. The
// sink connects on first use. An error means that the definition is invalid.
func (p *Pools) Open(s *resource.Subscription, url string) (subscription.TxSink, error) {
	if s.IsMirror() {
		return nil, sqlsink.ErrMirror
	}
	d, err := p.OpenDialect(s, url, DefaultSettings)
	if err != nil {
		return nil, err
	}
	return &TxSink{sqlsink.New(d.plan, d, d.Cursors), d}, nil
}

// OpenDialect is like Open, but returns the dialect, on which a mirror builds. The caller must close it.
func (p *Pools) OpenDialect(s *resource.Subscription, url string, settings SessionSettings) (*Dialect, error) {
	const at = "to.mysql"
	to := s.To.MySQL
	plan, err := syntax.Compile(&to.Table, at, s.WithState)
	if err != nil {
		return nil, err
	}
	key := settings.Name + " " + url
	of, err := p.pools.Acquire(key, func() (*Pool, error) { return p.OpenPool(url, to.URL.Secret != "", settings) })
	if err != nil {
		return nil, err
	}
	d := &Dialect{Pool: of, plan: plan, release: func() {
		if p.pools.Release(key) {
			of.Close()
		}
	}}
	if d.Database, _ = sqlsink.SplitName(plan.Table); d.Database == "" {
		d.Database = of.database
	}
	if d.Database == "" {
		d.Close()
		const field = at + ".url"
		return nil, errs.New(errs.Invalid, field+" does not specify a database; use mysql://user@host/database").
			With("field", field)
	}
	d.Cursors = sqlsink.NewCursors(syntax, d.Qualified, d.createInternalTables)
	return d, nil
}

// Close releases the reference to the connection pool.
func (d *Dialect) Close() { d.release() }

// Connect acquires a connection from the pool.
func (d *Dialect) Connect(ctx context.Context) (*Session, error) {
	s, err := d.Pool.Connect(ctx)
	if err == nil {
		d.mariaDB.Store(s.Info.MariaDB)
	}
	return s, err
}

// Connect acquires a connection.
func (p *Pool) Connect(ctx context.Context) (*Session, error) {
	c, err := p.Acquire(ctx)
	if err != nil {
		return nil, err
	}
	s := &Session{Conn: c.Conn, Pool: p, pooled: c}
	if s.Info, err = p.detectServer(ctx, s); err != nil {
		c.Release(isValid(c.Conn))
		return nil, err
	}
	s.Script.Limit = min(s.Info.maxPacket/2, maxPacketBytes)
	return s, nil
}

// Account implements login.Holder.
func (d *Dialect) Account() *login.Account { return d.Pool.Account() }
