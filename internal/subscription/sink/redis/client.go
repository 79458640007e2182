package redis

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"

	redigo "github.com/gomodule/redigo/redis"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/redact"
	"github.com/gesta-db/gesta/internal/connector/login"
	"github.com/gesta-db/gesta/internal/subscription"
)

const (
	connectTimeout = 10 * time.Second
	commandTimeout = 30 * time.Second
	// minVersion is the first major version with script flags and redis.acl_check_cmd.
	minVersion = 7
	// maxConnections exceeds what a lane uses for its deliveries, checks and rebuild together.
	maxConnections = 8
)

// client connects to one server on demand. It is safe for concurrent use.
type client struct {
	address  string
	database uint64
	options  []redigo.DialOption
	secrets  redact.Redactor
	pool     *login.Pool[redigo.Conn]
	pinned   redigo.Conn // if set, the only connection to use
}

// newClient parses a URL. If it is secret, errors contain no part of it, and otherwise no password.
func newClient(address string, secret bool, config *tls.Config, logins *login.Registry) (*client, error) {
	invalid := func(problem string) (*client, error) {
		return nil, errs.New(errs.Invalid, "invalid Redis URL: %s", problem)
	}
	u, err := url.Parse(address)
	if err != nil || u.Hostname() == "" || u.Scheme != "redis" && u.Scheme != "rediss" {
		return invalid("it must start with redis:// or rediss:// and a host, and special characters in a password must be percent-encoded")
	}
	password, hasPassword := u.User.Password()
	database, err := strconv.ParseUint(cmp.Or(strings.TrimPrefix(u.Path, "/"), "0"), 10, 31)
	switch {
	case err != nil || u.RawQuery != "" || u.Fragment != "":
		return invalid("only a database number may follow the host, as in redis://cache:6379/0")
	case u.User != nil && (!hasPassword || password == ""):
		return invalid("the credentials are incomplete; write user:password@, or :password@ for the default user")
	case config != nil && u.Scheme != "rediss":
		return invalid("it must start with rediss://, because to.redis.tls is set")
	}
	c := &client{
		address: net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "6379")), database: database,
		secrets: redact.Of(redact.Passwords(address)...),
		options: []redigo.DialOption{
			redigo.DialUsername(u.User.Username()), redigo.DialPassword(password),
			redigo.DialReadTimeout(commandTimeout), redigo.DialWriteTimeout(commandTimeout),
		},
	}
	if u.Scheme == "rediss" {
		c.options = append(c.options, dialTLS(u.Hostname(), config))
	}
	if secret {
		c.secrets = redact.Of(address)
	}
	account := fmt.Sprintf("%s %s %q", u.Scheme, c.address, u.User.Username())
	c.pool = login.NewPool(login.PoolConfig[redigo.Conn]{
		Account: logins.Account(login.Credential{Account: account, Secret: password}, c.rejectionReason),
		Dial:    c.connect,
		Close:   func(conn redigo.Conn) { _ = conn.Close() }, // nothing is buffered
		Size:    maxConnections,
		MaxAge:  subscription.MaxConnAge,
		MaxIdle: subscription.MaxConnAge,
	})
	return c, nil
}

// loginRejection matches the replies to a wrong password, a missing one, and one that the server does not expect.
var loginRejection = regexp.MustCompile(`^(WRONGPASS|NOAUTH|ERR AUTH) `)

// rejectionReason returns the server's reply if it has rejected a login, and otherwise "".
func (c *client) rejectionReason(err error) string {
	var reply redigo.Error
	if !errors.As(err, &reply) || !loginRejection.MatchString(string(reply)) {
		return ""
	}
	return c.secrets.Redact(string(reply))
}

// dialTLS returns the option for a TLS connection. Unlike the library's own handshake, it ends with the context.
func dialTLS(host string, config *tls.Config) redigo.DialOption {
	config = cmp.Or(config.Clone(), &tls.Config{})
	config.ServerName = cmp.Or(config.ServerName, host)
	return redigo.DialContextFunc(func(ctx context.Context, network, address string) (net.Conn, error) {
		plain, err := new(net.Dialer).DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		// Give up before the caller does, so that an apply reports a wrong URL instead of retrying a slow server.
		deadline, _ := ctx.Deadline() // set by connect
		ctx, cancel := context.WithTimeout(ctx, time.Until(deadline)*3/4)
		defer cancel()
		conn := tls.Client(plain, config)
		if err = conn.HandshakeContext(ctx); err == nil {
			return conn, nil
		}
		_ = plain.Close() // nothing is buffered
		if ctx.Err() != nil {
			return nil, errors.New("the server did not answer the TLS handshake; if it does not use TLS, change rediss:// to redis://")
		}
		return nil, fmt.Errorf("the TLS handshake failed: %w", err)
	})
}

// withConn calls f with a connection, and classifies its error. The connection is closed after any error, so that the
// next call resolves the host again and finds the new primary after a failover.
func (c *client) withConn(ctx context.Context, f func(redigo.Conn) error) (err error) {
	if c.pinned != nil {
		return c.failure(f(c.pinned))
	}
	conn, err := c.pool.Acquire(ctx)
	if err != nil {
		return c.failure(fmt.Errorf("cannot connect to Redis: %w", err))
	}
	reusable := false
	defer func() { conn.Release(reusable) }()
	err = f(conn.Conn)
	reusable = err == nil
	return c.failure(err)
}

// do runs one command that writes nothing.
func (c *client) do(ctx context.Context, command string, args ...any) (reply any, err error) {
	err = c.withConn(ctx, func(conn redigo.Conn) (err error) {
		reply, err = redigo.DoContext(conn, ctx, command, args...)
		return err
	})
	return reply, err
}

// connect opens a connection to a supported server.
func (c *client) connect(ctx context.Context) (redigo.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	conn, err := redigo.DialContext(ctx, "tcp", c.address, c.options...)
	if err != nil {
		return nil, err
	}
	hello, err := redigo.Values(redigo.DoContext(conn, ctx, "HELLO", 2)) // unlike INFO, it needs no permission
	if err == nil {
		err = checkServer(hello)
	}
	if err == nil && c.database != 0 {
		_, err = redigo.DoContext(conn, ctx, "SELECT", c.database)
	}
	if err != nil {
		_ = conn.Close() // nothing is buffered
		return nil, err
	}
	return conn, nil
}

// checkServer rejects an unsupported server, given its reply to HELLO.
func checkServer(hello []any) error {
	var server struct {
		Version string `redis:"version"`
		Mode    string `redis:"mode"`
		Role    string `redis:"role"`
	}
	if err := redigo.ScanStruct(hello, &server); err != nil {
		return err
	}
	major, _, _ := strings.Cut(server.Version, ".")
	switch n, _ := strconv.Atoi(major); {
	case server.Mode == "cluster":
		return errors.New("the server is part of a Redis Cluster, which is not supported because a checkpoint cannot be " +
			"written atomically with the keys of other slots; use a server with cluster mode disabled")
	case server.Mode == "sentinel":
		return errors.New("the server is a Sentinel; use an address that leads to the primary")
	case server.Role == "replica":
		return errors.New("the server is a replica; use an address that leads to the primary")
	case n < minVersion:
		return fmt.Errorf("the server has version %.20s; upgrade it to version %d or later", server.Version, minVersion)
	}
	return nil
}

// failure classifies an error. No reply depends on an event's values, so each one is a fault of the sink.
func (c *client) failure(err error) error {
	if subscription.IsClassified(err) {
		return err
	}
	f := &subscription.Failure{Fault: subscription.FaultSink, Message: c.secrets.Redact(err.Error())}
	f.LoginRejected = login.IsRejected(err)
	if reply := redigo.Error(""); errors.As(err, &reply) {
		code, _, _ := strings.Cut(string(reply), " ")
		f.Code, f.Message = code, strings.Replace(f.Message, code+" ", "", 1)
	}
	return f
}

// Close closes the connections.
func (c *client) Close() { c.pool.Close() }

// Account implements login.Holder.
func (c *client) Account() *login.Account { return c.pool.Account() }
