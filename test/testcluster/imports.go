package testcluster

import (
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/event/logscan"
)

// ExpectImportRecorded checks the first shard's imports into topics that have no other events. Wherever a crash could
// have ended the log, a span with an end covers each event from its original time until it was recorded.
func (n *Node) ExpectImportRecorded(topics ...string) {
	n.t.Helper()
	for _, topic := range topics {
		var index coverage.Index
		key := coverage.ImportKey(topic)
		events := n.readAll(event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(topic)})
		records := n.readAll(event.ReadSpec{Scope: event.ScopeStream, Topic: []byte(event.Tables), Key: []byte(key)})
		checked := 0
		checkBefore := func(offset uint64) {
			for checked < len(events) && events[checked].Offset < offset {
				checked++
			}
			for _, e := range events[:checked] {
				for _, at := range []time.Time{e.Time, e.RecordedTime.Add(-1)} {
					u := index.CheckImports(topic, coverage.Point{Time: at})
					if at.Before(e.RecordedTime) && (u == nil || u.IsOpen()) {
						n.t.Fatalf("offset %d of %s: got the span %+v at %v, want one with an end", e.Offset, topic, u, at)
					}
				}
			}
		}
		for _, r := range records {
			checkBefore(r.Offset)
			if err := index.Add(key, r.Data); err != nil {
				n.t.Fatal(err)
			}
		}
		checkBefore(^uint64(0))
	}
}

// ImportSpans returns the spans in the newest record of a topic's imports in the first shard.
func (n *Node) ImportSpans(topic string) []coverage.Span {
	n.t.Helper()
	key := coverage.ImportKey(topic)
	records := n.readAll(event.ReadSpec{Scope: event.ScopeStream, Topic: []byte(event.Tables), Key: []byte(key)})
	if len(records) == 0 {
		return nil
	}
	record, err := coverage.Parse(key, records[len(records)-1].Data)
	if err != nil {
		n.t.Fatal(err)
	}
	return record.Spans
}

func (n *Node) readAll(spec event.ReadSpec) (all []*eventwire.Recorded) {
	n.t.Helper()
	for e, err := range logscan.Events(n.t.Context(), n.Host().Local(1).Read, spec) {
		if err != nil {
			n.t.Fatal(err)
		}
		recorded, err := e.Clone().Decode()
		if err != nil {
			n.t.Fatal(err)
		}
		all = append(all, recorded)
	}
	return all
}
