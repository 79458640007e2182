package node

import (
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

const (
	// minReservedFiles and maxReservedFiles bound the number of file descriptors that are reserved for segments, index
	// tables and peer connections. Within these bounds, a third of the process limit is reserved.
	minReservedFiles = 64
	maxReservedFiles = 1024
	// rejectLogInterval is the minimum time between warnings about rejected connections.
	rejectLogInterval = time.Minute
)

// connLimiter limits the total number of client connections across all listeners, so that the event log never runs out
// of file descriptors.
type connLimiter struct {
	limit int64
	log   *slog.Logger
	open  atomic.Int64
	// accepted is called for each new connection, with an error if it was refused.
	accepted func(error)

	mu       sync.Mutex
	rejected int
	logged   time.Time
}

// newConnLimiter returns a limiter for a process whose open file limit is files. Zero means unlimited.
func newConnLimiter(files uint64, log *slog.Logger) *connLimiter {
	return &connLimiter{limit: maxClientConnections(files), log: log, accepted: func(error) {}}
}

func maxClientConnections(files uint64) int64 {
	if files == 0 || files > 1<<40 { // RLIM_INFINITY differs between systems
		return 1 << 40
	}
	n := int64(files)
	return max(n-min(max(n/3, minReservedFiles), maxReservedFiles), 1)
}

// wrap returns a listener whose connections count toward the limit.
func (c *connLimiter) wrap(l net.Listener) net.Listener { return &countedListener{l, c} }

type countedListener struct {
	net.Listener
	connections *connLimiter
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
			l.connections.accepted(nil)
			return &countedConn{Conn: conn, connections: l.connections}, nil
		}
		l.connections.open.Add(-1)
		_ = conn.Close()
		l.connections.recordRejection()
	}
}

func (c *connLimiter) recordRejection() {
	c.accepted(errs.New(errs.Busy, "the open file limit allows only %d client connections; raise it, for example with "+
		"LimitNOFILE", c.limit).With("reason", "open_file_limit"))
	c.mu.Lock()
	defer c.mu.Unlock()
	c.rejected++
	if !c.logged.IsZero() && time.Since(c.logged) < rejectLogInterval {
		return
	}
	c.log.Warn("rejecting client connections because the open file limit was reached; raise the limit, for example with LimitNOFILE",
		"connections", c.open.Load(), "most", c.limit, "refused", c.rejected)
	c.rejected, c.logged = 0, time.Now()
}

type countedConn struct {
	net.Conn
	connections *connLimiter
	closed      atomic.Bool
	expiry      atomic.Pointer[time.Timer] // set by closeAfter
}

// closeAfter closes a client connection after a delay. conn is a countedConn, or wraps one and has a NetConn method.
func closeAfter(conn net.Conn, delay time.Duration) {
	switch c := conn.(type) {
	case *countedConn:
		timer := time.AfterFunc(delay, func() { _ = conn.Close() })
		if c.expiry.Store(timer); c.closed.Load() {
			timer.Stop()
		}
	case interface{ NetConn() net.Conn }:
		closeAfter(c.NetConn(), delay)
	}
}

func (c *countedConn) Close() error {
	if !c.closed.Swap(true) {
		defer c.connections.open.Add(-1)
	}
	if timer := c.expiry.Load(); timer != nil {
		timer.Stop()
	}
	return c.Conn.Close()
}
