package redis

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	redigo "github.com/gomodule/redigo/redis"

	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

// A rebuild fills shadow keys. One script cannot replace all live keys without blocking the server, so the switch has
// three steps:
//
//  1. One transaction transfers the checkpoints, ends the rebuild and sets switchField, which fences all lanes.
//  2. Batches of live keys are overwritten with their shadow keys, or deleted if they have none. This is idempotent.
//  3. switchField is cleared, and the shadow keys are deleted.
//
// Any lane that finds switchField set performs the last two steps, so they survive a crash and a failover.

const (
	// switchField is the field of the checkpoint hash that holds the ID of the rebuild whose switch is in progress.
	switchField = "@switch"
	// The field that is named after a rebuild's ID has one of these values once the rebuild has ended.
	switched, abandoned = "switched", "abandoned"

	// lockDuration limits how long a rebuild may take to catch up while the live subscription is locked, and how long a
	// switch is delayed by the crash of the lane that performs it.
	lockDuration = 5 * time.Second
	pollInterval = 20 * time.Millisecond
)

// errLocked is the result of a transaction that a lock has blocked.
var errLocked = &subscription.Failure{Fault: subscription.FaultTransient, Message: "waiting for a rebuild to catch up"}

func lockKey(id string) string { return resource.RedisNamespace + "lock:" + id }

// shadows is the prefix of the shadow keys of all rebuilds.
const shadows = resource.RedisNamespace + "rebuild:"

func shadowOf(id string) string { return shadows + id + ":" }

// setLock adds the write that takes or renews a subscription's lock.
func (t *transaction) setLock(id string) {
	t.write("SET", lockKey(id), "locked", "PX", lockDuration.Milliseconds())
}

// withLock calls f while a subscription is locked. It does nothing if it is locked already. Locks only avoid wasted
// work: f must be correct even if the lock expires.
func (s *Sink) withLock(ctx context.Context, id string, f func() error) error {
	var lock, unlock transaction
	lock.require(lockKey(id), "", "", errLocked)
	lock.setLock(id)
	if err := s.run(ctx, &lock); errors.Is(err, errLocked) {
		return nil
	} else if err != nil {
		return err
	}
	err := f()
	unlock.write("DEL", lockKey(id))
	_ = s.run(ctx, &unlock) // otherwise, the lock expires
	return err
}

// Shadow redirects the sink to the shadow keys of the rebuild with the given ID.
func (s *Sink) Shadow(id string) { s.shadow = shadowOf(id) }

// Rebuildable checks that the user may run the commands of a rebuild.
func (s *Sink) Rebuildable(ctx context.Context) (notes []string, err error) {
	t, key := &transaction{grows: true}, s.prefix+trialKey
	t.setLock(trialKey)
	t.write("HDEL", s.checkpoints, trialKey)
	t.write("COPY", shadowOf(trialKey)+key, key, "REPLACE")
	err = s.dryRun(ctx, t)
	for _, command := range []redigo.Args{{"SCAN", 0}, {"EXISTS", key}, {"HGETALL", s.checkpoints}} {
		if err == nil {
			_, err = s.do(ctx, command[0].(string), command[1:]...)
		}
	}
	const note = "Redis needs memory for a second copy of the keys; keys with the prefix %q that no event produces will be deleted"
	return []string{fmt.Sprintf(note, s.prefix)}, err
}

// Replace switches to the rebuilt keys once the rebuild has caught up.
func (s *Sink) Replace(ctx context.Context, r subscription.Replacement) (done bool, err error) {
	lag, _, err := s.planSwitch(ctx, &r)
	if err == nil && lag <= subscription.MaxSwitchLag {
		err = s.withLock(ctx, r.Live, func() error { return s.beginSwitch(ctx, &r) })
	}
	if err != nil && !errors.Is(err, errChanged) {
		return false, err
	}
	state, err := s.fields(ctx, r.Rebuilt)
	if err != nil || state[0] != switched {
		return false, err
	}
	err = s.dropShadow(ctx, r.Rebuilt)
	return err == nil, err
}

// beginSwitch waits for the rebuild to catch up, and then performs the first step of the switch.
func (s *Sink) beginSwitch(ctx context.Context, r *subscription.Replacement) error {
	for until := time.Now().Add(lockDuration); ; {
		lag, _, err := s.planSwitch(ctx, r)
		if err != nil {
			return err
		}
		if lag == 0 {
			break
		}
		if time.Now().After(until) || retry.Sleep(ctx, pollInterval) != nil {
			return subscription.ErrBehind
		}
	}
	return s.withLock(ctx, r.Rebuilt, func() error {
		lag, t, err := s.planSwitch(ctx, r)
		if err != nil || lag > 0 {
			return err
		}
		return s.run(ctx, t)
	})
}

// planSwitch returns the rebuild's largest lag in events, and the first step of the switch, which is conditional on the
// checkpoints that were compared. It returns errChanged if the rebuild has ended or has no checkpoint.
func (s *Sink) planSwitch(ctx context.Context, r *subscription.Replacement) (lag uint64, t *transaction, err error) {
	stored, err := redigo.StringMap(s.do(ctx, "HGETALL", s.checkpoints))
	if err != nil {
		return 0, nil, err
	}
	lanes := map[string]bool{}
	for field := range stored {
		var shard, number int
		id, lane, _ := strings.Cut(field, "/")
		if _, err := fmt.Sscanf(lane, "%d/%d", &shard, &number); err == nil && number < r.Lanes && (id == r.Live || id == r.Rebuilt) {
			lanes["/"+lane] = true
		}
	}
	t = new(transaction)
	for lane := range lanes {
		live, liveErr := s.decodeRow(stored[r.Live+lane])
		rebuilt, rebuiltErr := s.decodeRow(stored[r.Rebuilt+lane])
		behind, err := r.Behind(live.Cursor, rebuilt.Cursor)
		if err = errors.Join(liveErr, rebuiltErr, err); err != nil {
			return 0, nil, err
		}
		lag = max(lag, behind)
		t.require(s.checkpoints, r.Live+lane, stored[r.Live+lane], errChanged)
		t.require(s.checkpoints, r.Rebuilt+lane, stored[r.Rebuilt+lane], errChanged)
		if len(rebuilt.Cursor) > 0 {
			live.Counter, live.Cursor = live.Counter+1, rebuilt.Cursor
			t.write("HSET", s.checkpoints, r.Live+lane, encodeRow(live))
			t.write("HDEL", s.checkpoints, r.Rebuilt+lane)
		}
	}
	if stored[r.Rebuilt] != "" || len(t.keys) == 0 {
		return 0, nil, errChanged
	}
	t.require(s.checkpoints, r.Rebuilt, "", errChanged)
	t.require(s.checkpoints, switchField, "", errChanged)
	t.write("HSET", s.checkpoints, r.Rebuilt, switched, switchField, r.Rebuilt)
	return lag, t, nil
}

// finishSwitch returns once no switch is in progress. It performs the remaining steps unless another lane does.
func (s *Sink) finishSwitch(ctx context.Context) error {
	for {
		found, err := s.fields(ctx, switchField)
		if err != nil || found[0] == "" {
			return err
		}
		err = s.withConn(ctx, func(conn redigo.Conn) error {
			// After a failover, the scans must start over.
			c, pinned := *s.client, *s
			c.pinned, pinned.client = conn, &c
			return pinned.withLock(ctx, found[0], func() error { return pinned.copyShadow(ctx, found[0]) })
		})
		if err != nil && !errors.Is(err, errChanged) {
			return err
		}
		if err := retry.Sleep(ctx, pollInterval); err != nil {
			return err
		}
	}
}

// copyShadow performs the last two steps of a switch. It returns errChanged if the switch is no longer in progress.
func (s *Sink) copyShadow(ctx context.Context, id string) error {
	shadow := shadowOf(id)
	step := func() *transaction {
		t := new(transaction)
		t.require(s.checkpoints, switchField, id, errChanged)
		t.setLock(id)
		return t
	}
	err := s.scan(ctx, shadows, func(keys []string) error {
		t := step()
		for _, key := range keys {
			switch owner, live, _ := strings.Cut(key[len(shadows):], ":"); {
			case !strings.HasPrefix(live, s.prefix):
			case owner == id:
				t.write("COPY", key, live, "REPLACE")
			default: // a failover has restored the key of an earlier rebuild, which may hold erased data
				t.write("DEL", key)
			}
		}
		return s.run(ctx, t)
	})
	if err != nil {
		return err
	}
	err = s.scan(ctx, s.prefix, func(keys []string) error {
		t := step()
		exist, err := s.exist(ctx, shadow, keys)
		if err != nil {
			return err
		}
		for i, key := range keys {
			if exist[i] == 0 {
				t.write("DEL", key)
			}
		}
		return s.run(ctx, t)
	})
	if err != nil {
		return err
	}
	t := step()
	t.write("HDEL", s.checkpoints, switchField)
	if err := s.run(ctx, t); err != nil {
		return err
	}
	return s.deleteShadow(ctx, id)
}

// Abandon ends a rebuild and deletes its shadow keys. A switch that has begun is finished first.
func (s *Sink) Abandon(ctx context.Context, id string) error {
	var t transaction
	t.require(s.checkpoints, id, "", errChanged)
	t.write("HSET", s.checkpoints, id, abandoned)
	if err := s.run(ctx, &t); err != nil && !errors.Is(err, errChanged) {
		return err
	}
	return s.dropShadow(ctx, id)
}

// dropShadow deletes the shadow keys of a rebuild that has ended, once no switch needs them.
func (s *Sink) dropShadow(ctx context.Context, id string) error {
	if err := s.finishSwitch(ctx); err != nil {
		return err
	}
	return s.deleteShadow(ctx, id)
}

// deleteShadow deletes shadow keys. It stops if a failover has undone the end of the rebuild or of its switch.
func (s *Sink) deleteShadow(ctx context.Context, id string) error {
	state, err := s.fields(ctx, id)
	if err != nil || state[0] == "" {
		return err
	}
	return s.scan(ctx, shadowOf(id), func(keys []string) error {
		var t transaction
		t.require(s.checkpoints, id, state[0], errChanged)
		t.require(s.checkpoints, switchField, "", errChanged)
		for _, key := range keys {
			t.write("DEL", key)
		}
		return s.run(ctx, &t)
	})
}
