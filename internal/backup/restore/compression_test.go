package restore_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/backup/objects/memstore"
	"github.com/gesta-db/gesta/internal/backup/restore"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/inspect"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/seglog"
	"github.com/gesta-db/gesta/test/testcluster"
)

type fixedFreeSpace struct {
	vfs.FS
	free uint64
}

func (f fixedFreeSpace) Free(string) (uint64, error) { return f.free, nil }

func (w *testEnv) isFirstSegmentPacked(d disk) bool {
	s, err := seglog.Describe(seglog.Options{FS: d.FS, Dir: inspect.ShardDir(dataDir, inspect.ShardsDir, 1), Shard: 1}, 1)
	w.must(err)
	return s.Packed
}

func TestBackupOfPackedSegments(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		w := &testEnv{t: t, store: memstore.New(nil)}
		var uploads atomic.Int64
		w.store.Inject(func(op memstore.Op, key string) memstore.Fault {
			if (op == memstore.Put || op == memstore.Create) && strings.Contains(key, "/segments/") {
				uploads.Add(1)
			}
			return memstore.Fault{}
		})
		s := w.start(newDisk(), func(c *node.Config) { c.CompressAfter = "30s" })
		awaitPacked := func() (sealed int) {
			advanceTime(2 * time.Minute)
			segments := s.node.Host().Local(1).Segments()
			if !segments[len(segments)-2].Packed {
				t.Fatal("the last sealed segment is not packed")
			}
			return len(segments) - 1
		}
		ids := s.put("orders", "o-1", 60)
		awaitPacked()
		s.apply(backupYAML)
		advanceTime(settleTime)
		ids = append(ids, s.put("orders", "o-1", 30)...) // these are uploaded before they are packed
		if sealed := awaitPacked(); int(uploads.Load()) != sealed {
			t.Errorf("%d uploads of %d segments", uploads.Load(), sealed)
		}
		s.finish()

		check := func(name string, free uint64, packed bool) *restore.Plan {
			d := newDisk()
			plan, err := w.tryRestore(disk{fixedFreeSpace{d.FS, free}, d.index}, restore.Request{})
			w.must(err)
			w.check(d)
			if w.isFirstSegmentPacked(d) != packed {
				t.Errorf("%s: want packed to be %v", name, packed)
			}
			restored := w.start(d, nil)
			restored.wantStream("orders", "o-1", ids)
			restored.stop()
			return plan
		}
		plan := check("recent events", 1<<40, false)
		check("a volume that is smaller than the log", uint64(plan.Bytes)/2, true)
		advanceTime(8 * 24 * time.Hour)
		check("old events", 1<<40, true)
	})
}

func TestRestoreDoesNotIntroduceCompression(t *testing.T) {
	withTestEnv(t, 1, func(w *testEnv, s *server) {
		s.put("orders", "o-1", 30)
		s.finish()
		advanceTime(8 * 24 * time.Hour)
		d := newDisk()
		_, err := w.tryRestore(d, restore.Request{})
		w.must(err)
		if w.isFirstSegmentPacked(d) {
			w.t.Error("an earlier release cannot open the restored directory")
		}
	})
}
