package constraint

import (
	"context"
	"strings"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/background"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/claim"
	"github.com/gesta-db/gesta/internal/resource"
)

// Log is the leader's view of a shard during one term.
type Log interface {
	Append(ctx context.Context, commit *event.Commit) (event.Outcome, error)
	Read(ctx context.Context, spec event.ReadSpec) (event.Reader, error)
	Load(ctx context.Context, spec event.LoadSpec) (event.LoadResult, error)
	Head(ctx context.Context, topic, key []byte) (event.Head, position.Position, error)
	Streams(topic, prefix, after []byte, hasAfter bool, limit int) (streams []event.StreamHead, more bool, err error)
}

// States provides the states of entities.
type States interface {
	// State returns the state on which a command at a revision would be decided, as JSON if possible.
	State(ctx context.Context, kind, key string, revision uint64) (*event.State, error)
	// Basis describes what a kind's states depend on besides their events. It is empty if no handler is attached,
	// or while it is unknown whether a new one has another fold.
	Basis(kind string) string
	// HasInt64Text reports whether a kind has Protobuf states whose 64-bit integers also act as their text, on all
	// nodes that have its handlers.
	HasInt64Text(kind string) bool
	// Changed returns a channel that is closed when a handler attaches or detaches.
	Changed() <-chan struct{}
}

// Leader holds what the backfills of one shard need during one term.
type Leader struct {
	Log    Log
	States States
	// Stores reports whether a topic exists in the shard.
	Stores func(topic string) bool
	// AwaitFence waits until the log records a resource version.
	AwaitFence func(ctx context.Context, change uint64) error
	// Holders returns the keys of up to limit entities that have a tag.
	Holders func(tag string, limit int) ([]string, error)
}

// RunOnLeader runs a backfill for each of a shard's topics that has or has had constraints, until ctx is done.
func (s *Service) RunOnLeader(ctx context.Context, l *Leader) {
	running := map[string]*backfill{}
	defer func() {
		for topic, b := range running {
			s.backfills.CompareAndDelete(topic, b)
		}
	}()
	start := func(topic string) {
		if !l.Stores(topic) {
			return
		}
		if running[topic] == nil {
			b := &backfill{Leader: l, service: s, topic: topic, urgent: make(chan string, maxPageSize)}
			b.recording = background.NewJobWithReport(ctx, "recording the unique values of "+topic, b.reportStall)
			b.searching = background.NewJob(ctx, "searching for duplicate values in "+topic)
			running[topic] = b
			background.Go(ctx, func() { b.run(ctx) })
		}
		s.backfills.Store(topic, running[topic]) // the topic may have been in another shard meanwhile
	}
	job := background.NewJob(ctx, "loading unique constraints")
	job.Retry(ctx, func() error { return l.eachCheckpoint(start) })
	job.Watch(ctx, func() (<-chan struct{}, error) {
		_, _, changed := s.store.Resources(resource.KindUnique)
		for topic := range s.current().sets {
			start(topic)
		}
		return changed, nil
	})
}

// eachCheckpoint calls visit with each topic that has a checkpoint.
func (l *Leader) eachCheckpoint(visit func(topic string)) error {
	var after []byte
	for {
		page, more, err := l.Log.Streams([]byte(event.Unique), []byte(claim.CheckpointPrefix), after, after != nil, maxPageSize)
		for _, stream := range page {
			visit(strings.TrimPrefix(string(stream.Key), claim.CheckpointPrefix))
			after = stream.Key
		}
		if err != nil || !more {
			return err
		}
	}
}
