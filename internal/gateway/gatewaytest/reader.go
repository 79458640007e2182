package gatewaytest

import (
	"context"
	"io"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// batchEvents is small, so that tests see several batches.
const batchEvents = 3

// Read starts a read. It supports starting at the start, the end, a number, a position or, reading forward, an event
// ID.
func (s *Shard) Read(_ context.Context, spec event.ReadSpec) (event.Reader, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := &reader{shard: s, spec: spec, remaining: spec.Limit}
	last := uint64(len(s.events))
	switch spec.From.Kind {
	case event.Start:
		r.next = 1
	case event.End:
		r.next = last + 1
		if spec.Backwards {
			r.next = last
		}
	case event.AtPosition:
		r.next = spec.From.Position.Offset + 1
		if spec.Backwards {
			r.next--
		}
	case event.AtID:
		i := slices.IndexFunc(s.events, func(e recorded) bool {
			var v eventwire.View
			return eventwire.ViewRecorded(e.bytes, &v) == nil && string(v.ID) == string(spec.From.ID)
		})
		if i < 0 {
			return nil, errs.New(errs.NotFound, "event with ID %q not found", spec.From.ID)
		}
		r.next = uint64(i) + 1
	default:
		r.next = max(1, spec.From.Number)
		if r.done = spec.Backwards && spec.From.Number == 0; r.done {
			return r, nil
		}
		if spec.Scope == event.ScopeStream {
			r.next, r.revision = 1, spec.From.Number
		}
	}
	return r, nil
}

type reader struct {
	shard     *Shard
	spec      event.ReadSpec
	next      uint64
	start     *position.Position // of a backward read
	revision  uint64
	remaining uint64
	live      bool
	done      bool
	err       error
}

// Next implements event.Reader.
func (r *reader) Next(ctx context.Context) (event.Batch, error) {
	for {
		b, grown, ended := r.collect()
		switch {
		case len(b.Events) > 0 || b.Live:
			return b, nil
		case r.err != nil:
			return b, r.err
		case ended:
			return b, io.EOF
		}
		select {
		case <-grown:
		case <-ctx.Done():
			return event.Batch{}, ctx.Err()
		}
	}
}

func (r *reader) collect() (b event.Batch, grown <-chan struct{}, ended bool) {
	r.shard.mu.Lock()
	defer r.shard.mu.Unlock()
	if r.start == nil && r.spec.Backwards && r.spec.ReportEnd {
		start := r.shard.position(r.next)
		r.start = &start
	}
	b.Start = r.start
	for !r.done && r.inBounds() && len(b.Events) < batchEvents {
		r.consume(&b)
	}
	caughtUp := !r.done && len(b.Events) == 0
	if caughtUp && (r.spec.Follow || r.spec.ReportEnd) && !r.live {
		r.live, b.Live = true, true
	}
	b.Position = r.shard.position(r.next - 1)
	if r.spec.Backwards {
		b.Position.Offset = r.next
	}
	return b, r.shard.appended, r.done || caughtUp && !r.spec.Follow
}

func (r *reader) inBounds() bool { return r.next >= 1 && r.next <= uint64(len(r.shard.events)) }

func (r *reader) consume(b *event.Batch) {
	e := r.shard.events[r.next-1]
	if r.spec.Backwards {
		r.next--
	} else {
		r.next++
	}
	if !r.matches(e) {
		return
	}
	b.Events = append(b.Events, e.bytes)
	if r.remaining > 0 {
		r.remaining--
		r.done = r.remaining == 0
	}
}

func (r *reader) matches(e recorded) bool {
	if r.spec.Scope != event.ScopeAll && e.topic != string(r.spec.Topic) || r.spec.Scope == event.ScopeStream && e.key != string(r.spec.Key) {
		return false
	}
	if e.revision < r.revision || !strings.HasPrefix(e.key, string(r.spec.KeyPrefix)) {
		return false
	}
	if len(r.spec.Types) > 0 && !slices.ContainsFunc(r.spec.Types, func(t []byte) bool { return string(t) == e.kind }) {
		return false
	}
	return r.matchesTagsAndQuery(e) && r.matchesWhere(e)
}

func (r *reader) matchesTagsAndQuery(e recorded) bool {
	var v eventwire.View
	if err := eventwire.ViewRecorded(e.bytes, &v); err != nil {
		return false
	}
	tagged, _ := event.HasTags(v.Event, r.spec.Tags)
	item, _ := r.spec.Query.Match(v.Type, v.Event)
	return tagged && item >= 0
}

// matchesWhere evaluates the read's where filter for an event. An error ends the read.
func (r *reader) matchesWhere(e recorded) (matches bool) {
	if r.spec.Where == nil {
		return true
	}
	var v eventwire.View
	if r.err = eventwire.ViewRecorded(e.bytes, &v); r.err == nil {
		matches, r.err = r.spec.Where.Match(e.bytes, &v)
	}
	r.done = r.done || r.err != nil
	return matches
}

// Close does nothing.
func (r *reader) Close() {}
