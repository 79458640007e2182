package retention

import (
	"context"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/shard"
)

// Waiting is who reads a shard and has not finished everything.
type Waiting struct {
	// Kind is subscription or source.
	Kind, Name string
	// Hold is how long events wait for it.
	Hold time.Duration
	// Since is when it began to read; older events wait from then on.
	Since time.Time
	// Reads reports whether it reads a topic.
	Reads func(topic string) bool
	// Position is the offset up to which everything is finished but for Held.
	Position uint64
	// Held are events that are kept for it before that: those where parked streams wait.
	Held []Held
}

// since is when it began to wait for what was recorded at a time.
func (w *Waiting) since(recorded int64) time.Time {
	if t := time.Unix(0, recorded); t.After(w.Since) {
		return t
	}
	return w.Since
}

// Held is an event, and when it was recorded, in nanoseconds since 1970; 0: that is not known.
type Held struct {
	Offset   uint64
	Recorded int64
	// Topic and Key name its stream, all of which waits from there on; Alone: only the event does.
	Topic, Key string
	Alone      bool
}

// next finds what else waits where the time of a held event is over: the first event of its stream in a segment whose time is not.
func (w *Worker) next(h Held, portions []shard.Portion, over func(recorded int64) bool) (next Held, some bool, err error) {
	i := slices.IndexFunc(portions, func(e shard.Portion) bool { return e.LastOffset > h.Offset && e.Ends > 0 && !over(e.Ends) })
	if i < 0 || h.Alone {
		return h, false, nil
	}
	at, err := w.Shard.StreamFrom(portions[i].Segment, h.Topic, h.Key)
	if at == 0 || err != nil {
		return h, false, err
	}
	for i < len(portions)-1 && portions[i].LastOffset < at {
		i++
	}
	h.Offset, h.Recorded = max(at, h.Offset), portions[i].Ends
	return h, true, nil
}

// reader is one that holds back events: from is the first of them, which waits since then, and until it goes with its segment.
type reader struct {
	Waiting
	from  uint64
	since time.Time
	until time.Time
	late  bool // it has not had events whose time is over
}

// readers are those that the last round has found.
type readers struct {
	waited map[string]string // what was last logged of each that waits for long
}

// holding finds who still wants events of the first parts.
func (f *front) holding(ctx context.Context, p *picture, parts int) (all []reader, err error) {
	upTo := p.parts[parts-1].LastOffset
	found, err := f.Readers(ctx, f.Number, f.Log, upTo)
	if err != nil {
		return nil, err
	}
	said := map[string]string{}
	for i := range found {
		r := reader{Waiting: found[i]}
		if err := f.first(p, parts, &r); err != nil {
			return nil, err
		}
		if r.late {
			f.warnOfLoss(&r, said)
		}
		if r.from == 0 {
			continue
		}
		all = append(all, r)
		f.warn(p.now, &r, said)
	}
	f.waited.waited = said
	return all, nil
}

// first finds the oldest event that a reader holds back: none that it has waited for too long. A segment waits as long as its newest event does.
func (f *front) first(p *picture, parts int, r *reader) error {
	over := func(recorded int64) bool { return p.sure.Sub(r.Waiting.since(recorded)) >= r.Hold }
	take := func(offset uint64, recorded, last int64) {
		if r.from == 0 || offset < r.from {
			r.from, r.since, r.until = offset, r.Waiting.since(recorded), r.Waiting.since(last).Add(r.Hold)
		}
	}
	for _, h := range r.Held {
		switch {
		case h.Offset > p.parts[parts-1].LastOffset:
		case over(h.Recorded):
			r.late = true
			next, some, err := f.next(h, p.portions, over)
			if err != nil {
				return err
			}
			if some && next.Offset <= p.parts[parts-1].LastOffset {
				take(next.Offset, next.Recorded, next.Recorded)
			}
		default:
			take(h.Offset, h.Recorded, h.Recorded)
		}
	}
	for i := range p.parts[:parts] {
		s := &p.parts[i]
		if s.LastOffset <= r.Position || r.from > 0 && r.from < s.FirstOffset {
			continue
		}
		for topic := range s.topics {
			if !r.Reads(topic) {
				continue
			}
			offset, recorded, err := f.Shard.FirstFrom([]byte(topic), max(s.FirstOffset, r.Position+1))
			switch {
			case err != nil:
				return err
			case offset == 0 || offset > s.LastOffset:
			case over(s.Ends):
				r.late = true
			default:
				take(offset, max(recorded, s.Begins), s.Ends)
			}
		}
	}
	return nil
}

// What is logged of a reader that holds back events.
const (
	waits    = "waits"
	halfOver = "half"
	loses    = "loses"
)

// warnOfLoss says once that events go without a reader: all that it has not had, or those of streams that are parked for it.
func (f *front) warnOfLoss(r *reader, said map[string]string) {
	who := r.Kind + " " + r.Name
	if f.waited.waited[who+loses] == "" {
		f.Logger.Warn("deleting undelivered events: a reader has lagged or kept them parked for longer than its retention hold", "reader", who, "hold", r.Hold.String())
	}
	said[who+loses] = loses
}

// warn says once when half of the time is over in which events wait for a reader.
func (f *front) warn(now time.Time, r *reader, said map[string]string) {
	who := r.Kind + " " + r.Name
	if said[who] = waits; now.Sub(r.since) < r.until.Sub(r.since)/2 {
		return
	}
	if said[who] = halfOver; f.waited.waited[who] != halfOver {
		f.Logger.Warn("a lagging reader is delaying retention; its unread events will be deleted when its hold expires", "reader", who,
			"since", r.since.UTC(), "until", r.until.UTC())
	}
}
