package node

import (
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// fewestFiles and mostFiles bound the file descriptors that are kept back from clients: segments, index tables, the
	// connections to other nodes. Between the two it is a third of what the process may have.
	fewestFiles = 64
	mostFiles   = 1024
	// reportRefusedEvery is how often the log says that connections are refused.
	reportRefusedEvery = time.Minute
)

// connections bounds how many clients are connected to all doors together, so that the log always finds a file
// descriptor.
type connections struct {
	limit int64
	log   *slog.Logger
	open  atomic.Int64

	mu      sync.Mutex
	refused int
	logged  time.Time
}

// newConnections returns the bound for a process that may have so many files open; 0: there is no limit.
func newConnections(files uint64, log *slog.Logger) *connections {
	return &connections{limit: clientsAmong(files), log: log}
}

func clientsAmong(files uint64) int64 {
	if files == 0 || files > 1<<40 { // RLIM_INFINITY differs between systems
		return 1 << 40
	}
	n := int64(files)
	return max(n-min(max(n/3, fewestFiles), mostFiles), 1)
}

// within returns l with its connections counted.
func (c *connections) within(l net.Listener) net.Listener { return &countedListener{l, c} }

type countedListener struct {
	net.Listener
	connections *connections
}

// Accept closes connections beyond the limit at once: a client that waits for an answer would not learn that there is
// none.
func (l *countedListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if l.connections.open.Add(1) <= l.connections.limit {
			return &countedConn{Conn: conn, connections: l.connections}, nil
		}
		l.connections.open.Add(-1)
		_ = conn.Close()
		l.connections.refuse()
	}
}

func (c *connections) refuse() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.refused++
	if !c.logged.IsZero() && time.Since(c.logged) < reportRefusedEvery {
		return
	}
	c.log.Warn("rejecting client connections because the open file limit was reached; raise the limit, for example with LimitNOFILE",
		"connections", c.open.Load(), "most", c.limit, "refused", c.refused)
	c.refused, c.logged = 0, time.Now()
}

type countedConn struct {
	net.Conn
	connections *connections
	closed      atomic.Bool
}

func (c *countedConn) Close() error {
	if !c.closed.Swap(true) {
		defer c.connections.open.Add(-1)
	}
	return c.Conn.Close()
}
