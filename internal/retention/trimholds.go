package retention

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/shard"
)

// LaggingReader is a reader of a shard that has not processed all events yet.
type LaggingReader struct {
	// Kind is subscription or source.
	Kind, Name string
	// Hold is the reader's retention hold: how long deletion waits for it.
	Hold time.Duration
	// Actions is set for a reader of the outbox. Deletion waits for it regardless of Hold.
	Actions bool
	// Since is when the reader started. For older events, the hold counts from this time.
	Since time.Time
	// Reads reports whether the reader consumes a topic.
	Reads func(topic string) bool
	// Position is the offset up to which all events are processed, except those in Parked.
	Position uint64
	// Parked lists the events before Position that the reader still needs, because they or their streams are parked.
	Parked []ParkedEvent
}

// holdStart returns when the reader's hold starts for an event with the given recorded time.
func (w *LaggingReader) holdStart(recorded int64) time.Time {
	if t := time.Unix(0, recorded); t.After(w.Since) {
		return t
	}
	return w.Since
}

// ParkedEvent is a parked event. Recorded is its recorded time in Unix nanoseconds, or 0 if unknown.
type ParkedEvent struct {
	Offset   uint64
	Recorded int64
	// Topic and Key identify the event's stream. All later events of the stream are held too, unless EventOnly is set.
	Topic, Key string
	EventOnly  bool
}

// nextParked is called when the hold on a parked event has expired. It returns the first event of the same stream in a
// segment whose hold has not expired, or false if there is none. expired reports whether the hold on an event with the
// given recorded time has expired.
func (w *Worker) nextParked(h ParkedEvent, stats []shard.SegmentStats, expired func(recorded int64) bool) (next ParkedEvent, some bool, err error) {
	i := slices.IndexFunc(stats, func(e shard.SegmentStats) bool {
		return e.LastOffset > h.Offset && e.LastTime > 0 && !expired(e.LastTime)
	})
	if i < 0 || h.EventOnly {
		return h, false, nil
	}
	at, err := w.Shard.StreamFrom(stats[i].Segment, h.Topic, h.Key)
	if at == 0 || err != nil {
		return h, false, err
	}
	for i < len(stats)-1 && stats[i].LastOffset < at {
		i++
	}
	h.Offset, h.Recorded = max(at, h.Offset), stats[i].LastTime
	return h, true, nil
}

// blocker is a reader that blocks the deletion of a topic's events. from is the first offset that it needs. Its hold
// runs from since to until, after which the topic's events in that segment are deleted.
type blocker struct {
	LaggingReader
	topic       string
	from        uint64
	since       time.Time
	until       time.Time
	holdExpired bool // set if the hold on some undelivered events has expired
}

// warnState tracks the warnings about the readers that the last round found.
type warnState struct {
	last map[string]string // the last warning for each lagging reader
}

// findBlockers returns the readers that still need events that the plan would delete, once for each topic.
func (f *trimmer) findBlockers(ctx context.Context, p *logState, c *trimPlan) (all []blocker, err error) {
	found, err := f.Readers(ctx, f.Number, f.Log, p.segments[p.affected(c)-1].LastOffset)
	if err != nil {
		return nil, err
	}
	logged := map[string]string{}
	for _, topic := range slices.Sorted(maps.Keys(c.expired)) {
		n := c.expired[topic]
		if !p.hasEvents(topic, 0, n) {
			continue
		}
		for i := range found {
			r := blocker{LaggingReader: found[i], topic: topic}
			if err := f.findFirstNeeded(p, n, &r); err != nil {
				return nil, err
			}
			if r.holdExpired {
				f.warnOfLoss(&r, logged)
			}
			if r.from > 0 {
				all = append(all, r)
				f.warn(p.now, &r, logged)
			}
		}
	}
	f.warnings.last = logged
	return append(all, p.pendingActions(found)...), nil
}

// findFirstNeeded finds the oldest event of r's topic in the first n segments that the reader needs and whose hold has
// not expired, and stores it in r. A segment is held as long as its newest event is.
func (f *trimmer) findFirstNeeded(p *logState, n int, r *blocker) error {
	expired := func(recorded int64) bool { return p.safeNow.Sub(r.LaggingReader.holdStart(recorded)) >= r.Hold }
	record := func(offset uint64, recorded, last int64) {
		if r.from == 0 || offset < r.from {
			r.from, r.since, r.until = offset, r.LaggingReader.holdStart(recorded), r.LaggingReader.holdStart(last).Add(r.Hold)
		}
	}
	for _, h := range r.Parked {
		switch {
		case h.Topic != r.topic || h.Offset > p.segments[n-1].LastOffset:
		case expired(h.Recorded):
			r.holdExpired = true
			next, some, err := f.nextParked(h, p.allSegments, expired)
			if err != nil {
				return err
			}
			if some && next.Offset <= p.segments[n-1].LastOffset {
				record(next.Offset, next.Recorded, next.Recorded)
			}
		default:
			record(h.Offset, h.Recorded, h.Recorded)
		}
	}
	if !r.Reads(r.topic) {
		return nil
	}
	for i := range p.segments[:n] {
		s := &p.segments[i]
		if _, has := s.topics[r.topic]; !has || s.LastOffset <= r.Position || r.from > 0 && r.from < s.FirstOffset {
			continue
		}
		offset, recorded, err := f.Shard.FirstFrom([]byte(r.topic), max(s.FirstOffset, r.Position+1))
		switch {
		case err != nil:
			return err
		case offset == 0 || offset > s.LastOffset:
		case expired(s.LastTime):
			r.holdExpired = true
		default:
			record(offset, max(recorded, s.FirstTime), s.LastTime)
		}
	}
	return nil
}

// Warning levels for a reader that blocks deletion.
const (
	levelHalfExpired = "half"
	levelLosing      = "loses"
)

// warnOfLoss warns once that events are being deleted before a reader has received them, because it lags or has parked
// their streams.
func (f *trimmer) warnOfLoss(r *blocker, logged map[string]string) {
	who := r.Kind + " " + r.Name
	if f.warnings.last[who+levelLosing] == "" && logged[who+levelLosing] == "" {
		f.Logger.Warn("deleting undelivered events: a reader has lagged or kept them parked for longer than its retention hold", "reader", who, "hold", r.Hold.String())
	}
	logged[who+levelLosing] = levelLosing
}

// warn warns once when half of a reader's retention hold has elapsed.
func (f *trimmer) warn(now time.Time, r *blocker, logged map[string]string) {
	who := r.Kind + " " + r.Name
	if logged[who] == levelHalfExpired || now.Sub(r.since) < r.until.Sub(r.since)/2 {
		return
	}
	if logged[who] = levelHalfExpired; f.warnings.last[who] != levelHalfExpired {
		f.Logger.Warn("a lagging reader is delaying retention; its unread events will be deleted when its hold expires", "reader", who,
			"since", r.since.UTC(), "until", r.until.UTC())
	}
}
