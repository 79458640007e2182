package login

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/retry"
)

const (
	// turnTimeout limits how long a login that hangs delays the next one.
	turnTimeout = 3 * time.Second
	// consultInterval is how long the agreement of the peers covers further logins, as long as none is rejected.
	consultInterval = 2 * time.Second
	// maxClaimDelay bounds the random pause of a node whose claim has met that of a peer.
	maxClaimDelay = 100 * time.Millisecond
	// rejectionDelay postpones the end of a rejected login. The checks of one apply reach the nodes at slightly different
	// times, and each one that arrived after the rejection would be entitled to a retry.
	rejectionDelay = 250 * time.Millisecond
)

// Attempt is a login in progress.
type Attempt struct {
	account *Account
	began   time.Time
	ended   chan struct{}
	once    sync.Once

	// Registry.mu guards the following fields.
	expires time.Time
	claimed bool
}

// Begin waits for the turn to log in. It returns a *Rejection if no retry is due. Otherwise, the caller must call End.
func (a *Account) Begin(ctx context.Context) (*Attempt, error) {
	t := &Attempt{account: a, began: time.Now(), ended: make(chan struct{})}
	if err := t.takeTurn(ctx); err != nil {
		return nil, err
	}
	if err := t.consultPeers(ctx); err != nil {
		t.release()
		return nil, err
	}
	return t, nil
}

// takeTurn waits until no other login is in progress on this node, or one has succeeded. All logins that have waited for
// a success proceed together, so a burst takes as long as two logins.
func (t *Attempt) takeTurn(ctx context.Context) (err error) {
	for {
		var ended <-chan struct{}
		var remaining time.Duration
		t.account.update(func(e *entry) {
			switch now := time.Now(); {
			case !e.permits(now):
				err = e.err()
			case e.acceptedAt.After(t.began) && !e.inDoubt():
			case e.turn != nil && now.Before(e.turn.expires):
				ended, remaining = e.turn.ended, e.turn.expires.Sub(now)
			default:
				e.turn, t.expires = t, now.Add(turnTimeout)
			}
		})
		if ended == nil {
			return err
		}
		select {
		case <-ended:
		case <-time.After(remaining):
		case <-ctx.Done():
			return errWaiting(ctx)
		}
	}
}

// consultPeers does the same for the other nodes, and learns of their rejections. Each node sets its claim before it
// reads the others, so at least one of two contenders sees the other and withdraws.
func (t *Attempt) consultPeers(ctx context.Context) (err error) {
	a, deadline := t.account, time.Now().Add(turnTimeout)
	for {
		mustConsult := false
		a.update(func(e *entry) {
			t.claimed = true
			mustConsult = e.inDoubt() || e.turn == t && time.Since(e.consultedAt) >= consultInterval
		})
		if !mustConsult {
			return nil
		}
		waited := time.Since(t.began)
		blocks := func(r report) bool { return r.Claimed && r.SinceAccepted >= waited }
		reports := a.registry.exchange(ctx, a.credential)
		contended := slices.ContainsFunc(reports, blocks) && time.Now().Before(deadline)
		a.update(func(e *entry) {
			now := time.Now()
			t.claimed, t.expires = !contended, now.Add(turnTimeout)
			if !e.permits(now) {
				err = e.err()
			} else if !contended {
				e.consultedAt = now
			}
		})
		if err != nil || !contended {
			return err
		}
		if retry.Sleep(ctx, rand.N(maxClaimDelay)) != nil {
			return errWaiting(ctx)
		}
	}
}

func errWaiting(ctx context.Context) error {
	return fmt.Errorf("the server has not answered an earlier login: %w", ctx.Err())
}

// End records the result of the login and returns it, as a *Rejection if it is one. Any other error leaves the state
// unchanged. Only the first call has an effect.
func (t *Attempt) End(ctx context.Context, result error) error {
	t.once.Do(func() {
		defer t.release()
		if t.account != nil {
			result = t.record(context.WithoutCancel(ctx), result)
		}
	})
	return result
}

// record updates the state, and notifies the peers of a new verdict.
func (t *Attempt) record(ctx context.Context, result error) error {
	a, reason := t.account, ""
	if result != nil {
		reason = a.reason(result)
		if reason == "" {
			return result
		}
		time.Sleep(rejectionDelay)
	}
	changed := false
	a.update(func(e *entry) {
		before := e.shared.Sequence
		if result == nil {
			e.acceptedAt = time.Now()
			e.accept(e.acceptedAt)
		} else {
			e.reject(time.Now(), reason, result)
			result = e.own
		}
		changed = e.shared.Sequence != before
	})
	if changed {
		a.registry.exchange(ctx, a.credential)
	}
	return result
}

// release passes the turn on.
func (t *Attempt) release() {
	t.account.update(func(e *entry) {
		if e.turn == t {
			e.turn = nil
		}
	})
	close(t.ended)
}
