package source

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// openCore returns a core with an open feed and an empty checkpoint.
func openCore(now time.Time) *Core {
	c := NewCore(Settings{}, "me")
	c.Next(now)
	c.Loaded(now, storedCheckpoint{at: document{}}, nil)
	c.Next(now)
	c.Opened(now, nil)
	return c
}

// Definitions follow the checkpoint, precede the rows, create their topics and do not count as events.
func TestDefinitionsInCommit(t *testing.T) {
	now, lim := time.Now(), limits.Default()
	w := newWorker(nil, nil, openCore(now), newCommitBuilder("id/source", "shop", "refused", &lim, "me"), nil)
	w.builder.forTables()
	var ensured, got []string
	w.ensureTopic = func(_ context.Context, topic string) error { ensured = append(ensured, topic); return nil }
	w.core.Received(now, Batch{Number: 1, Tables: []*tabledef.Table{{Topic: "empty"}}})
	w.core.Received(now, Batch{
		Number: 2, Tables: []*tabledef.Table{{Topic: "a", Dropped: true}, {Topic: "gone", Dropped: true}, {Topic: "a", Previous: &tabledef.Table{}}},
		Events: []Event{{Topic: "a", Key: "7", Type: "RowRead", Metadata: map[string]string{tabledef.MetadataColumnText: strings.Repeat("x", 2*lim.MetadataBytes)}}},
	})
	for _, write := range w.core.Next(now).Write {
		if err := w.prepare(t.Context(), write); err != nil {
			t.Fatal(err)
		}
		w.recordStats(write)
		for _, s := range write.Built.(*event.Commit).Streams {
			got = append(got, fmt.Sprintf("%s %s %d", s.Topic, s.Key, len(s.Events)))
		}
	}
	want := []string{"@cursors id/source 1", "@tables empty/ 1", "@cursors id/source 1", "@tables a/ 2", "@tables gone/ 1", "a 7 1"}
	if !slices.Equal(got, want) || !slices.Equal(ensured, []string{"empty", "a"}) || w.stats.events != 1 || w.stats.refused != 0 {
		t.Errorf("streams: %q, topics: %q, statistics: %+v", got, ensured, w.stats)
	}
}

func TestReopenIsNotAFailure(t *testing.T) {
	now := time.Now()
	c := openCore(now)
	for attempt := range 2 {
		c.FeedFailed(now, fmt.Errorf("new table: %w", ErrReopen))
		c.Next(now)
		c.Closed()
		// The second feed has committed nothing, so the third one waits.
		if do := c.Next(now); (do.Open != nil) != (attempt == 0) || c.upstreamErr != nil || c.lastErr != nil {
			t.Fatalf("attempt %d: actions %+v, last error %v", attempt, do, c.lastErr)
		}
		c.Opened(now, nil)
	}
}

func TestLargeCheckpointIsCopiedRarely(t *testing.T) {
	c := openCore(time.Now())
	c.Received(time.Now(), Batch{ForceCheckpoint: true, Patch: []byte(`{"tables":"` + strings.Repeat("x", 100_000) + `"}`)})
	for range 2000 {
		c.Received(time.Now(), Batch{ForceCheckpoint: true, Patch: []byte(`{"at":1}`)})
	}
	if copies := slices.DeleteFunc(c.writes, func(w *Write) bool { return w.Full == nil }); len(copies) != 2 {
		t.Errorf("%d full checkpoints, want 2", len(copies))
	}
}
