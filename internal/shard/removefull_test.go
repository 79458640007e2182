package shard

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// TestRemovalFreesAFullDisk fills the disk at many different sizes and then trims whole segments. Appends must resume
// automatically.
func TestRemovalFreesAFullDisk(t *testing.T) {
	for free := uint64(0); free < 40<<10; free += 5 << 10 {
		r := newFixture(t).open().mustServe()
		r.fill("before", 6)
		eventually(t, func() bool { return len(r.s.ix.Ingested()) >= 5 })
		// A concurrent preallocation could leave the disk over capacity, so that an append waits instead of failing.
		if err := r.s.disk.Log.Preallocate(); err != nil {
			t.Fatal(err)
		}
		r.disk.SetCapacity(r.used() + free)
		for i, full := 0, error(nil); full == nil; i++ {
			if _, full = r.append(one("a", "1", event.Expect{}, fmt.Sprint(i))); full != nil {
				wantCode(t, full, errs.NoSpace)
			}
			eventually(t, func() bool { // wait for the maintainer to catch up
				r.s.maint.wake()
				return r.s.admission.rejection.Load() != nil || r.s.disk.Log.Preallocate() == nil
			})
		}
		ctx, done := context.WithTimeout(t.Context(), time.Minute)
		if err := r.s.TrimBefore(ctx, r.s.Segments()[4].First); err != nil {
			t.Fatalf("%d bytes free: %v", free, err)
		}
		done()
		eventually(t, func() bool {
			_, err := r.append(one("a", "1", event.Expect{}, "after"))
			return err == nil
		})
		ids := r.ids()
		if !slices.Contains(ids, "after") || slices.Contains(ids, "before-0") {
			t.Fatalf("%d bytes free: %v", free, ids)
		}
		r.close()
	}
}
