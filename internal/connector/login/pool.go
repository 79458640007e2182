package login

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
)

// shareTimeout limits how long a caller whose login is rejected waits for a connection that is in use.
const shareTimeout = 10 * time.Second

// PoolConfig describes the connections of a Pool.
type PoolConfig[C any] struct {
	Account *Account
	Dial    func(context.Context) (C, error)
	Close   func(C)
	// Alive reports whether a connection still works after it has been idle for the given time. It may be nil.
	Alive func(ctx context.Context, conn C, idle time.Duration) bool
	// Size limits the connections in use.
	Size int
	// MaxAge is the age at which a connection is replaced, and MaxIdle the time after which an unused one is closed.
	MaxAge, MaxIdle time.Duration
	// AgeJitter is the limit of a random extension of each connection's MaxAge.
	AgeJitter time.Duration
	// MinOpen and MinIdle are the numbers of connections that the pool opens in advance, every FillInterval.
	MinOpen, MinIdle int
	FillInterval     time.Duration
}

// Pool is a connection pool that continues to work while logins are rejected. Unlike the pools of the drivers, it keeps
// its last connection until the replacement has logged in, and shares the remaining connections if it cannot grow.
// It is safe for concurrent use.
type Pool[C any] struct {
	config      PoolConfig[C]
	slots       chan struct{}
	stopFilling context.CancelFunc

	mu         sync.Mutex
	idle       []*Pooled[C] // the most recently used one is last
	open       int          // idle or in use
	generation int          // increased by Reset
	closed     bool
	changed    chan struct{} // closed when a connection becomes idle or is closed; nil if no caller waits
}

// Pooled is a connection of a Pool.
type Pooled[C any] struct {
	Conn C

	pool                 *Pool[C]
	generation           int
	openedAt, releasedAt time.Time
	jitter               time.Duration
	idleTimer            *time.Timer
}

// NewPool returns a pool, without waiting for any connection. The caller must close it.
func NewPool[C any](config PoolConfig[C]) *Pool[C] {
	ctx, cancel := context.WithCancel(context.Background())
	p := &Pool[C]{config: config, slots: make(chan struct{}, config.Size), stopFilling: cancel}
	if config.MinOpen > 0 || config.MinIdle > 0 {
		go p.keepFilled(ctx)
	}
	return p
}

// keepFilled opens the minimum number of connections until ctx is done.
func (p *Pool[C]) keepFilled(ctx context.Context) {
	defer errs.Contain(ctx)
	for ctx.Err() == nil {
		added := p.fillOne(ctx)
		if !added {
			_ = retry.Sleep(ctx, p.config.FillInterval) // the loop checks ctx
		}
	}
}

// fillOne opens a connection if the pool has too few, and reports whether it did. Acquire reports failed logins.
func (p *Pool[C]) fillOne(ctx context.Context) bool {
	p.mu.Lock()
	wanted := p.surplus() < 0 && p.open < p.config.Size
	p.mu.Unlock()
	if !wanted {
		return false
	}
	reserved := p.tryReserve()
	if !reserved {
		return false
	}
	c, err := p.dial(ctx)
	if err != nil {
		<-p.slots
		return false
	}
	c.Release(p.Connections() <= p.config.Size) // callers may have connected meanwhile
	return true
}

// tryReserve takes a slot if one is free, and reports whether it did.
func (p *Pool[C]) tryReserve() bool {
	select {
	case p.slots <- struct{}{}:
		return true
	default:
		return false
	}
}

// surplus returns the number of idle connections beyond the minimum. The pool must be locked.
func (p *Pool[C]) surplus() int { return min(p.open-p.config.MinOpen, len(p.idle)-p.config.MinIdle) }

// Account implements Holder.
func (p *Pool[C]) Account() *Account { return p.config.Account }

// Acquire returns a connection, which the caller must release.
func (p *Pool[C]) Acquire(ctx context.Context) (c *Pooled[C], err error) {
	select {
	case p.slots <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	defer func() {
		if c == nil {
			<-p.slots
		}
	}()
	deadline := time.Now().Add(shareTimeout)
	for ctx.Err() == nil {
		c, err = p.next(ctx)
		if !IsRejected(err) || !p.awaitIdle(ctx, deadline) {
			return c, err
		}
	}
	return nil, ctx.Err()
}

// next returns an idle connection or a new one. It also logs in when a retry is due, because using an open connection
// does not show that the credential works.
func (p *Pool[C]) next(ctx context.Context) (*Pooled[C], error) {
	c := p.takeIdle()
	for c != nil && p.config.Alive != nil && !p.config.Alive(ctx, c.Conn, time.Since(c.releasedAt)) {
		p.discard(c, 0)
		if ctx.Err() != nil { // every other connection would fail its check too
			return nil, ctx.Err()
		}
		c = p.takeIdle()
	}
	if c == nil {
		return p.dial(ctx)
	}
	if p.config.Account.status().inDoubt {
		return p.replace(ctx, c)
	}
	if time.Since(c.openedAt)-c.jitter < p.config.MaxAge {
		return c, nil
	}
	return p.renew(ctx, c)
}

// renew replaces a connection that has reached its age. If the pool is full, it closes old first to stay within Size,
// unless old is the last one.
func (p *Pool[C]) renew(ctx context.Context, old *Pooled[C]) (*Pooled[C], error) {
	p.mu.Lock()
	reserved := len(p.slots)+len(p.idle) < p.config.Size && p.tryReserve()
	p.mu.Unlock()
	if reserved {
		defer func() { <-p.slots }()
		return p.replace(ctx, old)
	}
	wasSpare := p.discard(old, 1)
	if wasSpare {
		return p.dial(ctx)
	}
	return p.replace(ctx, old)
}

// replace returns a new connection instead of old, or old if the login is rejected. If ctx ends first, old stays in the
// pool. After any other failure, it is closed, because the address may no longer lead to its server.
func (p *Pool[C]) replace(ctx context.Context, old *Pooled[C]) (*Pooled[C], error) {
	c, err := p.dial(ctx)
	if IsRejected(err) {
		return old, nil
	}
	if err != nil && ctx.Err() != nil {
		p.put(old, true)
		return nil, err
	}
	p.discard(old, 0)
	if err == nil || errors.As(err, new(net.Error)) {
		return c, err
	}
	return p.dial(ctx) // old may have taken the last connection that the server allows
}

func (p *Pool[C]) dial(ctx context.Context) (*Pooled[C], error) {
	conn, err := Connect(ctx, p.config.Account, p.config.Dial)
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.open++
	jitter := rand.N(max(p.config.AgeJitter, 1))
	return &Pooled[C]{Conn: conn, jitter: jitter, pool: p, generation: p.generation, openedAt: time.Now()}, nil
}

// takeIdle removes the most recently used idle connection. It returns nil if there is none.
func (p *Pool[C]) takeIdle() *Pooled[C] {
	p.mu.Lock()
	defer p.mu.Unlock()
	last := len(p.idle) - 1
	if last < 0 {
		return nil
	}
	c := p.idle[last]
	p.idle = slices.Delete(p.idle, last, last+1)
	c.idleTimer.Stop()
	return c
}

// awaitIdle waits until a connection may be idle. It returns false if none can be expected.
func (p *Pool[C]) awaitIdle(ctx context.Context, deadline time.Time) bool {
	p.mu.Lock()
	if p.changed == nil {
		p.changed = make(chan struct{})
	}
	idle, open, changed := len(p.idle), p.open, p.changed
	p.mu.Unlock()
	if idle > 0 || open == 0 {
		return idle > 0
	}
	select {
	case <-changed:
		return true
	case <-time.After(time.Until(deadline)):
	case <-ctx.Done():
	}
	return false
}

// notify wakes the callers in awaitIdle. The pool must be locked.
func (p *Pool[C]) notify() {
	if p.changed != nil {
		close(p.changed)
		p.changed = nil
	}
}

// discard closes a connection that is not idle, unless fewer than keep would remain. It reports whether it did.
func (p *Pool[C]) discard(c *Pooled[C], keep int) bool {
	p.mu.Lock()
	closing := p.open > keep
	if closing {
		p.open--
		p.notify()
	}
	p.mu.Unlock()
	if closing {
		p.config.Close(c.Conn)
	}
	return closing
}

// Release returns the connection to its pool, or closes it if it is not reusable.
func (c *Pooled[C]) Release(reusable bool) {
	c.pool.put(c, reusable)
	<-c.pool.slots
}

// put makes a connection idle, or closes it.
func (p *Pool[C]) put(c *Pooled[C], reusable bool) {
	p.mu.Lock()
	reusable = reusable && !p.closed && c.generation == p.generation
	if reusable {
		c.releasedAt = time.Now()
		c.idleTimer = time.AfterFunc(p.config.MaxIdle, p.expire)
		p.idle = append(p.idle, c)
		p.notify()
	}
	p.mu.Unlock()
	if !reusable {
		p.discard(c, 0)
	}
}

// expire closes the surplus connections that have reached MaxIdle. It keeps the last idle one while a caller has a slot
// but no connection, because that caller's login may be rejected.
func (p *Pool[C]) expire() {
	defer errs.Contain(context.Background())
	p.closeIdle(func(c *Pooled[C]) bool {
		if p.surplus() <= 0 || time.Since(c.releasedAt) < p.config.MaxIdle {
			return false
		}
		isFallback := len(p.idle) == 1 && len(p.slots) > p.open-len(p.idle)
		if isFallback {
			c.idleTimer.Reset(p.config.MaxIdle)
		}
		return !isFallback
	})
}

// closeIdle closes idle connections, the least recently used first, while selected returns true. It calls selected with
// the pool locked.
func (p *Pool[C]) closeIdle(selected func(*Pooled[C]) bool) {
	var expired []*Pooled[C]
	p.mu.Lock()
	for len(p.idle) > 0 && selected(p.idle[0]) {
		p.open--
		expired = append(expired, p.idle[0])
		p.idle = slices.Delete(p.idle, 0, 1)
	}
	p.mu.Unlock()
	for _, c := range expired {
		c.idleTimer.Stop()
		p.config.Close(c.Conn)
	}
}

// Reset closes the idle connections now, and the others when they are released.
func (p *Pool[C]) Reset() {
	p.mu.Lock()
	p.generation++
	p.mu.Unlock()
	p.closeIdle(func(*Pooled[C]) bool { return true })
}

// Close is like Reset, but the pool keeps no connections afterwards.
func (p *Pool[C]) Close() {
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	p.stopFilling()
	p.Reset()
}

// Connections returns the number of open connections.
func (p *Pool[C]) Connections() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.open
}
