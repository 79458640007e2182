package retention

import (
	"context"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event/coverage"
)

// TestRecreatedTopicIsKept simulates a leader that was down while a topic was deleted and recreated. It must not remove
// the new events.
func TestRecreatedTopicIsKept(t *testing.T) {
	x := newFixture(t)
	dropped := map[string][]uint32{"a": {1}, "b": {1}, "elsewhere": {2}}
	x.w.DroppedTopics = func() map[string][]uint32 { return dropped }
	x.w.Refresh = func(context.Context) error {
		dropped = map[string][]uint32{"b": {1}}
		return nil
	}
	x.w.TopicClosed = func(_ context.Context, topic string, _ uint32) error {
		delete(dropped, topic)
		return nil
	}
	for _, topic := range []string{"a", "b", "elsewhere"} {
		x.put(topic, "1", "x", 10, nil)
	}
	x.round(time.Minute)
	for topic, want := range map[string]int{"a": 1, "b": 0, "elsewhere": 1} {
		if got := x.revisions(topic, "1"); len(got) != want {
			t.Errorf("topic %s has %v", topic, got)
		}
	}
	if len(dropped) > 0 {
		t.Errorf("%v are not closed", dropped)
	}
}

func TestUnreadableCheckpointDoesNotBlockTopicDeletion(t *testing.T) {
	x := newFixture(t)
	x.w.DroppedTopics = func() map[string][]uint32 { return map[string][]uint32{"a": {1}} }
	x.w.TopicClosed = func(context.Context, string, uint32) error { return nil }
	x.w.Readers = func(context.Context, uint32, Log, uint64) ([]LaggingReader, error) {
		return nil, errs.New(errs.Corrupt, "cannot decode the checkpoint")
	}
	x.put("a", "1", "x", 10, nil)
	x.round(time.Minute)
	if got := x.revisions("a", "1"); len(got) > 0 {
		t.Errorf("the topic has the revisions %v, want none", got)
	}
	record, err := loadCoverage(t.Context(), x.w.Log, coverage.TopicKey("a"))
	if err != nil || len(record.Unread) != 2 {
		t.Errorf("got %+v, %v; want all subscriptions and all sources to count as behind", record.Unread, err)
	}
}
