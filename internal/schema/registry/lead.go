package registry

import (
	"context"
	"math"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// Log is a shard, beside its leader and for one term.
type Log interface {
	Load(ctx context.Context, spec event.LoadSpec) (event.Loaded, error)
	Append(ctx context.Context, commit *event.Commit) (event.Outcome, error)
}

// Loader reads a shard, wherever it is led.
type Loader interface {
	Load(ctx context.Context, spec event.LoadSpec) (event.Loaded, error)
}

// Lead brings each change of schemas into the log of a shard that is led here, until ctx ends. It holds from there on,
// whoever leads.
func (b *Book) Lead(ctx context.Context, log Log) {
	var in entered
	for wait := shortWait; ctx.Err() == nil; {
		all, _, changed := b.store.Declared("")
		if err := b.enter(ctx, log, newest(all), &in); err != nil {
			sleep(ctx, wait)
			wait = min(2*wait, longWait)
			continue
		}
		wait = shortWait
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}

const (
	shortWait = 10 * time.Millisecond
	longWait  = time.Second
)

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

func (b *Book) enter(ctx context.Context, log Log, change uint64, in *entered) error {
	if change == 0 {
		return nil
	}
	if err := in.read(ctx, log); err != nil || in.change >= change {
		return err
	}
	_, err := log.Append(ctx, event.NewSchemas(change))
	return err
}

// newest is the number of the newest change by which events may come to be refused.
func newest(all []resource.Resource) (change uint64) {
	for i := range all {
		switch r := &all[i]; r.Kind {
		case resource.KindSchema:
			change = max(change, r.Version().Change)
		case resource.KindTopic:
			if body, err := resource.Parse(r.Kind, r.Version().Spec); err == nil &&
				body.(*resource.Topic).Schemas == resource.Required {
				change = max(change, r.Version().Change)
			}
		}
	}
	return change
}

// entered is how much of the changes is in a shard's log, as far as it was read.
type entered struct {
	change   uint64
	revision uint64
	at       position.Position
}

// loadBytes is how much is read at once.
const loadBytes = 64 << 10

func (in *entered) read(ctx context.Context, log Loader) error {
	topic, key := event.SchemasStream()
	for more := true; more; {
		l, err := log.Load(ctx, event.LoadSpec{Topic: topic, Key: key, After: in.revision, Bytes: loadBytes,
			Barrier: true})
		if errs.CodeOf(err) == errs.Trimmed { // the newest event says all
			if l, err = log.Load(ctx, event.LoadSpec{Topic: topic, Key: key, After: math.MaxInt64, Bytes: 1}); err == nil {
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
			in.change = max(in.change, event.SchemasIn(v.Topic, v.Key, v.ID))
		}
		in.revision, in.at, more = l.Revision, l.Position, l.More
	}
	return nil
}

// Await waits until a change of schemas holds in the shards, and gives the positions from which on it does. Left are
// those of which that is not known when ctx ends: it holds there before anything else is written.
func Await(ctx context.Context, change uint64, shards []uint32,
	log func(shard uint32) (Loader, error)) (from position.List, left []uint32) {
	for _, shard := range shards {
		var in entered
		for wait := shortWait; in.change < change; wait = min(2*wait, longWait/4) {
			l, err := log(shard)
			if err == nil {
				err = in.read(ctx, l)
			}
			if err == nil && in.change >= change {
				from = append(from, in.at)
				break
			}
			if sleep(ctx, wait); ctx.Err() != nil {
				left = append(left, shard)
				break
			}
		}
	}
	return from, left
}
