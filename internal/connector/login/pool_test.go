package login

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// use holds a connection for a while, and returns its age when it was acquired.
func use(ctx context.Context, p *Pool[time.Time], duration time.Duration) (time.Duration, error) {
	c, err := p.Acquire(ctx)
	if err != nil {
		return 0, err
	}
	defer c.Release(true)
	age := time.Since(c.Conn)
	<-time.After(duration)
	return age, nil
}

func TestPoolServesAllLanesWhileLoginsAreRejected(t *testing.T) {
	forSeeds(t, 5, func(t *testing.T, random *rand.Rand) {
		c := newCluster(1)
		config := c.poolConfig(0, "old")
		var closed atomic.Int32
		config.Close = func(time.Time) { closed.Add(1) }
		p := NewPool(config)
		for phase, password := range []string{"old", "new", "old"} {
			c.setPassword(password)
			config.Account.Retry()
			var lanes sync.WaitGroup
			for range 1 + phase*4 {
				work := time.Duration(1+random.IntN(200)) * time.Millisecond
				lanes.Go(func() {
					for range 120 {
						age, err := use(t.Context(), p, work)
						if err != nil || password == "old" && age > config.MaxAge {
							t.Errorf("phase %d: got %v and the age %s, want a connection, renewed if possible", phase, err, age)
							return
						}
						<-time.After(time.Second)
					}
				})
			}
			lanes.Wait()
		}
		<-time.After(config.MaxIdle)
		if open := c.accepted - int(closed.Load()); open != 0 || p.Connections() != 0 {
			t.Errorf("an unused pool has %d connections and reports %d, want 0", open, p.Connections())
		}
	})
}

func TestPoolDropsAConnectionUnlessItsReplacementIsRejected(t *testing.T) {
	unreachable := &net.OpError{Op: "dial", Err: errors.New("connection refused")}
	for name, c := range map[string]struct {
		dialErr, want error
		dead          bool
	}{
		"connection limit":  {dialErr: errors.New("too many connections")},
		"unreachable":       {dialErr: unreachable, want: unreachable},
		"dead and rejected": {dialErr: errDenied, want: errDenied, dead: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				config, results := newCluster(1).poolConfig(0, "old"), []error{nil, c.dialErr, nil}
				config.MaxAge = time.Second
				config.Alive = func(context.Context, time.Time, time.Duration) bool { return !c.dead }
				config.Dial = func(context.Context) (_ time.Time, err error) {
					err, results = results[0], results[1:]
					return time.Now(), err
				}
				p := NewPool(config)
				defer p.Close()
				for _, want := range []error{nil, c.want} {
					age, err := use(t.Context(), p, config.MaxAge)
					if !errors.Is(err, want) || age != 0 {
						t.Errorf("got %v and the age %s, want %v and no reuse", err, age, want)
					}
				}
			})
		})
	}
}

func TestPoolKeepsItsMinimum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(1)
		config := c.poolConfig(0, "old")
		config.MinOpen, config.FillInterval = 3, time.Minute
		p := NewPool(config)
		defer p.Close()
		for range 2 {
			<-time.After(100 * time.Second)
			if got := p.Connections(); got != 3 {
				t.Errorf("%d connections, want 3", got)
			}
			p.Reset()
		}
	})
}

// agedPool returns a pool whose idle connections are due for replacement.
func agedPool(t *testing.T, config PoolConfig[time.Time], connections int) *Pool[time.Time] {
	p := NewPool(config)
	t.Cleanup(p.Close)
	var users sync.WaitGroup
	for range connections {
		users.Go(func() {
			if _, err := use(t.Context(), p, config.MaxAge); err != nil {
				t.Error(err)
			}
		})
	}
	users.Wait()
	return p
}

// The verification of a mirror holds a connection for a long time, so the lanes cannot share that one.
func TestPoolKeepsAConnectionWhileAnotherIsInUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(1)
		p := agedPool(t, c.poolConfig(0, "old"), 2)
		reader, err := p.Acquire(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer reader.Release(true)
		c.setPassword("new")
		if _, err := use(t.Context(), p, 0); err != nil {
			t.Errorf("got %v, want the old connection", err)
		}
	})
}

// An idle connection is no substitute for the one that is being renewed, because it may be dead,
// or go to a long reader.
func TestPoolKeepsAnAgedConnectionAlthoughAnotherIsIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(1)
		config := c.poolConfig(0, "old")
		checks := 0
		config.Alive = func(context.Context, time.Time, time.Duration) bool {
			checks++
			return checks == 1
		}
		p := agedPool(t, config, 2)
		c.setPassword("new")
		if _, err := use(t.Context(), p, 0); err != nil {
			t.Errorf("got %v, want the connection that passed its check", err)
		}
	})
}

func TestCanceledCallerLeavesWorkingConnectionsOpen(t *testing.T) {
	for step, connections := range map[string]int{"login": 1, "ping": 2} {
		t.Run(step, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(1)
				caller, cancel := context.WithCancel(t.Context())
				defer cancel()
				survives := func(ctx context.Context, current string) bool {
					if ctx == caller && current == step {
						cancel()
					}
					return ctx.Err() == nil
				}
				config := c.poolConfig(0, "old")
				dial := config.Dial
				config.Alive = func(ctx context.Context, _ time.Time, _ time.Duration) bool { return survives(ctx, "ping") }
				config.Dial = func(ctx context.Context) (time.Time, error) {
					if !survives(ctx, "login") {
						return time.Time{}, ctx.Err()
					}
					return dial(ctx)
				}
				p := agedPool(t, config, connections)
				c.setPassword("new")
				if _, err := use(caller, p, 0); !errors.Is(err, context.Canceled) {
					t.Errorf("got %v, want the cancellation", err)
				}
				if _, err := use(t.Context(), p, 0); err != nil {
					t.Errorf("got %v, want an old connection", err)
				}
			})
		})
	}
}

// Connections that were opened together are due for replacement and expiry at about the same time.
func TestSpareConnectionDoesNotExpireDuringALogin(t *testing.T) {
	for name, password := range map[string]string{"rejected": "new", "accepted": "old"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(1)
				config := c.poolConfig(0, "old")
				p := agedPool(t, config, 2)
				c.setPassword(password)
				p.mu.Lock()
				expiry := p.idle[0].releasedAt.Add(config.MaxIdle)
				p.mu.Unlock()
				<-time.After(time.Until(expiry) - time.Millisecond)
				conn, err := p.Acquire(t.Context())
				if err != nil {
					t.Fatalf("the pool has lost its connections: %v", err)
				}
				conn.Release(false)
				<-time.After(2 * config.MaxIdle)
				if open := p.Connections(); open != 0 {
					t.Errorf("an unused pool has %d connections, want 0", open)
				}
			})
		})
	}
}
