package ownership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
)

// maxScannedEvents is the number of events after which a search pauses, so that its position is stored and other
// requests advance.
const maxScannedEvents = 250_000

// errPaused reports that a search has stopped before the end of its topic.
var errPaused = errors.New("the search is paused")

// find advances a search, and calls found for each event of the owner. After an error, including errPaused, the next call
// may repeat some events.
func (s *Service) find(ctx context.Context, owner string, q *search, found func(target) error) error {
	if q.Positions == nil {
		if err := s.findByKey(ctx, owner, q, found); err != nil {
			return err
		}
	}
	return s.scan(ctx, owner, q, func(owners []string, v *eventwire.View) (bool, error) {
		if !slices.Contains(owners, owner) {
			return false, nil
		}
		return true, found(targetOf(v))
	})
}

// selector receives an event with its owners, and reports whether it will be erased.
type selector func(owners []string, v *eventwire.View) (selected bool, err error)

// scan advances a search, and passes each event to selects. owner matters only to a search that uses an index.
func (s *Service) scan(ctx context.Context, owner string, q *search, selects selector) error {
	topic, exists, err := s.Router.Topic(ctx, []byte(q.Topic))
	if err != nil || !exists {
		return err
	}
	m, err := s.newMatcher(q.OwnedTopic, s.Schemas())
	if err != nil {
		return err
	}
	a := s.newAttributor(cmp.Or(q.Attribution, &attribution{}), topic, m)
	if q.Positions == nil || q.Attribution == nil { // a search that release 0.5 has advanced starts again
		if err := a.sample(ctx, q); err != nil {
			return err
		}
		q.Positions = map[uint32]position.Position{}
		q.Attribution = a.attribution
	}
	spec := event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(q.Topic)}
	shards := topic.Shards()
	if q.isLookup() {
		spec.Scope = event.ScopeStream
		spec.Key = []byte(owner)
		shards = []uint32{topic.ShardOf(spec.Key)}
	} else if q.isByTag() {
		spec.Tags = [][]byte{[]byte(q.TagPrefix + owner)}
	}
	scanned := 0
	visit := func(recorded []byte, v *eventwire.View) error {
		scanned++
		if scanned > maxScannedEvents+s.Limits.CommitEvents { // a position is reached only after a whole commit
			return errPaused
		}
		owners, err := m.owners(recorded, v)
		selected, failure := selects(owners, v)
		if failure != nil {
			return failure
		}
		if !selected && err != nil && q.Unchecked == "" {
			q.Unchecked = fmt.Sprintf("the event at offset %d of shard %d: %v", v.Offset, topic.ShardOf(v.Key), err)
		}
		return a.observe(ctx, v, owners, err)
	}
	for _, shard := range shards {
		reached, err := s.resume(ctx, shard, q.Positions[shard], spec, visit)
		if reached.Shard != 0 {
			q.Positions[shard] = reached
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// findByKey finds the stream whose key is the owner's ID, even if its events have expired or been deleted.
func (s *Service) findByKey(ctx context.Context, owner string, q *search, found func(target) error) error {
	if !q.usesKey() {
		return nil
	}
	preview, err := s.Erasures.Erase(ctx, &gestav1.EraseRequest{Topic: q.Topic, Keys: []string{owner}, DryRun: true})
	if errs.CodeOf(err) == errs.NotFound { // the topic does not exist
		return nil
	}
	if err != nil || preview.GetErasures()[0].GetDue() == nil {
		return err
	}
	return found(target{Key: owner})
}

func targetOf(v *eventwire.View) target {
	if len(v.Key) == 0 {
		return target{Event: string(v.ID)}
	}
	return target{Key: string(v.Key)}
}

// sampleEvents is the number of a topic's newest events in each shard that Try and a search by tag examine.
const sampleEvents = 1000

func sampleSpec(topic string) event.ReadSpec {
	end := event.Point{Kind: event.End}
	return event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(topic), From: end, Backwards: true, Limit: sampleEvents}
}

// Try compiles an entry of an ownership, and warns about each part that names no owner in the topic's newest events.
func (s *Service) Try(ctx context.Context, t resource.OwnedTopic, schemas event.SchemaView) (notes []string, _ error) {
	if err := s.Meta.AuditPolicy().CheckChange([]byte(t.Topic), event.Caller{}); err != nil {
		return nil, err
	}
	all, err := s.newMatcher(t, schemas)
	if err != nil {
		return nil, err
	}
	try := func(name string, m *matcher) {
		if s.missesSample(ctx, t.Topic, m) {
			notes = append(notes, fmt.Sprintf("warning: %s names no owner in the latest events of topic %s; "+
				"unless the field is new, check its spelling", name, t.Topic))
		}
	}
	for _, x := range all.values {
		try(x.String(), &matcher{values: []*filter.Value{x}, schemas: schemas})
	}
	if t.TagPrefix != "" {
		try("tag_prefix", &matcher{tagPrefix: all.tagPrefix, schemas: schemas})
	}
	return notes, nil
}

// missesSample reports whether a topic's newest events could be read, and none of them has an owner.
func (s *Service) missesSample(ctx context.Context, name string, m *matcher) bool {
	topic, err := s.Router.ExistingTopic(ctx, []byte(name))
	if err != nil {
		return false
	}
	spec := sampleSpec(name)
	hasEvents := false
	for _, shard := range topic.Shards() {
		_, err := s.read(ctx, shard, spec, func(recorded []byte, v *eventwire.View) error {
			hasEvents = hasEvents || string(v.Type) != event.Tombstone
			if owners, _ := m.owners(recorded, v); len(owners) > 0 {
				return errPaused
			}
			return nil
		})
		if err != nil {
			return false
		}
	}
	return hasEvents
}
