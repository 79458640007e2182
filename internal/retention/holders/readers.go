package holders

import (
	"context"
	"math"
	"slices"
	"strings"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/retention"
	"github.com/gesta-db/gesta/internal/retention/receipt"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/derived"
	"github.com/gesta-db/gesta/internal/subscription/runner"
)

// RewriteCheckpoint appends a source's or subscription's checkpoint to the log again, so that it survives retention.
func RewriteCheckpoint(ctx context.Context, log retention.Log, key string) error {
	if strings.HasSuffix(key, source.CheckpointSuffix) {
		return source.RewriteCheckpoint(ctx, log, key)
	}
	return runner.RewriteCheckpoint(ctx, log, key)
}

// LoadHeartbeat implements retention.Options.LoadHeartbeat.
func LoadHeartbeat(ctx context.Context, log retention.Log, sourceID string) (coverage.Heartbeat, error) {
	return source.LoadHeartbeat(ctx, log, sourceID)
}

// derivedTopicHold is how long retention waits for a derived topic to read an event.
const derivedTopicHold = 7 * 24 * time.Hour

// PendingReaders returns the subscriptions and derived topics that may still need a shard's events up to offset upTo.
func (f *Finder) PendingReaders(ctx context.Context, shard uint32, log retention.Log, upTo uint64) (all []retention.LaggingReader, err error) {
	var deleted []string
	for topic, shards := range f.meta.DroppedTopics() {
		if slices.Contains(shards, shard) {
			deleted = append(deleted, topic)
		}
	}
	backlogs, err := f.o.Subscriptions.Backlogs(ctx, shard, log, upTo, deleted...)
	if err != nil {
		return nil, err
	}
	for _, b := range backlogs {
		r := retention.LaggingReader{Kind: resource.KindSubscription, Name: b.Subscription, Hold: b.Hold, Actions: b.Actions, Reads: b.Reads, Since: b.Since, Position: b.Position}
		for at, h := range b.Held {
			r.Parked = append(r.Parked, retention.ParkedEvent{Offset: h.Offset, Recorded: h.Recorded, Topic: at.Topic, Key: at.Key, EventOnly: at.EventRevision != 0})
		}
		all = append(all, r)
	}
	declared, _, _ := f.meta.Resources(resource.KindSource)
	for i := range declared {
		s, err := declared[i].Source()
		if err != nil || s.Events == nil {
			continue
		}
		scopes, err := f.derivedScopes(ctx, &declared[i], s, shard)
		if err != nil {
			return nil, err
		}
		for _, scope := range scopes {
			if scope.offset, err = beforeNextInput(ctx, log, scope, upTo); err != nil {
				return nil, err
			} else if scope.offset < upTo {
				all = append(all, retention.LaggingReader{Kind: resource.KindSource, Name: declared[i].Name, Hold: derivedTopicHold, Since: declared[i].Version().Time, Reads: scope.reads, Position: scope.offset})
			}
		}
	}
	return all, nil
}

// maxSkippedEvents limits the events of other topics that beforeNextInput reads.
const maxSkippedEvents = 4096

// beforeNextInput returns an offset up to which a scope has no unread input. An idle derived topic rarely stores its
// progress over other events.
func beforeNextInput(ctx context.Context, log retention.Log, scope derivedScope, upTo uint64) (offset uint64, err error) {
	if scope.offset >= upTo {
		return scope.offset, nil
	}
	spec := event.ReadSpec{Scope: event.ScopeAll, From: event.Point{Kind: event.Number, Number: scope.offset + 1}}
	skipped := 0
	for e, err := range logscan.Events(ctx, log.Read, spec) {
		if err != nil {
			return 0, err
		}
		skipped++
		if e.Offset > upTo || skipped > maxSkippedEvents || scope.reads(string(e.Topic)) {
			return e.Offset - 1, nil
		}
	}
	return upTo, nil
}

// unknownReaders returns a reader for each shard that represents the subscriptions that could not be listed.
func unknownReaders(shards []uint32, cause error) (all []receipt.Reader) {
	for _, shard := range shards {
		all = append(all, receipt.Reader{
			Kind: receipt.HolderSubscription, Name: "*", Shard: shard, Offset: math.MaxUint64,
			Reads:   func(string) bool { return true },
			Residue: "the subscriptions could not be listed, so check again later: " + cause.Error(),
		})
	}
	return all
}

// ErasureReaders returns the subscriptions and derived topics that may have read erased events.
func (f *Finder) ErasureReaders(ctx context.Context, shards []uint32) (all []receipt.Reader) {
	list, err := f.o.Consumers.ListSubscriptions(ctx, &gestav1.ListSubscriptionsRequest{})
	if err != nil {
		all = unknownReaders(shards, err)
	}
	restarts, complete := f.o.Consumers.RestartTimes(ctx) // after the list, so that it includes any restart that moved a listed lane
	for _, l := range list.GetLanes() {
		r, ok := f.meta.Resource(resource.KindSubscription, l.GetSubscription())
		if !ok {
			continue
		}
		spec, err := r.Subscription()
		if err != nil {
			continue
		}
		residue := residualData(r.Name, spec)
		restarted, known := restarts[r.Name][l.GetShard()]
		if !known && !complete && residue == "" {
			residue = "may have skipped the deletion; a node did not report its restarts, so check again later"
		}
		parked := map[string][]string{}
		for _, h := range l.GetHeld() {
			parked[h.GetTopic()] = append(parked[h.GetTopic()], h.GetKey())
		}
		all = append(all, receipt.Reader{
			Kind: receipt.HolderSubscription, Name: r.Name, Shard: l.GetShard(), Offset: l.GetOffset(), Reads: spec.Reads, Residue: residue,
			Restarted: restarted, Remedy: skippedDeletionRemedy(r.Name, spec), Parked: parked,
		})
	}
	subscriptions, _, _ := f.meta.Resources(resource.KindSubscription)
	for i := range subscriptions {
		all = append(all, formerSinks(&subscriptions[i], shards)...)
	}
	declared, _, _ := f.meta.Resources(resource.KindSource)
	for i := range declared {
		s, err := declared[i].Source()
		if err != nil || s.Events == nil {
			continue
		}
		for _, shard := range shards {
			// Progress is irrelevant if the erasure does not propagate.
			scopes := []derivedScope{{reads: s.Events.Reads, offset: math.MaxUint64}}
			if !isRekeyed(s) {
				if scopes, err = f.derivedScopes(ctx, &declared[i], s, shard); err != nil {
					scopes = []derivedScope{{reads: s.Events.Reads}}
				}
			}
			for _, scope := range scopes {
				all = append(all, receipt.Reader{
					Kind: receipt.HolderSource, Name: declared[i].Name, Shard: shard, Offset: scope.offset, Reads: scope.reads, Residue: derivedResidualData(s),
				})
			}
		}
	}
	return all
}

// derivedScope is the offset up to which a derived topic has read some of its input topics in a shard.
type derivedScope struct {
	reads  func(topic string) bool
	offset uint64
}

// derivedScopes returns, for each scope of a derived topic, how far all its workers have read a shard. The offsets are
// 0 if a worker's checkpoint cannot be read.
func (f *Finder) derivedScopes(ctx context.Context, r *resource.Resource, s *resource.Source, shard uint32) ([]derivedScope, error) {
	in := f.meta.ShardsOf(s.SingleTopic())
	if r.Shard != 0 {
		in = []uint32{r.Shard}
	}
	scopes := make([]derivedScope, max(len(r.Scopes), 1))
	for i := range scopes {
		scopes[i] = derivedScope{offset: math.MaxUint64, reads: func(topic string) bool {
			return s.Events.Reads(topic) && (len(r.Scopes) <= 1 || resource.ScopeOf(r.Scopes, topic) == i)
		}}
	}
	for _, number := range in {
		log, err := f.o.Router.Shard(number)
		if err != nil {
			return nil, err
		}
		at, err := source.LoadCheckpoint(ctx, log, r.ID)
		if err != nil {
			f.o.Logger.Debug("cannot read the checkpoint of a derived topic; retention waits for it", "source", r.Name, "shard", number, "error", err)
			return []derivedScope{{reads: s.Events.Reads}}, nil
		}
		offsets, err := derived.ReadUpTo(at, r, shard)
		if err != nil {
			return nil, err
		}
		for i, offset := range offsets {
			scopes[i].offset = min(scopes[i].offset, offset)
		}
	}
	return scopes, nil
}
