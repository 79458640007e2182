package derived

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// Log provides read access to all shards of the cluster, on whichever node they are led.
type Log interface {
	// Shards returns the shards that store a topic, or all shards if topic is empty. It returns none for an unknown
	// topic.
	Shards(topic string) []uint32
	Read(ctx context.Context, shard uint32, spec event.ReadSpec) (event.Reader, error)
}

// New returns the factory for derived topics that read from log.
func New(log Log) source.Factory {
	return func(at source.Environment, s *resource.Source) (source.Connector, error) {
		m, err := newMapping(at, s)
		if err != nil {
			return nil, err
		}
		o := &connector{log: log, mapping: m, spec: s.Events, scopes: at.Scopes}
		if o.scopes == nil {
			o.scopes = []resource.Scope{{Topics: s.Events.Patterns(), From: at.From}}
		}
		o.from = make([]position.List, len(o.scopes))
		for i, scope := range o.scopes {
			if scope.From == "" {
				continue
			}
			if o.from[i], err = position.ParseList(scope.From); err != nil {
				return nil, err
			}
		}
		return o, nil
	}
}

// connector reads the input topics of one derived topic.
type connector struct {
	log     Log
	mapping *mapping
	spec    *resource.EventsSource
	scopes  []resource.Scope
	from    []position.List // each scope's starting positions in the shards that existed at the time
}

// Remove does nothing, because reading creates no upstream state.
func (o *connector) Remove(context.Context, source.Checkpoint) error { return nil }

// Open starts a feed at the given checkpoint.
func (o *connector) Open(ctx context.Context, at source.Checkpoint) (source.Feed, error) {
	c, err := parseCheckpoint(at)
	if err != nil {
		return nil, err
	}
	f := &feed{connector: o, checkpoint: c, chunks: make(chan *chunk), followers: map[part]*followerState{}}
	if c.Resume != "" {
		if err := f.resume(ctx); err != nil {
			return nil, err
		}
	}
	f.ctx, f.stop = context.WithCancel(context.Background())
	f.follow()
	return f, nil
}

// parts returns every combination of scope and shard to read.
func (o *connector) parts() (all []part) {
	for i, scope := range o.scopes {
		for _, shard := range o.shards(scope.Topics) {
			all = append(all, part{i, shard})
		}
	}
	return all
}

// shards returns the shards that may hold events of the given topic patterns.
func (o *connector) shards(topics []string) []uint32 {
	if len(topics) == 0 {
		return nil
	}
	topic, _ := singleTopic(topics)
	return o.log.Shards(topic)
}

// singleTopic returns the topic name if patterns consists of exactly one literal name.
func singleTopic(patterns []string) (topic string, is bool) {
	if len(patterns) == 1 && event.CheckTopic(patterns[0]) == nil {
		return patterns[0], true
	}
	return "", false
}

// has reports whether a topic belongs to a scope.
func (o *connector) has(scope int, topic string) bool {
	return len(o.scopes) == 1 || resource.ScopeOf(o.scopes, topic) == scope
}

// read opens a reader for a part after the given position. The zero position means the start of the shard. accepted is
// the value for event.ReadRequirements.
func (o *connector) read(ctx context.Context, p part, at position.Position, accepted uint64) (event.Reader, error) {
	spec := o.partSpec(p, at, accepted)
	spec.Follow = true
	return o.log.Read(ctx, p.shard, spec)
}

// partSpec returns the specification for reading a part after the given position.
func (o *connector) partSpec(p part, at position.Position, accepted uint64) event.ReadSpec {
	spec := o.readSpec(o.scopes[p.scope].Topics, p.shard)
	if spec.Scope == event.ScopeAll {
		spec.Requirements.Topics = o.scopes[p.scope].Topics
		for _, earlier := range o.scopes[:p.scope] {
			spec.Requirements.Except = append(spec.Requirements.Except, earlier.Topics...)
		}
	}
	if spec.Requirements.AcceptedExpiry = accepted; at.Offset > 0 {
		spec.From = event.Point{Kind: event.AtPosition, Position: at}
	}
	return spec
}

// readShard returns the function that starts reads of a shard.
func (o *connector) readShard(shard uint32) logscan.ReadFunc {
	return func(ctx context.Context, spec event.ReadSpec) (event.Reader, error) {
		return o.log.Read(ctx, shard, spec)
	}
}

// filteredAfter reports whether the type filter may have excluded events of a part after the given position.
func (o *connector) filteredAfter(ctx context.Context, p part, at position.Position, accepted uint64) bool {
	spec := o.partSpec(p, at, accepted)
	if len(spec.Types) == 0 {
		return false
	}
	spec.Types = nil
	first, err := logscan.First(ctx, o.readShard(p.shard), spec)
	return err != nil || first != nil
}

// readSpec returns the specification for reading the given topics from a shard.
func (o *connector) readSpec(topics []string, shard uint32) event.ReadSpec {
	spec := event.ReadSpec{Scope: event.ScopeAll, Shard: shard, Stale: true}
	if topic, is := singleTopic(topics); is {
		spec.Scope, spec.Topic = event.ScopeTopic, []byte(topic)
	}
	if spec.Types = o.mapping.types; o.mapping.latest {
		spec.Types = o.mapping.env.SchemaView.WithAliases(spec.Topic, spec.Types)
	}
	if len(spec.Types) > 0 { // tombstones apply regardless of the selected types
		spec.Types = append(slices.Clip(spec.Types), []byte(event.Tombstone))
	}
	return spec
}

// isGap reports whether err means that a shard no longer has the events after a position.
func isGap(err error) bool {
	e := errs.As(err)
	return err != nil && (e.Code == errs.Trimmed || e.Code == errs.Invalid && e.Details["field"] == "from")
}
