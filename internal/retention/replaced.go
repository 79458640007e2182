package retention

import (
	"context"
	"slices"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/event"
)

// A stream has one erasure record, which a later deletion or erasure replaces. This file recovers the receipt of an
// earlier erasure from what the newest record retains of it.

// Part identifies one erasure among those of a stream or an event.
type Part struct {
	Key   string `json:"key,omitempty"`
	Event string `json:"event,omitempty"`
	// End, Events and Since are those of the event.Erasure. If End is 0, the part is what ListErasures reports.
	End    uint64    `json:"end,omitempty"`
	Events uint64    `json:"events,omitempty"`
	Since  time.Time `json:"since,omitzero"`
	// Represents is set if the receipt must also name the copies of the topic's earlier erasures.
	Represents *Oldest `json:"-"`
}

// Receipts returns the receipt of each part, or nil for one that the log lacks. The topic may have been deleted.
// outputs is the value of Copies.Outputs at the time of the erasures, or nil.
func (s *Erasures) Receipts(
	ctx context.Context, topic string, parts []Part, outputs []string,
) (all []*gestav1.Erasure, _ error) {
	for some := range slices.Chunk(parts, maxErasuresPerCall) {
		records, err := s.recordsOf(ctx, topic, some)
		if err != nil {
			return nil, err
		}
		var found []eraseResult
		var indexes []int
		for _, part := range some {
			record, exists := part.among(records[Part{Key: part.Key, Event: part.Event}])
			if part.Represents != nil {
				record.represents = &represented{Oldest: *part.Represents}
				record.Since = part.Represents.Event
			}
			if exists {
				found = append(found, record)
				indexes = append(indexes, len(all))
			}
			all = append(all, nil)
		}
		state := s.collectClusterState(ctx, found)
		if err := s.addParkedErasures(ctx, topic, found, state.readers); err != nil {
			return nil, err
		}
		for i, receipt := range s.receipts(ctx, state, topic, found, outputs) {
			all[indexes[i]] = receipt
		}
	}
	return all, nil
}

// recordsOf returns the records of the parts' streams, by key and event. A topic that was recreated on another shard
// has a record in each, oldest first.
func (s *Erasures) recordsOf(ctx context.Context, topic string, parts []Part) (map[Part][]eraseResult, error) {
	keys := make([]string, len(parts))
	records := map[Part][]eraseResult{}
	for i, part := range parts {
		keys[i] = part.Key
		records[Part{Key: part.Key, Event: part.Event}] = nil
	}
	slices.Sort(keys)
	err := s.eachRecord(ctx, topic, slices.Compact(keys), func(f *eraseResult) bool {
		name := Part{Key: f.Key, Event: f.Event}
		if others, wanted := records[name]; wanted {
			records[name] = append(others, *f)
		}
		return true
	})
	return records, err
}

// among returns the state of the part, given the records of its stream.
func (p Part) among(records []eraseResult) (_ eraseResult, exists bool) {
	if i := slices.IndexFunc(records, func(f eraseResult) bool { return f.Since.Equal(p.Since) }); i >= 0 {
		records = records[i:]
	}
	for _, f := range records {
		switch {
		case p.End == 0:
			return f.reported(), true
		case f.Rewritten.End >= p.End:
			rewrite := f.Rewritten.Covering(p.End)
			f.Offset = rewrite.Offset
			f.Due = rewrite.Due
			f.Removal = rewrite.Removal
		case f.End != 0 && f.End < p.End: // a recovery has undone the part
			continue
		}
		// Otherwise, the record is the part, or has inherited its deadline.
		f.Removed = f.Removed || f.End != p.End
		f.End = p.End
		f.Events = p.Events
		f.Since = p.Since
		return f, true
	}
	return eraseResult{}, false
}

// reported returns the erasure that a stream's receipt describes. A deletion does not replace a request.
func (f eraseResult) reported() eraseResult {
	request := f.NewestRequest()
	if f.Cause != event.CauseDeletion || request == nil || request.Unmatched {
		return f
	}
	f.Erasure = *request
	return f
}
