package retention

import (
	"context"
	"testing"
	"time"
)

// TestTopicMadeAgain has a leader that was away while a topic was deleted and made again: it removes nothing of what the topic has since.
func TestTopicMadeAgain(t *testing.T) {
	x := newLone(t)
	dropped := map[string][]uint32{"a": {1}, "b": {1}, "elsewhere": {2}}
	x.w.Dropped = func() map[string][]uint32 { return dropped }
	x.w.Refresh = func(context.Context) error {
		dropped = map[string][]uint32{"b": {1}}
		return nil
	}
	x.w.Closed = func(_ context.Context, topic string, _ uint32) error {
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
