package redis

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"strconv"
	"strings"

	redigo "github.com/gomodule/redigo/redis"

	"github.com/gesta-db/gesta/internal/connector/login"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// Sink writes the keys of one subscription. It may be used by several lanes concurrently.
type Sink struct {
	*client
	plan   *sqlsink.Plan
	prefix string
	json   bool
	// checkpoints is the key of the hash that holds the checkpoints.
	checkpoints string
	// shadow precedes the prefix in the keys that a rebuild writes. It is empty for a live subscription.
	shadow string
}

var (
	_ subscription.Rebuilder = (*Sink)(nil)
	_ subscription.Verifier  = (*Sink)(nil)
)

// Open returns a subscription's sink without connecting. url is the value of to.redis.url, and config holds the
// certificates of to.redis.tls, or is nil. logins may be nil.
func Open(s *resource.Subscription, url string, config *tls.Config, logins *login.Registry) (*Sink, error) {
	to := s.To.Redis
	plan, err := sqlsink.CompileKeyed(s.To.TableMapping(), "to.redis", s.WithState)
	if err != nil {
		return nil, err
	}
	c, err := newClient(url, to.URL.Secret != "", config, logins)
	if err != nil {
		return nil, err
	}
	checkpoints := resource.RedisNamespace + "checkpoints:" + to.Prefix
	return &Sink{client: c, plan: plan, prefix: to.Prefix, json: to.Format == "json", checkpoints: checkpoints}, nil
}

// laneField returns the field of the checkpoint hash that holds a lane's row.
func laneField(lane subscription.Lane) string {
	return fmt.Sprintf("%s/%d/%d", lane.Subscription, lane.Shard, lane.Number)
}

// encodeRow returns the stored form of a row, which is "" if it has never been written.
func encodeRow(r subscription.Row) string {
	if r.Counter == 0 {
		return ""
	}
	return fmt.Sprintf("%d paused=%t %s", r.Counter, r.Paused, r.Cursor)
}

// decodeRow parses the result of encodeRow.
func (s *Sink) decodeRow(stored string) (r subscription.Row, err error) {
	if parts := strings.SplitN(stored, " ", 3); len(parts) == 3 {
		r.Counter, _ = strconv.ParseUint(parts[0], 10, 64) // checked below
		r.Paused, r.Cursor = parts[1] == "paused=true", []byte(parts[2])
	}
	if encodeRow(r) != stored {
		const text = "key %q holds an invalid checkpoint; delete it and the keys with the prefix %q to refill them"
		return subscription.Row{}, s.failure(fmt.Errorf(text, s.checkpoints, s.prefix))
	}
	return r, nil
}

// fields returns fields of the checkpoint hash, with "" for a missing one.
func (s *Sink) fields(ctx context.Context, names ...any) ([]string, error) {
	return redigo.Strings(s.do(ctx, "HMGET", append([]any{s.checkpoints}, names...)...))
}

// Load returns the lane's row, after any switch to rebuilt keys has finished. The row is empty after a flush.
func (s *Sink) Load(ctx context.Context, lane subscription.Lane) (subscription.Row, error) {
	if err := s.finishSwitch(ctx); err != nil {
		return subscription.Row{}, err
	}
	found, err := s.fields(ctx, laneField(lane), lane.Subscription)
	if err != nil {
		return subscription.Row{}, err
	}
	if ended := found[1] != ""; ended { // the lane belongs to a rebuild that is about to be deleted
		return subscription.Row{Paused: true}, nil
	}
	return s.decodeRow(found[0])
}

// Peek implements subscription.Peeker.
func (s *Sink) Peek(ctx context.Context, lane subscription.Lane) (subscription.Row, error) {
	found, err := s.fields(ctx, laneField(lane))
	if err != nil {
		return subscription.Row{}, err
	}
	return s.decodeRow(found[0])
}

// fence returns a transaction that fails unless the lane's row is the known one.
func (s *Sink) fence(lane subscription.Lane, known subscription.Row) *transaction {
	t := new(transaction)
	t.require(s.checkpoints, laneField(lane), encodeRow(known), subscription.ErrCheckpointConflict)
	t.require(s.checkpoints, lane.Subscription, "", subscription.ErrCheckpointConflict)
	t.require(s.checkpoints, switchField, "", subscription.ErrCheckpointConflict)
	return t
}

// Verify returns ErrCheckpointConflict if the row is no longer the known one, as after a flush or a failover.
func (s *Sink) Verify(ctx context.Context, lane subscription.Lane, known subscription.Row) error {
	return s.run(ctx, s.fence(lane, known))
}

// Commit writes the events and the next checkpoint in one transaction.
func (s *Sink) Commit(ctx context.Context, lane subscription.Lane, known subscription.Row, next []byte,
	events []subscription.Event) error {
	if known.Paused && len(events) > 0 {
		return subscription.ErrCheckpointConflict
	}
	t := s.fence(lane, known)
	t.require(lockKey(lane.Subscription), "", "", errLocked)
	batch, err := s.plan.Touches(lane, events)
	if err != nil {
		return err
	}
	if err := s.writeBatch(ctx, t, batch); err != nil {
		return err
	}
	row := subscription.Row{Counter: known.Counter + 1, Cursor: next, Paused: known.Paused}
	t.write("HSET", s.checkpoints, laneField(lane), encodeRow(row))
	if err := s.run(ctx, t); err != nil {
		return err
	}
	batch.ReportKept()
	return nil
}

// Pause sets or clears the row's pause flag.
func (s *Sink) Pause(ctx context.Context, lane subscription.Lane, paused bool) error {
	for {
		found, err := s.fields(ctx, laneField(lane))
		if err != nil {
			return err
		}
		row, err := s.decodeRow(found[0])
		if err != nil || !paused && !row.Paused {
			return err
		}
		row.Counter, row.Paused = row.Counter+1, paused
		var t transaction
		t.require(s.checkpoints, laneField(lane), found[0], errChanged)
		t.write("HSET", s.checkpoints, laneField(lane), encodeRow(row))
		if err := s.run(ctx, &t); !errors.Is(err, errChanged) {
			return err
		}
	}
}

// Check verifies that the user may deliver events, without writing. It warns if the server may evict the keys.
func (s *Sink) Check(ctx context.Context) (notes []string, err error) {
	t, key := &transaction{grows: true}, s.prefix+trialKey
	t.write("HSET", s.checkpoints, "field", "value")
	t.write("DEL", key)
	if s.json {
		t.write("SET", key, "{}")
		_, err = s.do(ctx, "MGET", key)
	} else {
		t.write("HDEL", key, "field")
		t.write("HSET", key, "field", "value")
	}
	if err == nil {
		err = s.dryRun(ctx, t)
	}
	if err != nil {
		return nil, err
	}
	info, err := redigo.String(s.do(ctx, "INFO", "memory"))
	_, policy, found := strings.Cut(info, "maxmemory_policy:")
	switch policy, _, _ = strings.Cut(policy, "\r"); {
	case err != nil || !found:
		notes = append(notes, "cannot read the eviction policy with INFO; make sure that maxmemory-policy is noeviction")
	case strings.HasPrefix(policy, "allkeys-"): // the other policies evict only keys that expire
		notes = append(notes, "warning: the server's eviction policy is "+policy+", so it can evict keys, which Gesta "+
			"does not detect or refill; set maxmemory-policy to noeviction")
	}
	return notes, nil
}

// trialKey follows the prefix in the key of a dry run.
const trialKey = "gesta-trial"

// dryRun checks that the user may read checkpoints and run a transaction's writes.
func (s *Sink) dryRun(ctx context.Context, t *transaction) error {
	t.require(lockKey(trialKey), "", "", errChanged)
	t.require(s.checkpoints, trialKey, "never", errChanged)
	if err := s.run(ctx, t); !errors.Is(err, errChanged) {
		return err
	}
	_, err := s.fields(ctx, trialKey)
	return err
}
