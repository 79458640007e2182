package postgres

import (
	"cmp"
	"context"
	"math"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/redact"
	"github.com/gesta-db/gesta/internal/connector/login"
	base "github.com/gesta-db/gesta/internal/connector/postgres"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// defaultMaxConns is how many connections a node opens per URL, for all shards and subscriptions together. Databases
// allow only a limited number. The URL parameter pool_max_conns overrides it.
const defaultMaxConns = 4

// Pools holds one connection pool per database URL. The zero value is ready to use.
type Pools struct {
	// Logins may be nil.
	Logins *login.Registry

	pools sqlsink.Pools[*pool]
}

// pool is shared by all sinks with the same URL.
type pool struct {
	*login.Pool[*pgconn.PgConn]
	user    string
	secrets redact.Redactor
}

// openPool returns a pool for a URL, without connecting. If secretURL is set, the whole URL is redacted from errors,
// not only its password.
func openPool(url string, secretURL bool, logins *login.Registry) (*pool, error) {
	redactor := redact.Of(redact.Passwords(url)...)
	if secretURL {
		redactor = redact.Of(url)
	}
	config, err := pgxpool.ParseConfig(url)
	if err != nil {
		return nil, errs.New(errs.Invalid, "cannot parse the database URL: %s", redactor.Redact(err.Error()))
	}
	if !strings.Contains(url, "pool_max_conns") {
		config.MaxConns = defaultMaxConns
	}
	if !strings.Contains(url, "pool_max_conn_lifetime=") {
		config.MaxConnLifetime = subscription.MaxConnAge
	}
	if config.ConnConfig.ValidateConnect == nil { // after a failover, the old primary may be up but read-only
		config.ConnConfig.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsReadWrite
	}
	if config.ConnConfig.RuntimeParams["application_name"] == "" {
		config.ConnConfig.RuntimeParams["application_name"] = "gesta"
	}
	config.ConnConfig.RuntimeParams["client_encoding"] = "UTF8" // the default is the database's encoding
	if config.ConnConfig.ConnectTimeout == 0 {
		config.ConnConfig.ConnectTimeout = 10 * time.Second
	}
	if config.MaxConnLifetime <= 0 {
		config.MaxConnLifetime = math.MaxInt64
	}
	maxIdle := max(config.MaxConnIdleTime, config.HealthCheckPeriod) // pgxpool applies the limit only in a health check
	server := &config.ConnConfig.Config
	opened := login.NewPool(login.PoolConfig[*pgconn.PgConn]{
		Account: base.Account(logins, server, redactor),
		Dial:    func(ctx context.Context) (*pgconn.PgConn, error) { return pgconn.ConnectConfig(ctx, server.Copy()) },
		Close:   closeConn,
		Alive:   pingWithin(cmp.Or(max(config.PingTimeout, 0), 10*time.Second)),
		Size:    int(config.MaxConns),
		MaxAge:  config.MaxConnLifetime,
		MaxIdle: min(maxIdle, max(config.MaxConnLifetime, subscription.MaxConnAge)),

		AgeJitter:    config.MaxConnLifetimeJitter,
		MinOpen:      int(config.MinConns),
		MinIdle:      int(config.MinIdleConns),
		FillInterval: max(config.HealthCheckPeriod, time.Millisecond),
	})
	return &pool{Pool: opened, user: config.ConnConfig.User, secrets: redactor}, nil
}

// pingWithin returns a function that pings a connection, unless it has just been used.
func pingWithin(timeout time.Duration) func(context.Context, *pgconn.PgConn, time.Duration) bool {
	return func(ctx context.Context, c *pgconn.PgConn, idle time.Duration) bool {
		if idle <= time.Second {
			return true
		}
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		return c.Ping(ctx) == nil
	}
}

func closeConn(c *pgconn.PgConn) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = c.Close(ctx) // the connection is closed either way
}

// Connections returns the number of open connections in all pools.
func (p *Pools) Connections() int {
	return int(p.pools.Sum(func(of *pool) int64 { return int64(of.Connections()) }))
}
