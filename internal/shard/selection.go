package shard

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/seglog"
)

// Selection gathers single events that are to go. The newest event of a stream stays, whatever it is: where the stream ends is known by it.
type Selection struct {
	// Hold has files keep the events while their ids are remembered, a day at most.
	Hold bool

	by     map[uint64]*event.Offsets // by segment
	losses map[string]uint64         // the newest by topic
	events int
	own    int64 // bytes of the server's own events
	bytes  int64 // of all
}

// Add adds the event of a posting. One that is in it already makes no difference.
func (x *Selection) Add(s *Shard, topic []byte, p index.Posting) {
	if x.by == nil {
		x.by, x.losses = map[uint64]*event.Offsets{}, map[string]uint64{}
	}
	segment := s.disk.Log.SegmentOf(p.Loc.Entry)
	if segment == 0 {
		return // it is gone already
	}
	in := x.by[segment]
	if in == nil {
		in = &event.Offsets{}
		x.by[segment] = in
	}
	if in.Has(p.Offset) {
		return
	}
	in.Put(p.Offset)
	x.losses[string(topic)] = max(x.losses[string(topic)], p.Offset)
	x.events++
	size := int64(p.Loc.Size) + seglog.RecordHeader
	if x.bytes += size; event.IsSystem(topic) {
		x.own += size
	}
}

// Len is how many events there are.
func (x *Selection) Len() int { return x.events }

// Newest is the highest offset of those of a topic; 0: there is none.
func (x *Selection) Newest(topic string) uint64 { return x.losses[topic] }

// Bytes is what the events take in the log, and own the part of the server's own.
func (x *Selection) Bytes() (all, own int64) { return x.bytes, x.own }

// RemoveSelected removes what was selected, in as many removals as it takes. With erase every replica takes it out of its files soon, however little it is.
func (s *Shard) RemoveSelected(ctx context.Context, x *Selection, erase bool) error {
	var losses []event.Loss
	for _, topic := range slices.Sorted(maps.Keys(x.losses)) {
		losses = append(losses, event.Loss{Topic: topic, Offset: x.losses[topic]})
	}
	for segments := slices.Sorted(maps.Keys(x.by)); len(segments) > 0; {
		n, err := s.removeSome(ctx, x, segments, losses, erase)
		if errors.Is(err, errListed) {
			continue // somebody else has removed something there meanwhile
		}
		if err != nil {
			return err
		}
		segments = segments[n:]
	}
	return nil
}

// errListed says that a list does not have all that is gone: another removal was faster.
var errListed = errors.New("a newer removal record covers events in this segment")

// removeSome removes what one entry can list, and says of how many of the segments that was.
func (s *Shard) removeSome(ctx context.Context, x *Selection, segments []uint64, losses []event.Loss, erase bool) (n int, err error) {
	known := s.lost.load()
	most := int(min(int64(s.o.Limits.EntryBytes), s.status.Load().window.SegmentBytes/2))
	most = min(most/2, most-most/16-len(event.AppendRemoval(nil, &known.Removal))) // which is repeated
	var lists []event.List
	var before event.Removal
	for size, at := 0, uint64(0); n < len(segments); n++ {
		if due := known.due(segments[n]); due != at { // neighbours mostly have the same
			if before, err = s.removalAt(due); err != nil {
				return 0, err
			}
			at = due
		}
		list := listOf(segments[n], &before, x.by[segments[n]], erase)
		list.Hold = list.Hold || x.Hold
		if size += list.Gone.Bytes() + listBytes; size > most && n > 0 {
			break
		}
		lists = append(lists, list)
	}
	return n, s.removing(ctx, &removal{patient: x.Hold && !erase, say: func(r *event.Removal) error {
		for i := range lists {
			if (&lost{Removal: *r}).due(lists[i].Segment) != known.due(lists[i].Segment) {
				return errListed
			}
		}
		r.Losses = mergeLosses(r.Losses, losses)
		r.Lists = slices.DeleteFunc(lists, func(l event.List) bool { return l.Segment < r.Entry }) // those are gone whole
		return nil
	}})
}

// listBytes is what a list takes in a removal beside its offsets, at most.
const listBytes = 32

// removalAt reads a removal; 0: an empty one.
func (s *Shard) removalAt(entry uint64) (event.Removal, error) {
	if entry == 0 {
		return event.Removal{}, nil
	}
	if err := s.enter(); err != nil {
		return event.Removal{}, err
	}
	defer s.leave()
	r, err := removalAt(s.disk.Log, entry)
	if err != nil {
		return event.Removal{}, err
	}
	return *r, nil
}

// listOf adds offsets to those that a segment has lost by an earlier removal.
func listOf(segment uint64, before *event.Removal, offsets *event.Offsets, erase bool) event.List {
	list := event.List{Segment: segment, Erase: erase, Gone: offsets.Tight()}
	for i := range before.Lists {
		if old := &before.Lists[i]; old.Segment == segment {
			list.Gone, list.Erase = list.Gone.Union(&old.Gone), list.Erase || old.Erase
			list.Hold, list.Again = old.Hold, old.Erase && !erase
		}
	}
	return list
}
