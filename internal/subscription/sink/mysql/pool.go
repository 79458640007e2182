package mysql

import (
	"context"
	"database/sql"
	sqldriver "database/sql/driver"
	"maps"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	driver "github.com/go-sql-driver/mysql"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/redact"
	"github.com/gesta-db/gesta/internal/connector/login"
	base "github.com/gesta-db/gesta/internal/connector/mysql"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

const (
	// maxConnections is how many connections a node opens per URL, for all shards and subscriptions together. Databases
	// allow only a limited number.
	maxConnections = 4
	// idleTransaction is the number of seconds after which the server ends a silent session, which releases the locks
	// of a dead leader.
	idleTransaction = 30
	// idleConnection must be shorter than idleTransaction, and longer than the pause between an idle lane's checks.
	idleConnection = 25 * time.Second
	// maxPacketBytes limits the memory for a batch's SQL text, even if the server accepts larger packets.
	maxPacketBytes = 4 << 20
)

// SessionSettings configures the connections of a pool.
type SessionSettings struct {
	// Name identifies the settings. Sinks share a pool only if their settings have the same name.
	Name string
	// Variables adds to, or overrides, the default session variables.
	Variables map[string]string
	// BeginSQL starts a transaction.
	BeginSQL string
}

// DefaultSettings are the settings of the sinks that Open returns.
var DefaultSettings = SessionSettings{BeginSQL: begin}

// variables are the default session variables.
var variables = map[string]string{
	"sql_mode":                 sqlMode,
	"wait_timeout":             strconv.Itoa(idleTransaction),
	"innodb_lock_wait_timeout": "10",
	"lock_wait_timeout":        "10",
	"group_concat_max_len":     "1073741824", // MySQL would fail a statement that builds a list of more than 1 KiB
}

// Pools holds one connection pool per database URL. The zero value is ready to use.
type Pools struct {
	// Logins may be nil.
	Logins *login.Registry

	pools sqlsink.Pools[*Pool]
}

// Pool is shared by all sinks with the same URL.
type Pool struct {
	*login.Pool[*sql.Conn]
	db             *sql.DB // opens the connections, and keeps none itself
	User, database string
	secrets        redact.Redactor
	BeginSQL       string

	infoMu sync.Mutex
	info   *ServerInfo
	// infoTime is when info was read. It expires like a connection.
	infoTime time.Time
}

// ServerInfo describes a database server.
type ServerInfo struct {
	MariaDB bool
	Version string
	// maxPacket is the server's max_allowed_packet, in bytes.
	maxPacket int
}

// OpenPool returns an unshared pool for a URL, without connecting. If secretURL is set, the whole URL is redacted from
// errors, not only its password.
func (p *Pools) OpenPool(url string, secretURL bool, settings SessionSettings) (*Pool, error) {
	address, err := base.Parse(url)
	if err != nil {
		return nil, errs.New(errs.Invalid, "invalid database URL: %w", err)
	}
	config := address.Config()
	config.MultiStatements, config.ClientFoundRows, config.ConnectionAttributes = true, true, "program_name:gesta"
	maps.Copy(config.Params, variables)
	maps.Copy(config.Params, settings.Variables)
	connector, err := driver.NewConnector(config)
	if err != nil {
		return nil, errs.New(errs.Invalid, "invalid database URL: %w", err)
	}
	words := redact.Of(redact.Passwords(url)...)
	if secretURL {
		words = redact.Of(url)
	}
	of := &Pool{db: sql.OpenDB(connector), User: address.User, database: address.Database, secrets: words,
		BeginSQL: settings.BeginSQL}
	of.db.SetMaxIdleConns(0)
	of.Pool = login.NewPool(login.PoolConfig[*sql.Conn]{
		Account: address.Account(p.Logins, words),
		Dial:    of.db.Conn,
		Close:   func(c *sql.Conn) { _ = c.Close() }, // fails only if it is already closed
		Alive:   isAlive,
		Size:    maxConnections,
		MaxAge:  subscription.MaxConnAge,
		MaxIdle: idleConnection,
	})
	return of, nil
}

// isAlive reports whether neither side has closed a connection. It takes no round trip.
func isAlive(ctx context.Context, c *sql.Conn, _ time.Duration) bool {
	return c.Raw(func(raw any) error { return raw.(sqldriver.SessionResetter).ResetSession(ctx) }) == nil
}

// isValid reports whether the driver can continue to use a connection.
func isValid(c *sql.Conn) (valid bool) {
	err := c.Raw(func(raw any) error {
		valid = raw.(sqldriver.Validator).IsValid()
		return nil
	})
	return err == nil && valid
}

// Close closes the pool's connections.
func (p *Pool) Close() {
	p.Pool.Close()
	_ = p.db.Close() // it has no connections of its own
}

// Connections returns the number of open connections in all pools.
func (p *Pools) Connections() int {
	return int(p.pools.Sum(func(of *Pool) int64 { return int64(of.Connections()) }))
}

// Renew discards all connections, because the URL may now lead to another server.
func (p *Pool) Renew() {
	p.Reset()
	p.infoMu.Lock()
	defer p.infoMu.Unlock()
	p.info = nil
}

var version = regexp.MustCompile(`^(\d+)\.(\d+)\.(\d+)`)

// minVersion holds the oldest supported server versions. The map key is true for MariaDB.
var minVersion = map[bool][3]int{false: {8, 0, 17}, true: {10, 5, 0}}

// detectServer returns the server's flavor and limits, and rejects unsupported versions. The result is cached.
func (p *Pool) detectServer(ctx context.Context, s *Session) (*ServerInfo, error) {
	p.infoMu.Lock()
	defer p.infoMu.Unlock()
	if p.info != nil && time.Since(p.infoTime) < subscription.MaxConnAge {
		return p.info, nil
	}
	results, err := s.Query(ctx, "select version(), @@max_allowed_packet")
	if err != nil {
		return nil, err
	}
	versionString := results[0][0][0].String
	info := &ServerInfo{MariaDB: strings.Contains(strings.ToLower(versionString), "mariadb"), Version: versionString}
	info.maxPacket, err = strconv.Atoi(results[0][0][1].String)
	if err != nil {
		return nil, err
	}
	if minimum := minVersion[info.MariaDB]; olderThan(versionString, minimum) {
		return nil, &subscription.Failure{Fault: subscription.FaultSink,
			Message: "unsupported server version " + versionString + "; MySQL 8.0.17 or MariaDB 10.5 or later is required"}
	}
	p.info = info
	p.infoTime = time.Now()
	return info, nil
}

func olderThan(versionString string, minimum [3]int) bool {
	parts := version.FindStringSubmatch(versionString)
	if parts == nil {
		return false
	}
	for i, part := range parts[1:] {
		if n, _ := strconv.Atoi(part); n != minimum[i] {
			return n < minimum[i]
		}
	}
	return false
}
