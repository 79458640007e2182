package builds

import (
	"context"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testkit"
)

var quiet = slog.New(slog.DiscardHandler)

// userV1 is the command and the event of every build, and the state of the first.
type userV1 struct {
	Email  string         `json:"email"`
	Credit client.Decimal `json:"credit,omitempty"`
	Joined time.Time      `json:"joined"`
}

type userV2 struct {
	userV1
	Nick string `json:"nick"`
}

func usersOf[S any](version uint32, stateOf func(userV1) S) *client.Entity[S, userV1, userV1] {
	return &client.Entity[S, userV1, userV1]{
		Kind: "user", StateVersion: version,
		Commands: client.Commands[userV1]{"Change": {}}, Events: client.Events[userV1]{"Changed": {0: {}}},
		Decide: func(_ S, c userV1, _ *client.About) (client.Decision[userV1], error) {
			return client.Decision[userV1]{Events: []userV1{c}}, nil
		},
		Fold: func(_ S, e userV1) S { return stateOf(e) },
	}
}

func withNick(u userV1) userV2 { return userV2{u, "nick:" + u.Email} }

var (
	usersV1 = usersOf(1, func(u userV1) userV1 { return u })
	usersV2 = usersOf(2, withNick)
)

// program holds the arguments of client.Start.
type program struct {
	options client.Options
	service client.Service
	opts    []client.StartOption
}

func newProgram(t testing.TB, addr string, kind client.Kind, resources ...string) program {
	p := program{
		options: client.Options{Addrs: []string{addr}, Dial: testkit.Dialer(t), Logger: quiet, Timeout: testkit.Timeout},
		service: client.Service{Name: "club", Kinds: []client.Kind{kind}},
	}
	for _, text := range resources {
		p.opts = append(p.opts, client.WithResources(text))
	}
	return p
}

func (p program) asWebTier() program {
	p.opts = append([]client.StartOption{client.WithoutServing()}, p.opts...)
	return p
}

func (p program) tryStart(ctx context.Context, t testing.TB) (*client.Client, error) {
	db, err := client.Start(ctx, p.options, p.service, p.opts...)
	if err == nil {
		t.Cleanup(func() { _ = db.Close() })
	}
	return db, err
}

func (p program) start(t testing.TB) *client.Client {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	db, err := p.tryStart(ctx, t)
	if err != nil {
		t.Fatal(err)
	}
	return db
}

// fragileNetwork breaks all of a program's connections in place of its nth write.
type fragileNetwork struct {
	t          *testing.T
	writesLeft atomic.Int64
	kill       func() // if set, it is called, and the program cannot reconnect
	conns      sync.Map
}

func (f *fragileNetwork) isBroken() bool { return f.writesLeft.Load() <= 0 }

func (f *fragileNetwork) dial(ctx context.Context, addr string) (net.Conn, error) {
	if f.kill != nil && f.isBroken() {
		return nil, net.ErrClosed
	}
	conn, err := testkit.Dialer(f.t)(ctx, addr)
	if err != nil {
		return nil, err
	}
	f.conns.Store(conn, nil)
	return fragileConn{conn, f}, nil
}

type fragileConn struct {
	net.Conn
	network *fragileNetwork
}

func (c fragileConn) Write(data []byte) (int, error) {
	if c.network.writesLeft.Add(-1) == 0 {
		for conn := range c.network.conns.Range {
			_ = conn.(net.Conn).Close()
		}
		if c.network.kill != nil {
			c.network.kill()
		}
	}
	return c.Conn.Write(data)
}
