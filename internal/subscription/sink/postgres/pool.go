package postgres

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/redact"
)

// usualConnections is how many connections a node opens to one address, for all its shards and subscriptions: databases have few. The
// address can say another number, as pool_max_conns.
const usualConnections = 4

// Pools has one pool of connections for each address. The zero value is ready.
type Pools struct {
	mu    sync.Mutex
	pools map[string]*pool
}

// pool is shared by all that use its address.
type pool struct {
	*pgxpool.Pool
	user  string
	words redact.Words
	users int
}

// open gives the pool of an address. Nothing is connected before it is needed. hidden: the whole address is a secret, not its password alone.
func (p *Pools) open(url string, hidden bool) (*pool, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if of := p.pools[url]; of != nil {
		of.users++
		return of, nil
	}
	words := redact.Of(redact.Passwords(url)...)
	if hidden {
		words = redact.Of(url)
	}
	config, err := pgxpool.ParseConfig(url)
	if err != nil {
		return nil, errs.New(errs.Invalid, "cannot parse the database URL: %s", words.Cut(err.Error()))
	}
	if !strings.Contains(url, "pool_max_conns") {
		config.MaxConns = usualConnections
	}
	if config.ConnConfig.ValidateConnect == nil { // after a failover the old server may still answer, and only read
		config.ConnConfig.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsReadWrite
	}
	if config.ConnConfig.RuntimeParams["application_name"] == "" {
		config.ConnConfig.RuntimeParams["application_name"] = "gesta"
	}
	if config.ConnConfig.ConnectTimeout == 0 {
		config.ConnConfig.ConnectTimeout = 10 * time.Second
	}
	opened, err := pgxpool.NewWithConfig(context.Background(), config)
	if err != nil {
		return nil, errs.New(errs.Invalid, "invalid database URL: %s", words.Cut(err.Error()))
	}
	of := &pool{Pool: opened, user: config.ConnConfig.User, words: words, users: 1}
	if p.pools == nil {
		p.pools = map[string]*pool{}
	}
	p.pools[url] = of
	return of, nil
}

// leave closes the pool when nobody uses it any more.
func (p *Pools) leave(url string) {
	p.mu.Lock()
	of := p.pools[url]
	of.users--
	last := of.users == 0
	if last {
		delete(p.pools, url)
	}
	p.mu.Unlock()
	if last {
		of.Close()
	}
}

// Connections is how many there are, to all addresses.
func (p *Pools) Connections() (n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, of := range p.pools {
		n += int(of.Stat().TotalConns())
	}
	return n
}
