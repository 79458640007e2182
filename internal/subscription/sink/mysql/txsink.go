package mysql

import (
	"context"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/base/errs"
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
	pool     *pool
	release  func()
	database string
	plan     *sqlsink.Plan
	// known caches the catalog's description of the target table.
	known atomic.Pointer[table]
	// mapped caches the column types for the latest captured table.
	mapped atomic.Pointer[mappedTypes]
	// calls caches the custom statements after the server has validated them.
	calls atomic.Pointer[[]call]
	// live is the name of the live table while the target is a shadow table, and "" otherwise.
	live string
}

// Open returns the sink for a subscription. url is the database URL with its secrets resolved. The sink connects on
// first use. An error means that the definition is invalid.
func (p *Pools) Open(s *resource.Subscription, url string) (subscription.TxSink, error) {
	const at = "to.mysql"
	to := s.To.MySQL
	plan, err := sqlsink.Compile(&to.Table, at, s.WithState)
	if err != nil {
		return nil, err
	}
	if err := checkNames(plan, at); err != nil {
		return nil, err
	}
	key, settings := url, defaultSettings
	if to.Mirror { // a separate pool, so that its settings cannot affect other sinks
		key, settings = "mirror "+url, mirrorSettings
	}
	of, err := p.pools.Acquire(key, func() (*pool, error) { return openPool(url, to.URL.Secret != "", settings) })
	if err != nil {
		return nil, err
	}
	d := &dialect{pool: of, plan: plan, release: func() {
		if p.pools.Release(key) {
			_ = of.Close()
		}
	}}
	if d.database, _ = sqlsink.SplitName(plan.Table); d.database == "" {
		d.database = of.database
	}
	if d.database == "" {
		d.Close()
		const field = at + ".url"
		return nil, errs.New(errs.Invalid, field+" does not specify a database; use mysql://user@host/database").
			With("field", field)
	}
	if to.Mirror {
		m, err := newMirrorDialect(d, url, to.URL.Secret != "")
		if err != nil {
			return nil, err
		}
		return mirror.New[*session](&to.Table, m), nil
	}
	return &TxSink{sqlsink.New(plan, d), d}, nil
}

// Close releases the reference to the connection pool.
func (d *dialect) Close() { d.release() }

// Connect acquires a connection from the pool.
func (d *dialect) Connect(ctx context.Context) (*session, error) { return d.pool.connect(ctx) }

func (p *pool) connect(ctx context.Context) (*session, error) {
	c, err := p.Conn(ctx)
	if err != nil {
		return nil, err
	}
	s := &session{Conn: c, pool: p, generation: p.renewed.Load()}
	if s.info, err = p.detectServer(ctx, s); err != nil {
		_ = c.Close()
		return nil, err
	}
	s.script.limit = min(s.info.packet/2, maxPacketBytes)
	return s, nil
}

// ClearCache discards the cached catalog data.
func (d *dialect) ClearCache() {
	d.known.Store(nil)
	d.calls.Store(nil)
}

// Name returns the target table's name as configured, and quoted.
func (d *dialect) Name() (configured, quoted string) { return d.plan.Table, d.target() }
