package entity

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/text/stabletext"
	"github.com/gesta-db/gesta/internal/entity/statediff"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
)

const (
	// maxSpreadRevision limits the events that are folded for an entity that is sampled only for its key. Otherwise, the
	// sample of 256 entities with 1,000 events each would cost as much as a rebuild.
	maxSpreadRevision = 100
	// sampleConcurrency is the number of states that a handler is asked for at once.
	sampleConcurrency = 32
)

// foldSample selects states of a kind, and has one handler compute them. The selection depends only on the topic's
// events up to a position, so that position is enough to select the same states again.
type foldSample struct {
	d       *Dispatcher
	handler *binding
	read    logscan.ReadFunc
	size    int

	// end is the position up to which events have been offered. It is nil at first.
	end position.List
	// newest has the newest event of each type and version.
	newest map[eventVersion]*sampledEvent
	// spread has an event for each of the keys with the lowest hashes, in the order of those.
	spread []sampledEvent
	// hashes has the hash of each selected state, as of the last call of digest.
	hashes map[EntityRevision]uint64
}

// sampledEvent is an event after which the state of its entity is sampled.
type sampledEvent struct {
	EntityRevision
	keyHash  uint64
	recorded int64
	offset   uint64
}

// compareAge orders events from oldest to newest. The key breaks ties between shards, which are read in any order.
func (e *sampledEvent) compareAge(other *sampledEvent) int {
	return cmp.Or(cmp.Compare(e.recorded, other.recorded), cmp.Compare(e.offset, other.offset), cmp.Compare(e.Key, other.Key))
}

// advance offers the events up to a position to the selection, and returns the digest of the selected states.
func (s *foldSample) advance(ctx context.Context, end position.List) (digest uint64, err error) {
	if err := s.scan(ctx, end); err != nil {
		return 0, err
	}
	return s.digest(ctx)
}

// scan offers the events between s.end and end. Offering an event twice is harmless.
func (s *foldSample) scan(ctx context.Context, end position.List) error {
	spec := event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(s.handler.conf.Name)}
	if len(s.end) > 0 {
		spec.From = event.Point{Kind: event.AtPosition, Position: s.end[0], Others: s.end[1:]}
	}
	for batch, err := range logscan.Batches(ctx, s.read, spec) {
		if err != nil {
			return err
		}
		last, _ := end.In(batch.Position.Shard)
		for e, err := range logscan.EventsOf(batch) {
			if err != nil {
				return err
			}
			hasState := len(e.Key) > 0 && string(e.Type) != event.Tombstone
			if hasState && e.Offset <= last.Offset {
				s.offer(&e.View)
			}
		}
	}
	s.end = end
	return nil
}

// offer adds an event to the selection, if it belongs there.
func (s *foldSample) offer(v *eventwire.View) {
	key := string(v.Key)
	e := sampledEvent{EntityRevision{key, v.Revision}, hashOf(key), v.Recorded, v.Offset}

	version := eventwire.ViewVersion(v.Event)
	if newest := s.newest[eventVersion{string(v.Type), version}]; newest == nil {
		s.newest[eventVersion{string(v.Type), version}] = new(e)
	} else if e.compareAge(newest) > 0 {
		*newest = e
	}

	byHash := func(other sampledEvent, hash uint64) int { return cmp.Compare(other.keyHash, hash) }
	switch i, found := slices.BinarySearchFunc(s.spread, e.keyHash, byHash); {
	case found && e.Revision <= maxSpreadRevision:
		s.spread[i] = e
	case !found && i < s.size:
		s.spread = slices.Insert(s.spread[:min(len(s.spread), s.size-1)], i, e)
	}
}

// selected returns the states after the newest events, and as many others as fit.
func (s *foldSample) selected() (all []EntityRevision) {
	for _, e := range slices.SortedFunc(maps.Values(s.newest), (*sampledEvent).compareAge) {
		all = append(all, e.EntityRevision)
	}
	for _, e := range s.spread {
		if len(all) < s.size && !slices.Contains(all, e.EntityRevision) {
			all = append(all, e.EntityRevision)
		}
	}
	return all
}

// digest returns one hash of all selected states. It has the handler compute those that it has not computed before.
func (s *foldSample) digest(ctx context.Context) (digest uint64, err error) {
	hashes := map[EntityRevision]uint64{}
	for chunk := range slices.Chunk(s.selected(), sampleConcurrency) {
		results := make([]uint64, len(chunk))
		failures := make([]error, len(chunk))
		var group sync.WaitGroup
		for i, at := range chunk {
			group.Go(func() { results[i], failures[i] = s.hashState(ctx, at) })
		}
		group.Wait()
		if err := cmp.Or(failures...); err != nil {
			return 0, err
		}
		for i, at := range chunk {
			hashes[at] = results[i]
			digest = mix(digest ^ results[i])
		}
	}
	s.hashes = hashes
	return digest, nil
}

// hashState returns the hash of an entity's state, which is computed as it is for a view.
func (s *foldSample) hashState(ctx context.Context, at EntityRevision) (uint64, error) {
	if hash, known := s.hashes[at]; known {
		return hash, nil
	}
	o, err := s.d.foldOn(ctx, s.handler, at.Key, &fold{revision: at.Revision, maxBase: at.Revision})
	if err != nil {
		return 0, err
	}
	if o.State == nil {
		return 0, errs.New(errs.Invalid, "the handler cannot read the events of a sampled entity")
	}
	state := statediff.Canonical(payloadAsJSON(s.handler.conf.Schema, o.State.Payload, true))
	return hashOf(fmt.Sprintf("%s %d %d %s", stabletext.Quote(at.Key), at.Revision, o.State.Version, state)), nil
}
