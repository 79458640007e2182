package receipt

import (
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/event"
)

// TestReaderCopyReason checks when a receipt reports that a subscription may have a copy of the events.
func TestReaderCopyReason(t *testing.T) {
	requested := time.Unix(1_800_000_000, 500_000)
	stream := Record{Erasure: event.Erasure{Topic: "people", Key: "1", Offset: 10, Requested: requested}, Shard: 3}
	repeated := stream
	repeated.Deleted = requested.Add(-time.Hour)
	single := stream
	single.Event = "e1"
	reads := func(topic string) bool { return topic == "people" }
	holds := map[string][]string{"people": {"1"}}
	for _, c := range []struct {
		of   *Record
		r    Reader
		want string
	}{
		{&stream, Reader{Shard: 3, Offset: 10}, ""},
		{&stream, Reader{Shard: 3, Offset: 10, Residue: "look there"}, "look there"},
		{&stream, Reader{Shard: 3, Offset: 9, Residue: "look there"}, "has not reached the deletion"},
		{&stream, Reader{Shard: 3, Offset: 10, Name: "table", Parked: holds}, "gesta subscriptions replay table people/1"},
		{&stream, Reader{Shard: 3, Offset: 10, Restarted: requested.Truncate(time.Millisecond), Remedy: "rebuild"}, "may have skipped it; rebuild"},
		{&stream, Reader{Shard: 3, Offset: 10, Restarted: requested.Add(-time.Minute)}, ""},
		{&repeated, Reader{Shard: 3, Offset: 10, Restarted: requested.Add(-time.Minute)}, "may have skipped it"},
		{&stream, Reader{Shard: 4}, ""},
		{&single, Reader{Shard: 3, Offset: 9, Residue: "look there"}, ""},
		{&single, Reader{Shard: 3, Offset: 10}, "may have received the event"},
	} {
		c.r.Reads = reads
		if got := c.of.readerCopyReason(&c.r); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%+v: %q, want %q", c.r, got, c.want)
		}
	}
	other := stream
	other.Topic = "orders"
	if got := other.readerCopyReason(&Reader{Shard: 3, Reads: reads}); got != "" {
		t.Errorf("it does not read the topic: %q", got)
	}
}
