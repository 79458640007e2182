package readside

import (
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/subscription"
)

// maxTagsPerConn is the number of tags that share a connection. It is high enough to batch their writes, and below a
// server's limit on concurrent streams, so that no call waits for another.
const maxTagsPerConn = 32

// connPool shares gRPC connections to read handlers.
type connPool struct {
	keepalive chiefofstate.Keepalive

	mu  sync.Mutex
	all []*connection
}

// connection is a reference-counted connection shared by several tags.
type connection struct {
	*grpc.ClientConn
	to     chiefofstate.Handler
	tags   int
	opened time.Time
}

// acquire returns a connection to a handler. The caller must release it. It shares only recent connections, so that a
// sink that renews its handler does not receive the same one again.
func (c *connPool) acquire(to chiefofstate.Handler) (*connection, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, one := range c.all {
		if one.to == to && one.tags < maxTagsPerConn && time.Since(one.opened) < subscription.MaxConnAge/2 {
			one.tags++
			return one, nil
		}
	}
	conn, err := to.Dial(c.keepalive)
	if err != nil {
		return nil, err
	}
	one := &connection{conn, to, 1, time.Now()}
	c.all = append(c.all, one)
	return one, nil
}

// release returns a connection to the pool, and closes it when its last tag is released.
func (c *connPool) release(one *connection) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if one.tags--; one.tags == 0 {
		c.all = slices.DeleteFunc(c.all, func(other *connection) bool { return other == one })
		_ = one.Close()
	}
}
