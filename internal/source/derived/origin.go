package derived

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// Log is what topics are derived from: the shards of the cluster, wherever they are led.
type Log interface {
	// Shards lists those that a topic lies on, or all of the cluster for an empty name. A topic that does not exist
	// lies nowhere.
	Shards(topic string) []uint32
	Read(ctx context.Context, shard uint32, spec event.ReadSpec) (event.Reader, error)
}

// New makes the sources that read a log.
func New(log Log) source.Factory {
	return func(at source.Place, s *resource.Source) (source.Origin, error) {
		m, err := newMapping(at, s)
		if err != nil {
			return nil, err
		}
		o := &origin{log: log, mapping: m, spec: s.Events, scopes: at.Scopes}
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

// origin is the topics that one derived topic is made of.
type origin struct {
	log     Log
	mapping *mapping
	spec    *resource.EventsSource
	scopes  []resource.Scope
	from    []position.List // where each scope began in each shard that there was
}

// Remove has nothing to drop: reading leaves nothing behind.
func (o *origin) Remove(context.Context, source.Cursor) error { return nil }

// Open goes on from a cursor.
func (o *origin) Open(ctx context.Context, at source.Cursor) (source.Feed, error) {
	c, err := parseCursor(at)
	if err != nil {
		return nil, err
	}
	f := &feed{origin: o, cursor: c, got: make(chan *piece), followers: map[part]*state{}}
	if c.Resume != "" {
		if err := f.resume(ctx); err != nil {
			return nil, err
		}
	}
	f.ctx, f.stop = context.WithCancel(context.Background())
	f.follow()
	return f, nil
}

// parts lists what is to be read.
func (o *origin) parts() (all []part) {
	for i, scope := range o.scopes {
		for _, shard := range o.shards(scope.Topics) {
			all = append(all, part{i, shard})
		}
	}
	return all
}

// shards lists those in which topics can have events.
func (o *origin) shards(topics []string) []uint32 {
	if len(topics) == 0 {
		return nil
	}
	topic, _ := single(topics)
	return o.log.Shards(topic)
}

// single gives the topic that patterns are, when it is one.
func single(patterns []string) (topic string, is bool) {
	if len(patterns) == 1 && event.CheckTopic(patterns[0]) == nil {
		return patterns[0], true
	}
	return "", false
}

// has reports whether a scope has a topic.
func (o *origin) has(scope int, topic string) bool {
	return len(o.scopes) == 1 || resource.ScopeOf(o.scopes, topic) == scope
}

// read begins a read of a part behind a position; the zero one is before the first event.
func (o *origin) read(ctx context.Context, p part, at position.Position) (event.Reader, error) {
	spec := o.reads(o.scopes[p.scope].Topics, p.shard)
	spec.Follow, spec.Quiet = true, true
	if at.Offset > 0 {
		spec.From = event.Point{Kind: event.AtPosition, Position: at}
	}
	return o.log.Read(ctx, p.shard, spec)
}

// reads is what is read of a shard for some topics.
func (o *origin) reads(topics []string, shard uint32) event.ReadSpec {
	spec := event.ReadSpec{Scope: event.ScopeAll, Shard: shard, Stale: true}
	if topic, is := single(topics); is {
		spec.Scope, spec.Topic = event.ScopeTopic, []byte(topic)
	}
	if spec.Types = o.mapping.types; o.mapping.latest {
		spec.Types = o.mapping.place.Reading.Names(spec.Topic, spec.Types)
	}
	if len(spec.Types) > 0 { // a stream that was deleted is no more, whatever types are wanted
		spec.Types = append(slices.Clip(spec.Types), []byte(event.Tombstone))
	}
	return spec
}

// gone reports whether an error says that a shard has no longer what follows a position.
func gone(err error) bool {
	e := errs.As(err)
	return err != nil && (e.Code == errs.Trimmed || e.Code == errs.Invalid && e.Details["field"] == "from")
}
