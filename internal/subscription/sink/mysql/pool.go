package mysql

import (
	"context"
	"database/sql"
	"maps"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	driver "github.com/go-sql-driver/mysql"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/redact"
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
	// idleConnection must be shorter than idleTransaction.
	idleConnection = 20 * time.Second
	// maxPacketBytes limits the memory for a batch's SQL text, even if the server accepts larger packets.
	maxPacketBytes = 4 << 20
)

// sessionSettings configures the connections of a pool.
type sessionSettings struct {
	// variables adds to, or overrides, the default session variables.
	variables map[string]string
	// begin starts a transaction.
	begin string
}

var defaultSettings = sessionSettings{begin: begin}

// variables are the default session variables.
var variables = map[string]string{
	"sql_mode":                 mode,
	"wait_timeout":             strconv.Itoa(idleTransaction),
	"innodb_lock_wait_timeout": "10",
	"lock_wait_timeout":        "10",
}

// Pools holds one connection pool per database URL. The zero value is ready to use.
type Pools struct {
	pools sqlsink.Pools[*pool]
}

// pool is shared by all sinks with the same URL.
type pool struct {
	*sql.DB
	user, database string
	secrets        redact.Redactor
	renewed        atomic.Int32
	begin          string

	infoMu sync.Mutex
	info   *serverInfo
}

// serverInfo describes a database server.
type serverInfo struct {
	maria   bool
	version string
	// packet is the server's max_allowed_packet, in bytes.
	packet int
}

// openPool returns a pool for a URL, without connecting. If secretURL is set, the whole URL is redacted from errors,
// not only its password.
func openPool(url string, secretURL bool, settings sessionSettings) (*pool, error) {
	address, err := base.Parse(url)
	if err != nil {
		return nil, errs.New(errs.Invalid, "invalid database URL: %w", err)
	}
	config := address.Config()
	config.MultiStatements, config.ClientFoundRows, config.ConnectionAttributes = true, true, "program_name:gesta"
	maps.Copy(config.Params, variables)
	maps.Copy(config.Params, settings.variables)
	connector, err := driver.NewConnector(config)
	if err != nil {
		return nil, errs.New(errs.Invalid, "invalid database URL: %w", err)
	}
	words := redact.Of(redact.Passwords(url)...)
	if secretURL {
		words = redact.Of(url)
	}
	of := &pool{DB: sql.OpenDB(connector), user: address.User, database: address.Database, secrets: words,
		begin: settings.begin}
	of.SetMaxOpenConns(maxConnections)
	of.SetMaxIdleConns(maxConnections)
	of.SetConnMaxIdleTime(idleConnection)
	return of, nil
}

// Connections returns the number of open connections in all pools.
func (p *Pools) Connections() int {
	return int(p.pools.Sum(func(of *pool) int64 { return int64(of.Stats().OpenConnections) }))
}

// renew discards all connections, because the URL may now lead to another server.
func (p *pool) renew() {
	p.renewed.Add(1)
	p.SetMaxIdleConns(0)
	p.SetMaxIdleConns(maxConnections)
	p.infoMu.Lock()
	defer p.infoMu.Unlock()
	p.info = nil
}

var version = regexp.MustCompile(`^(\d+)\.(\d+)\.(\d+)`)

// minVersion holds the oldest supported server versions. The map key is true for MariaDB.
var minVersion = map[bool][3]int{false: {8, 0, 17}, true: {10, 5, 0}}

// detectServer returns the server's flavor and limits, and rejects unsupported versions. The result is cached.
func (p *pool) detectServer(ctx context.Context, s *session) (*serverInfo, error) {
	p.infoMu.Lock()
	defer p.infoMu.Unlock()
	if p.info != nil {
		return p.info, nil
	}
	results, err := s.query(ctx, "select version(), @@max_allowed_packet")
	if err != nil {
		return nil, err
	}
	versionString := results[0][0][0].String
	info := &serverInfo{maria: strings.Contains(strings.ToLower(versionString), "mariadb"), version: versionString}
	info.packet, err = strconv.Atoi(results[0][0][1].String)
	if err != nil {
		return nil, err
	}
	if least := minVersion[info.maria]; older(versionString, least) {
		return nil, &subscription.Failure{Fault: subscription.FaultSink,
			Message: "unsupported server version " + versionString + "; MySQL 8.0.17 or MariaDB 10.5 or later is required"}
	}
	p.info = info
	return info, nil
}

func older(versionString string, least [3]int) bool {
	parts := version.FindStringSubmatch(versionString)
	if parts == nil {
		return false
	}
	for i, part := range parts[1:] {
		if n, _ := strconv.Atoi(part); n != least[i] {
			return n < least[i]
		}
	}
	return false
}
