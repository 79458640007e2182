package ownership

import (
	"context"
	"errors"
	"hash/maphash"
	"slices"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/router"
)

const (
	// maxUnowned is the number of streams without an owner after which a search checks no more.
	maxUnowned = 10
	// leadingEvents is the number of a stream's oldest events that are checked first, because they usually name its owner.
	leadingEvents = 4
)

// attribution describes how well an ownership fits the events of a topic. It does not depend on the owner.
type attribution struct {
	// HasEvents is set if the topic has an event other than a tombstone.
	HasEvents bool `json:"has_events,omitempty"`
	// Effective is that of the matcher.
	Effective uint `json:"effective,omitempty"`
	// Unowned has the first event of each stream that names no owner. An event without a key counts as a stream.
	Unowned []location `json:"unowned,omitempty"`
	// Sampled is set if some events were not checked.
	Sampled bool `json:"sampled,omitempty"`
}

// location identifies an event without revealing its key.
type location struct {
	Shard  uint32 `json:"shard"`
	Offset uint64 `json:"offset"`
}

// attributor updates an attribution during one call of Service.scan, which bounds its cache.
type attributor struct {
	*attribution
	service *Service
	topic   router.Topic
	matcher *matcher
	seed    maphash.Seed
	checked map[uint64]bool // by the hash of a stream's key
}

func (s *Service) newAttributor(a *attribution, topic router.Topic, m *matcher) *attributor {
	return &attributor{
		attribution: a, service: s, topic: topic, matcher: m, seed: maphash.MakeSeed(), checked: map[uint64]bool{},
	}
}

// observe accounts for an event, given the results of matcher.owners. It invalidates them.
func (a *attributor) observe(ctx context.Context, v *eventwire.View, owners []string, failure error) error {
	a.Effective |= a.matcher.effective
	if string(v.Type) == event.Tombstone || failure != nil { // search.Unchecked reports a failure
		return nil
	}
	a.HasEvents = true
	if len(a.Unowned) == maxUnowned {
		return nil
	}
	if len(v.Key) == 0 {
		if len(owners) == 0 {
			a.addUnowned(v.Key, v.Offset)
		}
		return nil
	}
	hash := maphash.Bytes(a.seed, v.Key)
	known := a.checked[hash]
	a.checked[hash] = true
	if known || len(owners) > 0 {
		return nil
	}
	return a.checkStream(ctx, v.Key)
}

// errOwned ends the read of a stream that has an owner, or may have one.
var errOwned = errors.New("the stream has an owner")

// checkStream adds a stream to a.Unowned if none of its events names an owner.
func (a *attributor) checkStream(ctx context.Context, key []byte) error {
	whole := event.ReadSpec{Scope: event.ScopeStream, Topic: []byte(a.topic.Name), Key: key}
	leading := whole
	leading.Limit = leadingEvents
	leading.Stale = true
	var first uint64
	for _, spec := range []event.ReadSpec{leading, whole} {
		first = 0
		_, err := a.service.read(ctx, a.topic.ShardOf(key), spec, func(recorded []byte, v *eventwire.View) error {
			owners, failure := a.matcher.owners(recorded, v)
			if len(owners) > 0 || failure != nil {
				return errOwned
			}
			if first == 0 && string(v.Type) != event.Tombstone {
				first = v.Offset
			}
			return nil
		})
		if errors.Is(err, errOwned) {
			a.Effective |= a.matcher.effective
			return nil
		}
		if err != nil {
			return err
		}
		if slices.Contains(a.Unowned, location{a.topic.ShardOf(key), first}) { // an earlier scan has read all of it
			return nil
		}
	}
	if first > 0 { // otherwise the stream has just been deleted
		a.addUnowned(key, first)
	}
	return nil
}

func (a *attributor) addUnowned(key []byte, offset uint64) {
	at := location{a.topic.ShardOf(key), offset}
	if !slices.Contains(a.Unowned, at) {
		a.Unowned = append(a.Unowned, at)
	}
}

// sample checks the events that a search by index does not read. A lookup can miss only the events without a key.
func (a *attributor) sample(ctx context.Context, q *search) error {
	spec := sampleSpec(q.Topic)
	switch {
	case q.isLookup():
		spec.Scope = event.ScopeStream
		spec.Limit = maxUnowned
		a.Effective = 1 // key cannot be misspelled
		_, err := a.observeAll(ctx, a.topic.ShardOf(nil), spec)
		return err
	case q.isByTag():
		spec.Limit++ // shows whether there are more
		for _, shard := range a.topic.Shards() {
			events, err := a.observeAll(ctx, shard, spec)
			if err != nil {
				return err
			}
			a.Sampled = a.Sampled || events > sampleEvents
		}
	}
	return nil
}

// observeAll observes the events of a read, and returns their number.
func (a *attributor) observeAll(ctx context.Context, shard uint32, spec event.ReadSpec) (events int, err error) {
	_, err = a.service.read(ctx, shard, spec, func(recorded []byte, v *eventwire.View) error {
		events++
		owners, failure := a.matcher.owners(recorded, v)
		return a.observe(ctx, v, owners, failure)
	})
	return events, err
}
