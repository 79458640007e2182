package mysql

import (
	"context"
	"database/sql"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	driver "github.com/go-sql-driver/mysql"

	"github.com/gesta-db/gesta/internal/errs"
	base "github.com/gesta-db/gesta/internal/mysql"
	"github.com/gesta-db/gesta/internal/redact"
	"github.com/gesta-db/gesta/internal/subscription"
)

const (
	// usualConnections is how many connections a node opens to one address, for all its shards and subscriptions:
	// databases have few.
	usualConnections = 4
	// idleTransaction is after how many seconds the server ends a session that says nothing: a dead leader holds its
	// locks no longer.
	idleTransaction = 30
	// idleConnection is below that.
	idleConnection = 20 * time.Second
	// mostPacket bounds the memory of a batch's text where the server takes more.
	mostPacket = 4 << 20
)

// variables are those of every session.
var variables = map[string]string{
	"sql_mode":                 mode,
	"wait_timeout":             strconv.Itoa(idleTransaction),
	"innodb_lock_wait_timeout": "10",
	"lock_wait_timeout":        "10",
}

// Pools has one pool of connections for each address. The zero value is ready.
type Pools struct {
	mu    sync.Mutex
	pools map[string]*pool
}

// pool is shared by all that use its address.
type pool struct {
	*sql.DB
	user, database string
	words          redact.Words
	users          int
	renewed        atomic.Int32

	server sync.Mutex
	about  *server
}

// server is what there is to know of one.
type server struct {
	maria bool
	// packet is how many bytes a packet may have.
	packet int
}

// open gives the pool of an address. Nothing is connected before it is needed. hidden: the whole address is a secret,
// not its password alone.
func (p *Pools) open(url string, hidden bool) (*pool, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if of := p.pools[url]; of != nil {
		of.users++
		return of, nil
	}
	address, err := base.Parse(url)
	if err != nil {
		return nil, errs.New(errs.Invalid, "invalid database URL: %w", err)
	}
	config := address.Config()
	config.MultiStatements, config.ClientFoundRows, config.ConnectionAttributes = true, true, "program_name:gesta"
	for name, value := range variables {
		config.Params[name] = value
	}
	connector, err := driver.NewConnector(config)
	if err != nil {
		return nil, errs.New(errs.Invalid, "invalid database URL: %w", err)
	}
	words := redact.Of(redact.Passwords(url)...)
	if hidden {
		words = redact.Of(url)
	}
	of := &pool{DB: sql.OpenDB(connector), user: address.User, database: address.Database, words: words, users: 1}
	of.SetMaxOpenConns(usualConnections)
	of.SetMaxIdleConns(usualConnections)
	of.SetConnMaxIdleTime(idleConnection)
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
		_ = of.Close()
	}
}

// Connections is how many there are, to all addresses.
func (p *Pools) Connections() (n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, of := range p.pools {
		n += of.Stats().OpenConnections
	}
	return n
}

// renew has all connections made anew: the address may lead to another server by now.
func (p *pool) renew() {
	p.renewed.Add(1)
	p.SetMaxIdleConns(0)
	p.SetMaxIdleConns(usualConnections)
	p.server.Lock()
	defer p.server.Unlock()
	p.about = nil
}

var version = regexp.MustCompile(`^(\d+)\.(\d+)\.(\d+)`)

// oldest are the first versions that have all that is needed here.
var oldest = map[bool][3]int{false: {8, 0, 17}, true: {10, 5, 0}}

// ask finds out what the server is.
func (p *pool) ask(ctx context.Context, s session) (*server, error) {
	p.server.Lock()
	defer p.server.Unlock()
	if p.about != nil {
		return p.about, nil
	}
	answers, err := s.query(ctx, "select version(), @@max_allowed_packet")
	if err != nil {
		return nil, err
	}
	said := answers[0][0][0].String
	about := &server{maria: strings.Contains(strings.ToLower(said), "mariadb")}
	about.packet, err = strconv.Atoi(answers[0][0][1].String)
	if err != nil {
		return nil, err
	}
	if least := oldest[about.maria]; older(said, least) {
		return nil, &subscription.Failure{Fault: subscription.FaultReceiver,
			Words: "unsupported server version " + said + "; MySQL 8.0.17 or MariaDB 10.5 or later is required"}
	}
	p.about = about
	return about, nil
}

func older(said string, least [3]int) bool {
	parts := version.FindStringSubmatch(said)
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
