package cli

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/gesta-db/gesta"
	"github.com/gesta-db/gesta/internal/cli/bench"
)

// TestRetentionDisk runs on a log of a few small segments. Erasing a stream rewrites exactly the segments that contain it.
func TestRetentionDisk(t *testing.T) {
	dir := t.TempDir()
	open := func(ctx context.Context, data string) (bench.Node, error) {
		return gesta.Open(ctx, gesta.Options{Data: data, Settings: map[string]string{
			"limits.segment_bytes": "4MiB", "limits.commit_bytes": "512KiB", "limits.commit_events": "256", "limits.entry_bytes": "512KiB",
			"limits.event_bytes": "64KiB", "limits.state_bytes": "64KiB", "limits.reply_bytes": "64KiB",
		}})
	}
	r, err := bench.RetentionDisk(t.Context(), bench.RetentionDiskConfig{
		Open: open, Dir: dir, MiB: 24, MinMiB: 24, Duration: 100 * time.Millisecond, Updates: 20_000, Keys: 10, Rounds: 1, Timeout: time.Second,
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(r.Rounds) != 1 || r.Touched != 1 || r.Segments < 5 || r.Updates < 20_000 || r.Keys != 10 || r.NewestBytes == 0 || r.RemainingBytes == 0 || r.OpenMs <= 0 {
		t.Fatalf("got %+v", r)
	}
	if one := r.Rounds[0]; one.Segments < 2 || one.Copy <= 0 || one.Rewrite <= 0 {
		t.Errorf("got %+v", one)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("left %v in the directory: %v", left, err)
	}
}
