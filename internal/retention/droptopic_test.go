package retention

import (
	"context"
	"testing"
	"time"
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
