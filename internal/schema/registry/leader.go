package registry

import (
	"context"
	"math"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/background"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// Log is the leader's view of a shard during one term.
type Log interface {
	Load(ctx context.Context, spec event.LoadSpec) (event.LoadResult, error)
	Append(ctx context.Context, commit *event.Commit) (event.Outcome, error)
}

// Loader reads a shard on whichever node leads it.
type Loader interface {
	Load(ctx context.Context, spec event.LoadSpec) (event.LoadResult, error)
}

// RunOnLeader records each schema change in the log of a shard that this node leads, until ctx is done. The change is
// in effect from that position on, under any leader.
func (b *Registry) RunOnLeader(ctx context.Context, log Log) {
	var in recordedChange
	background.NewJob(ctx, "recording a schema change").Watch(ctx, func() (<-chan struct{}, error) {
		all, _, changed := b.store.Resources("")
		return changed, b.record(ctx, log, latestChange(all), &in)
	})
}

// Await polls at intervals between these limits.
const (
	minRetryInterval = 10 * time.Millisecond
	maxRetryInterval = 250 * time.Millisecond
)

func (b *Registry) record(ctx context.Context, log Log, change uint64, in *recordedChange) error {
	if change == 0 {
		return nil
	}
	if err := in.read(ctx, log); err != nil || in.change >= change {
		return err
	}
	_, err := log.Append(ctx, event.NewSchemaChange(change))
	return err
}

// latestChange returns the latest resource version that can cause events to be rejected.
func latestChange(all []resource.Resource) (change uint64) {
	for i := range all {
		if r := &all[i]; r.MayRejectEvents() {
			change = max(change, r.Version().Change)
		}
	}
	return change
}

// recordedChange tracks the latest schema change found in a shard's log, and how far the log has been read.
type recordedChange struct {
	change   uint64
	revision uint64
	at       position.Position
}

// loadBytes limits the size of one read.
const loadBytes = 64 << 10

func (in *recordedChange) read(ctx context.Context, log Loader) error {
	topic, key := event.SchemasStream()
	for more := true; more; {
		l, err := log.Load(ctx, event.LoadSpec{Topic: topic, Key: key, After: in.revision, MaxBytes: loadBytes,
			Barrier: true})
		if errs.CodeOf(err) == errs.Trimmed { // the latest event supersedes all earlier ones
			if l, err = log.Load(ctx, event.LoadSpec{Topic: topic, Key: key, After: math.MaxInt64, MaxBytes: 1}); err == nil {
				in.revision = l.Head.Revision - 1
				continue
			}
		}
		if err != nil {
			return err
		}
		for _, recorded := range l.Events {
			var v eventwire.View
			if err := eventwire.ViewRecorded(recorded, &v); err != nil {
				return err
			}
			in.change = max(in.change, event.SchemaChangeVersion(v.Topic, v.Key, v.ID))
		}
		in.revision, in.at, more = l.Revision, l.Position, l.More
	}
	return nil
}

// activationTimeout limits how long an apply request waits for shards that have no leader.
const activationTimeout = 5 * time.Second

// Await waits until a schema change is in effect on the given shards, and returns the positions from which it applies.
// left lists the shards that had not confirmed it in time. The change takes effect on those before anything
// else is written.
func Await(ctx context.Context, change uint64, shards []uint32,
	log func(shard uint32) (Loader, error)) (from position.List, left []uint32) {
	ctx, cancel := context.WithTimeout(ctx, activationTimeout)
	defer cancel()
	for _, shard := range shards {
		var in recordedChange
		backoff := retry.Backoff{Min: minRetryInterval, Max: maxRetryInterval}
		for in.change < change {
			l, err := log(shard)
			if err == nil {
				err = in.read(ctx, l)
			}
			if err == nil && in.change >= change {
				from = append(from, in.at)
				break
			}
			if backoff.Wait(ctx) != nil {
				left = append(left, shard)
				break
			}
		}
	}
	return from, left
}
