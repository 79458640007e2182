package login

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/test/testkit"
)

var errDenied = errors.New("access denied")

// server has one account, and records the rejected logins.
type server struct {
	mu          sync.Mutex
	password    string
	bannedHosts []int
	accepted    int
	rejections  []rejectedLogin
	// failures counts the rejections since the last success, and worst is its maximum.
	failures, worst int
}

type rejectedLogin struct {
	host int
	at   time.Time
}

func (s *server) login(host int, password string) error {
	<-time.After(20 * time.Millisecond)
	s.mu.Lock()
	defer s.mu.Unlock()
	if password == s.password && !slices.Contains(s.bannedHosts, host) {
		s.accepted++
		s.failures = 0
		return nil
	}
	s.rejections = append(s.rejections, rejectedLogin{host, time.Now()})
	s.failures++
	s.worst = max(s.worst, s.failures)
	return errDenied
}

func (s *server) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

func (s *server) setPassword(password string) { s.locked(func() { s.password = password }) }

func (s *server) rejected() (all []rejectedLogin) {
	s.locked(func() { all = slices.Clone(s.rejections) })
	return all
}

// cluster is a set of registries whose nodes log in to one server. Its password is initially "old".
type cluster struct {
	server
	registries []*Registry
	muxes      []atomic.Pointer[peer.Mux]
	partition  atomic.Bool // no node reaches another
}

func newCluster(size int) *cluster {
	c := &cluster{server: server{password: "old"}, muxes: make([]atomic.Pointer[peer.Mux], size)}
	for host := range size {
		c.registries = append(c.registries, NewRegistry())
		c.restart(host)
	}
	return c
}

// restart erases a node's memory.
func (c *cluster) restart(host int) {
	mux := &peer.Mux{}
	c.registries[host].Join(mux, func(ctx context.Context, method string, body []byte) (all []peer.Result[peer.Raw]) {
		if c.partition.Load() {
			<-ctx.Done()
			return nil
		}
		for other := range c.muxes {
			if other != host {
				<-time.After(time.Millisecond)
				response, err := c.muxes[other].Load().Serve(ctx, method, body)
				all = append(all, peer.Result[peer.Raw]{Response: response, Err: err})
			}
		}
		return all
	}, time.Minute)
	c.muxes[host].Store(mux)
}

func (c *cluster) account(host int, password string) *Account {
	return c.registries[host].Account(Credential{Account: "app", Secret: password}, func(err error) string {
		if errors.Is(err, errDenied) {
			return err.Error()
		}
		return ""
	})
}

// poolConfig returns the configuration of a sink's pool. A connection is the time at which it was opened.
func (c *cluster) poolConfig(host int, password string) PoolConfig[time.Time] {
	return PoolConfig[time.Time]{
		Account: c.account(host, password),
		Dial: func(context.Context) (time.Time, error) {
			err := c.login(host, password)
			return time.Now(), err
		},
		Close: func(time.Time) {},
		Size:  4, MaxAge: 30 * time.Second, MaxIdle: 25 * time.Second,
	}
}

func (c *cluster) connect(ctx context.Context, host int, password string) error {
	config := c.poolConfig(host, password)
	_, err := Connect(ctx, config.Account, config.Dial)
	return err
}

// forSeeds runs a test in virtual time for several seeds.
func forSeeds(t *testing.T, count int, test func(*testing.T, *rand.Rand)) {
	for i := range testkit.Seeds(count) {
		seed := testkit.Seed() + uint64(i)
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t, rand.New(rand.NewPCG(seed, 0))) })
		})
	}
}
