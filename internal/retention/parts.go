package retention

import (
	"context"
	"slices"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/retention/receipt"
)

// Receipts returns the receipt of each part, or nil for one that the log lacks. The topic may have been deleted.
// outputs is the value of Copies.Outputs at the time of the erasures, or nil.
func (s *Erasures) Receipts(
	ctx context.Context, topic string, parts []receipt.Part, outputs []string,
) (all []*gestav1.Erasure, _ error) {
	for some := range slices.Chunk(parts, maxErasuresPerCall) {
		records, err := s.recordsOf(ctx, topic, some)
		if err != nil {
			return nil, err
		}
		var found []receipt.Record
		var indexes []int
		for _, part := range some {
			record, exists := part.Record(records[receipt.Part{Key: part.Key, Event: part.Event}])
			if exists {
				found = append(found, record)
				indexes = append(indexes, len(all))
			}
			all = append(all, nil)
		}
		cluster := s.collectCluster(ctx, found)
		if err := s.addParkedErasures(ctx, topic, found, cluster.Readers); err != nil {
			return nil, err
		}
		for i, f := range s.collectFacts(ctx, cluster, topic, found, outputs) {
			f.IsPart = true
			all[indexes[i]] = erasureMessage(&f.Record, receipt.Of(f))
		}
	}
	return all, nil
}

// recordsOf returns the records of the parts' streams, by key and event. A topic that was recreated on another shard
// has a record in each, oldest first.
func (s *Erasures) recordsOf(ctx context.Context, topic string, parts []receipt.Part) (map[receipt.Part][]receipt.Record, error) {
	keys := make([]string, len(parts))
	records := map[receipt.Part][]receipt.Record{}
	for i, part := range parts {
		keys[i] = part.Key
		records[receipt.Part{Key: part.Key, Event: part.Event}] = nil
	}
	slices.Sort(keys)
	err := s.eachRecord(ctx, topic, slices.Compact(keys), func(f *receipt.Record) bool {
		name := receipt.Part{Key: f.Key, Event: f.Event}
		if others, wanted := records[name]; wanted {
			records[name] = append(others, *f)
		}
		return true
	})
	return records, err
}

// addParkedErasures sets Represented.Parked for the records of a topic that represent others.
func (s *Erasures) addParkedErasures(ctx context.Context, topic string, records []receipt.Record, readers []receipt.Reader) error {
	erased := map[string]bool{}
	isNeeded := false
	for _, f := range records {
		if f.Represents != nil {
			f.Represents.Parked = erased
			isNeeded = true
		}
	}
	if !isNeeded {
		return nil
	}
	var parked []string
	for _, r := range readers {
		parked = append(parked, r.Parked[topic]...)
	}
	slices.Sort(parked)
	for keys := range slices.Chunk(slices.Compact(parked), maxErasuresPerCall) {
		err := s.eachRecord(ctx, topic, keys, func(f *receipt.Record) bool {
			erased[f.Key] = erased[f.Key] || f.Event == ""
			return true
		})
		if err != nil {
			return err
		}
	}
	return nil
}
