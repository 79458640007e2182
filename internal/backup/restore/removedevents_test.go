package restore

import (
	"slices"
	"testing"

	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/datadir"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/seglog"
	"github.com/gesta-db/gesta/internal/shard"
)

// TestHiddenEventDoesNotBlockErasure scans a stream's last event and later removal records, in both orders.
func TestHiddenEventDoesNotBlockErasure(t *testing.T) {
	const offset = 7
	listing := func(offsets ...uint64) event.Removal {
		list := event.RemovalList{Segment: 1}
		for _, o := range offsets {
			list.Offsets.Put(o)
		}
		return event.Removal{Lists: []event.RemovalList{list}}
	}
	summary := func(t event.TopicRemoval) event.Removal { return event.Removal{Topics: []event.TopicRemoval{t}} }
	for name, c := range map[string]struct {
		shard   uint32
		removal event.Removal
		blocked bool
	}{
		"listed":        {1, listing(5, offset), false},
		"trimmed":       {1, event.Removal{Offset: offset + 1}, false},
		"expired":       {1, summary(event.TopicRemoval{Topic: "visit", ExpiredUpTo: offset}), false},
		"topic deleted": {1, summary(event.TopicRemoval{Topic: "visit", DeletedUpTo: offset}), false},
		"not trimmed":   {1, event.Removal{Offset: offset}, true},
		"other events":  {1, listing(5, offset+1), true},
		"other topic":   {1, summary(event.TopicRemoval{Topic: "file", ExpiredUpTo: offset}), true},
		"other shard":   {2, listing(offset), true},
	} {
		var candidate repository.Erasure
		candidate.Erasure = event.Erasure{Topic: "visit", Key: "ann", Event: "private"}
		erased := index.Event{
			Topic: []byte("visit"), Key: []byte("ann"), ID: eventHash("visit", "ann", "private"), Offset: offset, Revision: 1,
		}
		earlier := listing(5)
		entries := []*shard.EntryDecoder{
			{Shard: 1, Events: []index.Event{erased}}, {Shard: 1, Removal: &earlier}, {Shard: c.shard, Removal: &c.removal},
		}
		order := []uint64{0, 1, 2}
		for range 2 {
			scan := newErasureScan([]repository.Erasure{candidate})
			for _, i := range order {
				if err := scan.add(seglog.Entry{Index: i + 1}, entries[i]); err != nil {
					t.Fatal(err)
				}
			}
			reason := scan.blocked(datadir.UndoneErasure{Topic: "visit", Key: "ann", Event: "private"}, false)
			if (reason != "") != c.blocked {
				t.Errorf("%s, entries %v: the reason is %q", name, order, reason)
			}
			slices.Reverse(order)
		}
	}
}
