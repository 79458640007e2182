package retention

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
)

const (
	// sampledEvents is the number of events, other than tombstones, that a sample takes from one read.
	sampledEvents = 8
	// maxSkippedTombstones limits the search for them.
	maxSkippedTombstones = 1024
)

// topicSample collects evidence that a topic was derived from input, although no retained source shows that.
type topicSample struct {
	output
	lineage *Lineage
	input   string
	// explained is set if a known source accounts for the events whose inputs no longer exist.
	explained bool
	// mayBeDerived is set if the topic has derived events, or a read found nothing but tombstones.
	mayBeDerived bool
	traced       bool // the input of an event is known
	proven       bool // that input is in the topic input
}

// addEnds examines the topic's oldest and newest events.
func (s *topicSample) addEnds(ctx context.Context) error {
	if err := s.add(ctx, event.ReadSpec{Scope: event.ScopeTopic, From: event.Point{Kind: event.Start}}); err != nil {
		return err
	}
	return s.add(ctx, event.ReadSpec{Scope: event.ScopeTopic, From: event.Point{Kind: event.End}, Backwards: true})
}

// addStreams examines the streams with the given keys, if the topic's ends were inconclusive. They may have been erased,
// or derived from another input.
func (s *topicSample) addStreams(ctx context.Context, keys []string) error {
	for _, key := range keys {
		if s.sameKeys || !(s.mayBeDerived || s.explained) {
			break
		}
		if err := s.add(ctx, event.ReadSpec{Scope: event.ScopeStream, Key: []byte(key)}); err != nil {
			return err
		}
	}
	return nil
}

// errSampled ends a read early.
var errSampled = errors.New("the sample is complete")

// add examines the first events of a read. It repeats the read with a higher limit if they include tombstones.
func (s *topicSample) add(ctx context.Context, spec event.ReadSpec) error {
	spec.Topic = []byte(s.topic)
	spec.Stale = true
	for _, limit := range []uint64{sampledEvents, maxSkippedTombstones} {
		spec.Limit = limit
		var events, tombstones uint64
		err := s.lineage.each(ctx, spec, func(e *eventwire.Recorded) error {
			if events == sampledEvents {
				return errSampled
			}
			if e.Type == event.Tombstone {
				tombstones++
			} else {
				events++
			}
			return s.addEvent(ctx, e)
		})
		if err != nil && !errors.Is(err, errSampled) {
			return err
		}
		if events == sampledEvents || events+tombstones < limit {
			return nil
		}
	}
	s.mayBeDerived = true
	return nil
}

// addEvent examines one event of the topic.
func (s *topicSample) addEvent(ctx context.Context, e *eventwire.Recorded) error {
	if removesHistory(e) && strings.HasPrefix(e.ID, copyTombstonePrefix(s.input)) {
		s.sameKeys = true
		s.traced = true
		s.proven = true
		return nil
	}
	if e.Type == event.Tombstone && s.traced {
		return nil
	}
	in, derived, err := s.lineage.inputOf(ctx, e)
	s.mayBeDerived = s.mayBeDerived || derived
	s.traced = s.traced || in != nil
	s.proven = s.proven || in != nil && in.Topic == s.input
	switch {
	case !derived || err != nil:
	case e.Type == event.Tombstone && !removesHistory(e): // the other kind may hide copies that are still in the files
	case in == nil:
		s.untraced = s.untraced || e.Type != event.Tombstone
		s.sameKeys = s.sameKeys || !s.explained
	case in.Topic != s.input:
	case in.Key == e.Key:
		s.sameKeys = true
	default:
		s.formerKeys = true
	}
	return err
}

// result returns the topic as an output, or nil unless it may be derived from the input.
func (s *topicSample) result() *output {
	if !s.sameKeys && !s.formerKeys {
		return nil
	}
	s.untraced = s.untraced && !s.traced
	s.assumed = !s.proven
	return &s.output
}

// copyTombstoneID returns the ID of the tombstones with which a request erases the copies of input's streams in a former
// derived topic. The ID identifies the input, because the erasure removes the other evidence that a repeated request needs.
func copyTombstoneID(input, request string) string {
	sum := sha256.Sum256([]byte(cmp.Or(request, newID())))
	return fmt.Sprintf("%s%x", copyTombstonePrefix(input), sum[:10])
}

// copyTombstonePrefix returns the start of the results of copyTombstoneID, which fit the lowest limit of 36 bytes.
func copyTombstonePrefix(input string) string {
	sum := sha256.Sum256([]byte(input))
	return fmt.Sprintf("copy%x", sum[:6])
}
