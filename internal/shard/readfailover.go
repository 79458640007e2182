package shard

import (
	"context"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// A replica that is cut off from its leader looks like an idle one to a following read. A read with
// event.ReadSpec.Failover therefore has the commit index confirmed while nothing arrives.

const (
	// contactTimeout is how long such a confirmation may take. It outlasts an election.
	contactTimeout = 3 * time.Second
	// contactRetryInterval is the pause after a barrier that a deposed leader has failed.
	contactRetryInterval = 50 * time.Millisecond
)

// contact is the result of confirmContact.
type contact int

const (
	contactConfirmed  contact = iota // a barrier has succeeded
	contactLagging                   // events arrive, but the replica has not caught up
	contactLeaderless                // no other node would serve the read better
	contactLost                      // the read should move to another node
)

// confirmContact attempts a barrier for up to contactTimeout. The result is meaningless if ctx is done.
func (s *Shard) confirmContact(ctx context.Context) contact {
	ctx, cancel := context.WithTimeout(ctx, contactTimeout)
	defer cancel()
	before, _, _ := s.tail.end()
	for ctx.Err() == nil {
		if s.Barrier(ctx) == nil {
			return contactConfirmed
		}
		select {
		case <-s.mail.halted:
			return contactLost
		case <-ctx.Done():
		case <-time.After(contactRetryInterval):
		}
	}
	return s.unconfirmedContact(before)
}

// unconfirmedContact explains why no barrier has succeeded since the log ended at the offset before.
func (s *Shard) unconfirmedContact(before uint64) contact {
	if after, _, _ := s.tail.end(); after > before {
		return contactLagging
	}
	if s.o.OthersMayServe == nil || !s.o.OthersMayServe() {
		return contactLeaderless
	}
	return contactLost
}

func (s *Shard) errContactLost() error {
	return errs.New(errs.NoLeader, "this node's replica of shard %d receives nothing from a leader; "+
		"resume from the last position on another node", s.o.Number)
}

// awaitContact is like Barrier, but fails if the read should move to another node.
func (s *Shard) awaitContact(ctx context.Context) error {
	for {
		switch result := s.confirmContact(ctx); {
		case result == contactConfirmed:
			return nil
		case result == contactLagging, ctx.Err() != nil, !s.Running():
			return s.awaitCatchUp(ctx)
		case result == contactLost:
			return s.errContactLost()
		}
	}
}

// awaitCatchUp waits for a single barrier, because a lagging replica may never reach the commit indexes of newer ones in
// time. It is not the first choice, because a canceled barrier without a deadline stays queued until there is a leader.
func (s *Shard) awaitCatchUp(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	result := make(chan error, 1)
	go func() { result <- s.Barrier(ctx) }()
	for {
		before, _, _ := s.tail.end()
		select {
		case err := <-result:
			return err
		case <-time.After(contactTimeout):
		}
		if s.unconfirmedContact(before) == contactLost {
			return s.errContactLost()
		}
	}
}

// contactCheck is a call of confirmContact that all idle reads share.
type contactCheck struct {
	started time.Time
	done    chan struct{}
	result  contact // valid once done is closed
}

func (c *contactCheck) isOutdated() bool {
	select {
	case <-c.done:
		return time.Since(c.started) >= progressInterval
	default:
		return false
	}
}

// contactChecks holds a shard's newest check.
type contactChecks struct {
	mu     sync.Mutex
	newest *contactCheck
}

// recent returns the newest check, after starting another one if necessary.
func (c *contactChecks) recent(confirm func(context.Context) contact) *contactCheck {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.newest == nil || c.newest.isOutdated() {
		check := &contactCheck{started: time.Now(), done: make(chan struct{})}
		c.newest = check
		go func() {
			check.result = confirm(context.Background())
			close(check.done)
		}()
	}
	return c.newest
}

// checkContact returns an error if an idle read should move to another node. It returns early once grown is closed.
func (s *Shard) checkContact(ctx context.Context, grown <-chan struct{}) error {
	check := s.contacts.recent(s.confirmContact)
	select {
	case <-check.done:
		if check.result == contactLost {
			return s.errContactLost()
		}
	case <-grown:
	case <-ctx.Done():
	}
	return ctx.Err()
}
