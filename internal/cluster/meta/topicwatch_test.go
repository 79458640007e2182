package meta

import (
	"slices"
	"testing"

	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
)

// TestSubscribedTopics checks that topic watchers are woken when a topic is created or deleted, and by nothing else.
func TestSubscribedTopics(t *testing.T) {
	m := open(t, options(crashfs.New(1)))
	defer m.Close()
	_, changed := m.SubscribedTopics()
	closed := func() bool {
		select {
		case <-changed:
			return true
		default:
			return false
		}
	}
	if _, err := m.SetCursor(t.Context(), "reader", "x", "", nil); err != nil || closed() {
		t.Fatalf("a cursor change woke the topic watchers (%v)", err)
	}
	if _, err := m.EnsureTopic(t.Context(), "orders", Layout{}); err != nil || !closed() {
		t.Fatalf("creating a topic did not wake the watchers (%v)", err)
	}
	topics, changed := m.SubscribedTopics()
	if !slices.Equal(topics[firstShard].Keys(), []string{"orders"}) {
		t.Fatalf("topics are %v", topics)
	}
	if err := m.DeleteTopic(t.Context(), "orders"); err != nil {
		t.Fatal(err)
	}
	<-changed
	if topics, _ = m.SubscribedTopics(); len(topics) != 0 {
		t.Fatalf("topics are %v", topics)
	}
}
