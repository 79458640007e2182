package meta

import (
	"slices"
	"testing"

	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
)

// TestTopicShards checks that topic watchers are woken when a topic is created or deleted, and by nothing else.
func TestTopicShards(t *testing.T) {
	m := open(t, options(crashfs.New(1)))
	defer m.Close()
	_, changed := m.TopicShards()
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
	topics, changed := m.TopicShards()
	if !slices.Equal(topics["orders"], []uint32{firstShard}) {
		t.Fatalf("topics are %v", topics)
	}
	if err := m.DeleteTopic(t.Context(), "orders"); err != nil {
		t.Fatal(err)
	}
	<-changed
	if topics, _ = m.TopicShards(); len(topics) != 0 {
		t.Fatalf("topics are %v", topics)
	}
}
