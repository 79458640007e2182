package node

import (
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// minReservedFiles and maxReservedFiles bound the number of file descriptors that are reserved for segments, index
	// tables and peer connections. Within these bounds, a third of the process limit is reserved.
	fewestFiles = 64
	mostFiles   = 1024
	// rejectLogInterval is the minimum time between warnings about rejected connections.
	reportRefusedEvery = time.Minute
)

// connLimiter limits the total number of client connections across all listeners, so that the event log never runs out
// of file descriptors.
type connections struct {
	limit int64
	log   *slog.Logger
	open  atomic.Int64

	mu      sync.Mutex
	refused int
	logged  time.Time
}

// newConnLimiter returns a limiter for a process whose open file limit is files. Zero means unlimited.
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

// wrap returns a listener whose connections count toward the limit.
func (c *connections) within(l net.Listener) net.Listener { return &countedListener{l, c} }

type countedListener struct {
	net.Listener
	connections *connections
}

// Accept returns the next connection within the limit. It closes excess connections immediately, because their clients
// would otherwise wait indefinitely for a response.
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
