package retention

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
)

// Lineage finds the topics that hold events derived from a topic, including those whose source has since been changed
// or deleted. It uses the retained versions of the sources, and the IDs of derived events, which identify their inputs.
type Lineage struct {
	// Sources returns the source resources, and Topics the names of all topics.
	Sources func() []resource.Resource
	Topics  func() []string
	// Read reads from any shard.
	Read func(ctx context.Context, spec event.ReadSpec) (event.Reader, error)
	// Definitions returns the retained definitions of the captured tables in a shard.
	Definitions func(ctx context.Context, shard uint32) ([]*tabledef.Table, error)
	// InputOf returns the position of the input of the derived event with the given ID.
	InputOf func(id string) (position.Position, bool)
}

// output is a topic with events derived from a given input topic.
type output struct {
	topic string
	// followed is set if a source propagates the input's erasures to it, and paused if that source is paused.
	followed, paused bool
	// sameKeys is set if it may have events with the key of their input. formerKeys is set if it has events with other
	// keys that no current source accounts for.
	sameKeys, formerKeys bool
	// untraced is set if it has derived events, but neither a source nor an existing input shows of which topic.
	untraced bool
	// assumed is set if it is an output only because the inputs of some of its events no longer exist.
	assumed bool
	// unrelated is set if it was not an output at the time of the erasure, so that only proven copies count.
	unrelated bool
	// indirect is set if there were outputs at that time, from which it may have received copies since.
	indirect bool
	// exclusive is set if every known definition derives it from the input alone, with the same keys.
	exclusive bool
}

// erasesOthers reports whether a propagated erasure may also remove events that were derived from other streams.
func (o *output) erasesOthers() bool { return o.followed && !o.exclusive }

// outputs returns the outputs of a topic, sorted by name. If necessary, it searches the streams with the given keys until
// the deadline. After an error, the list is incomplete.
func (l *Lineage) outputs(ctx context.Context, input string, keys []string, deadline time.Time) (all []output, err error) {
	searching, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	found, written := l.configuredOutputs(input)
	for _, topic := range l.Topics() {
		if topic == input || found[topic] != nil {
			continue
		}
		sample := topicSample{output: output{topic: topic}, lineage: l, input: input, explained: written[topic]}
		failed := sample.addEnds(ctx)
		if failed == nil {
			failed = sample.addStreams(searching, keys)
		}
		if o := sample.result(); o != nil {
			found[topic] = o
		}
		err = cmp.Or(err, failed)
	}
	for _, topic := range slices.Sorted(maps.Keys(found)) {
		all = append(all, *found[topic])
	}
	return all, err
}

// configuredOutputs returns the outputs of a topic according to the retained versions of the sources. written holds the
// output topics of all those versions, whatever their input.
func (l *Lineage) configuredOutputs(input string) (found map[string]*output, written map[string]bool) {
	found, written = map[string]*output{}, map[string]bool{}
	shared, rekeying := map[string]bool{}, map[string]bool{}
	for _, r := range l.Sources() {
		for i, v := range r.Versions {
			body, _ := resource.Parse(resource.KindSource, v.Spec)
			s, ok := body.(*resource.Source)
			if !ok || s == nil || s.Events == nil {
				continue
			}
			current, reads, rekeyed := i == len(r.Versions)-1, s.Events.Reads(input), s.Events.Key != "" || s.Events.Split != ""
			readsOthers := slices.ContainsFunc(s.Events.Patterns(), func(pattern string) bool { return pattern != input })
			written[s.Topic], shared[s.Topic] = true, shared[s.Topic] || readsOthers || rekeyed
			if !reads || s.Topic == input {
				continue
			}
			if found[s.Topic] == nil {
				found[s.Topic] = &output{topic: s.Topic}
			}
			o := found[s.Topic]
			o.sameKeys, o.formerKeys = o.sameKeys || !rekeyed, o.formerKeys || rekeyed
			rekeying[s.Topic] = rekeying[s.Topic] || current && rekeyed
			if current && !rekeyed {
				o.followed, o.paused = true, r.Paused
			}
		}
	}
	for topic, o := range found {
		o.exclusive, o.formerKeys = !shared[topic], o.formerKeys && !rekeying[topic]
	}
	return found, written
}

// inputOf reports whether e is a derived event, and returns its input, or nil if that no longer exists.
func (l *Lineage) inputOf(ctx context.Context, e *eventwire.Recorded) (in *eventwire.Recorded, derived bool, err error) {
	at, derived := l.InputOf(e.ID)
	if !derived {
		return nil, false, nil
	}
	spec := event.ReadSpec{Scope: event.ScopeAll, Shard: at.Shard, From: event.Point{Kind: event.Number, Number: at.Offset}, Limit: 1, Stale: true}
	err = l.each(ctx, spec, func(r *eventwire.Recorded) error {
		if cause := e.Metadata[event.CausationID]; r.Offset == at.Offset && (cause == "" || cause == r.ID) {
			in = r
		}
		return nil
	})
	return in, true, err
}

// origins counts the events of a stream in an output by their relation to the input stream with the same key.
type origins struct {
	// copied events are derived from it, and foreign events are not. The inputs of unknown events no longer exist.
	copied, unknown, foreign int
	// erased is set if the stream has the tombstone of an erasure.
	erased bool
}

// isCopy reports whether the stream has nothing but events derived from the input stream.
func (c origins) isCopy() bool { return c.copied > 0 && c.unknown+c.foreign == 0 }

// inspect classifies the events of an output's stream.
func (l *Lineage) inspect(ctx context.Context, input string, o *output, key string) (c origins, err error) {
	err = l.each(ctx, event.ReadSpec{Scope: event.ScopeStream, Topic: []byte(o.topic), Key: []byte(key)}, func(e *eventwire.Recorded) error {
		if e.Type == event.Tombstone {
			c.erased = c.erased || removesHistory(e)
			return nil
		}
		in, derived, err := l.inputOf(ctx, e)
		switch {
		case !derived || in != nil && (in.Topic != input || in.Key != key):
			c.foreign++
		case in != nil || o.exclusive:
			c.copied++
		default:
			c.unknown++
		}
		return err
	})
	return c, err
}

// each calls f for each event of a read. A topic that does not exist has no events.
func (l *Lineage) each(ctx context.Context, spec event.ReadSpec, f func(*eventwire.Recorded) error) error {
	for e, err := range logscan.Events(ctx, logscan.IfExists(l.Read), spec) {
		if err != nil {
			return err
		}
		r, err := e.Decode()
		if err != nil {
			return err
		}
		if err := f(r); err != nil {
			return err
		}
	}
	return nil
}
