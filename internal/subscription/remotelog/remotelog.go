// Package remotelog provides the log for the subscriptions that run on the node that stores their SQLite file, instead
// of on each shard's leader.
package remotelog

import (
	"context"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/internal/subscription/runner"
)

// Shards returns a read-only view of every shard. json decodes payloads for filters.
func Shards(r *router.Router, json func(*eventwire.View) []byte) map[uint32]runner.Log {
	all := map[uint32]runner.Log{}
	for _, number := range r.Shards() {
		if s, err := r.Shard(number); err == nil {
			all[number] = followedShard{s, json}
		}
	}
	return all
}

// Subscriptions learn of erasures through this optional interface.
var _ runner.RemovalReporter = followedShard{}

// followedShard is a read-only view of a shard whose leader may be another node. Only the leader can append internal
// events.
type followedShard struct {
	*router.Shard
	json func(*eventwire.View) []byte // decodes payloads for the filter
}

func (followedShard) Append(context.Context, *event.Commit) (event.Outcome, error) {
	return event.Outcome{}, errs.New(errs.Unsupported, "cannot store the subscription's internal event: this node only follows the shard's log, and only the shard's leader can append")
}

// Read evaluates the read's filter on this node. A subscription's filter counts its own failures, so it cannot be sent
// to another node.
func (f followedShard) Read(ctx context.Context, spec event.ReadSpec) (event.Reader, error) {
	where := spec.Where
	spec.Where = nil
	r, err := f.Shard.Read(ctx, spec)
	if err != nil || where == nil {
		return r, err
	}
	return &filteredReader{r, where, f.json}, nil
}

// filteredReader returns only the events that match a predicate.
type filteredReader struct {
	event.Reader
	where event.Predicate
	json  func(*eventwire.View) []byte
}

// Next returns the next batch, which may be empty.
func (r *filteredReader) Next(ctx context.Context) (event.Batch, error) {
	b, err := r.Reader.Next(ctx)
	if err != nil {
		return b, err
	}
	kept := b.Events[:0]
	for _, recorded := range b.Events {
		var v eventwire.View
		if err := eventwire.ViewRecorded(recorded, &v); err != nil {
			return b, err
		}
		v.JSON = r.json
		keep, err := r.where.Match(recorded, &v)
		if err != nil {
			return b, err
		}
		if keep {
			kept = append(kept, recorded)
		}
	}
	b.Events = kept
	return b, nil
}
