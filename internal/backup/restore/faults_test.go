package restore_test

import (
	"fmt"
	"hash/crc32"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/backup/objects/memstore"
	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/backup/restore"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
	"github.com/gesta-db/gesta/internal/datadir"
	"github.com/gesta-db/gesta/internal/inspect"
	"github.com/gesta-db/gesta/internal/seglog"
	"github.com/gesta-db/gesta/test/testkit"
)

// faultFixture is a backup of two shards, with a request that needs sealed segments, chunks and a repeated erasure.
type faultFixture struct {
	*testEnv
	request restore.Request
	kept    []string   // the events of orders/kept
	logs    [][]uint32 // the result of a restore without faults
}

func withFaultFixture(t *testing.T, test func(f *faultFixture)) {
	testkit.Slow(t, "repeats a restore for each fault")
	withTestEnv(t, 2, func(w *testEnv, s *server) {
		f := &faultFixture{testEnv: w}
		_, err := s.CreateTopic(w.t.Context(), "audit", client.OnShards(2))
		w.must(err)
		s.put("orders", "erased", 2)
		f.kept = s.put("orders", "kept", 22)
		s.put("audit", "a", 2)
		advanceTime(settleTime)
		f.request = at(markTime())
		f.request.Workers = 1 // makes the order of the operations reproducible
		s.put("orders", "kept", 10)
		advanceTime(settleTime)
		s.erase("orders", "erased")
		s.finish()
		d := newDisk()
		_, err = w.tryRestore(d, f.request)
		w.must(err)
		f.logs = f.logsOn(d)
		test(f)
	})
}

// logsOn checks a restored disk, and returns the checksums of each shard's entries.
func (w *testEnv) logsOn(d disk) (logs [][]uint32) {
	w.t.Helper()
	for _, s := range w.check(d).Shards {
		var sums []uint32
		o := seglog.Options{FS: d.FS, Dir: inspect.ShardDir(dataDir, inspect.ShardsDir, s.Number), Shard: uint64(s.Number)}
		_, err := seglog.Verify(o, func(e seglog.Entry, _ string, _ int64) error {
			sums = append(sums, crc32.ChecksumIEEE(fmt.Append(slices.Clone(e.Data), e.Index, e.Term)))
			return nil
		})
		w.must(err)
		logs = append(logs, sums)
	}
	return logs
}

// wantComplete fails the test unless a disk has the same logs as after a restore without faults.
func (f *faultFixture) wantComplete(d disk, fault string) {
	f.t.Helper()
	if got := f.logsOn(d); !reflect.DeepEqual(got, f.logs) {
		f.t.Fatalf("%s: the logs differ from those of a restore without faults", fault)
	}
}

// wantServing starts the node on a restored disk and checks its reads.
func (f *faultFixture) wantServing(d disk) {
	f.t.Helper()
	s := f.start(d, nil)
	defer s.stop()
	s.wantStream("orders", "kept", f.kept)
	s.wantStream("orders", "erased", nil)
}

// resume checks that the directory of an interrupted restore does not start, and completes the restore.
func (f *faultFixture) resume(fsys vfs.FS, fault string) disk {
	f.t.Helper()
	d := diskOn(fsys)
	resumes, err := datadir.CheckRestoreDir(d.FS, dataDir)
	if resumes {
		_, refusal := f.tryStart(d, nil)
		f.wantError(refusal, errs.Conflict, "unfinished restore")
	}
	if err == nil { // otherwise the directory is neither empty nor marked, so the restore must be complete
		if _, err := f.tryRestore(d, f.request); err != nil {
			f.t.Fatalf("%s: %v", fault, err)
		}
	}
	f.wantComplete(d, fault)
	return d
}

// TestCrashAtEveryStep ends a restore at each operation on the disk, by a crash of the process and by power failures.
func TestCrashAtEveryStep(t *testing.T) {
	withFaultFixture(t, func(f *faultFixture) {
		for step := 1; ; step++ {
			inner := crashfs.New(uint64(step))
			faulty := faultfs.New(inner)
			faulty.FailNth(step)
			_, err := f.tryRestore(diskOn(faulty), f.request)
			f.resume(inner.Clone().CrashKeepAll(), fmt.Sprint("crash at step ", step))
			f.resume(inner.Clone().CrashKeepSynced(), fmt.Sprint("loss of all unsynced data at step ", step))
			torn := f.resume(inner.Clone().Crash(), fmt.Sprint("power failure at step ", step))
			if step%20 == 1 {
				f.wantServing(torn)
			}
			if err == nil { // a restore that has reported success is durable
				f.wantServing(diskOn(inner.CrashKeepSynced()))
				return
			}
		}
	})
}

// TestFullDiskAtEveryStep fills the disk at each operation that needs space, and then frees it.
func TestFullDiskAtEveryStep(t *testing.T) {
	withFaultFixture(t, func(f *faultFixture) {
		for step := 0; ; step++ {
			faulty := faultfs.New(crashfs.New(1))
			faulty.Fail(faultfs.Rule{Op: faultfs.Write | faultfs.Create | faultfs.SyncData, After: step, Err: syscall.ENOSPC})
			_, err := f.tryRestore(diskOn(faulty), f.request)
			if err == nil {
				return
			}
			f.wantError(err, errs.NoSpace, "free space")
			faulty.Heal()
			f.resume(faulty, fmt.Sprint("full disk at step ", step))
		}
	})
}

// TestTooSmallDisk checks that a restore that cannot fit is refused before it creates the directory.
func TestTooSmallDisk(t *testing.T) {
	withFaultFixture(t, func(f *faultFixture) {
		small := crashfs.New(1)
		p, err := f.prepare(diskOn(small), f.request)
		f.must(err)
		small.SetCapacity(uint64(p.Bytes) - 1)
		_, err = p.Run(f.t.Context(), nil)
		f.wantError(err, errs.NoSpace, "the restore needs")
		if _, err := small.Stat(dataDir); err == nil {
			f.t.Fatal("the directory was created")
		}
	})
}

// TestCrashDuringFirstStart cuts the power during the recovery and the erasures of a restored node's first start.
func TestCrashDuringFirstStart(t *testing.T) {
	withFaultFixture(t, func(f *faultFixture) {
		restored := crashfs.New(1)
		_, err := f.tryRestore(diskOn(restored), f.request)
		f.must(err)
		var images []*crashfs.FS
		watched := faultfs.New(restored)
		watched.Fail(faultfs.Rule{Op: faultfs.SyncDir | faultfs.SyncData, Block: collectImages(restored, &images)})
		s := f.start(diskOn(watched), nil)
		s.stop()
		for i := len(images) - 1; i >= 0; i -= 3 {
			f.wantServing(diskOn(images[i].Crash()))
		}
	})
}

// collectImages returns a function that appends a copy of a disk to images. It is safe for concurrent use.
func collectImages(of *crashfs.FS, images *[]*crashfs.FS) func() {
	turn := make(chan struct{}, 1)
	return func() {
		turn <- struct{}{}
		*images = append(*images, of.Clone())
		<-turn
	}
}

// TestUnavailableStore fails each request to the store and all later ones.
func TestUnavailableStore(t *testing.T) {
	withFaultFixture(t, func(f *faultFixture) {
		for step := int64(0); ; step++ {
			var requests atomic.Int64
			f.store.Inject(func(memstore.Op, string) memstore.Fault {
				if requests.Add(1) > step {
					return memstore.Fault{Err: memstore.ErrUnavailable}
				}
				return memstore.Fault{Delay: time.Second}
			})
			d := newDisk()
			_, err := f.tryRestore(d, f.request)
			f.store.Inject(nil)
			if f.resume(d.FS, fmt.Sprint("outage at request ", step)); err == nil {
				return
			}
			f.wantError(err, errs.Unavailable, "")
		}
	})
}

// TestResumeKeepsSegments checks that a second attempt downloads only the segments that are missing or corrupt, and
// that it may select another time.
func TestResumeKeepsSegments(t *testing.T) {
	withFaultFixture(t, func(f *faultFixture) {
		inner := crashfs.New(1)
		faulty := faultfs.New(inner)
		faulty.Fail(faultfs.Rule{Op: faultfs.Remove, Path: "restoring"})
		if _, err := f.tryRestore(diskOn(faulty), restore.Request{}); err == nil {
			f.t.Fatal("the restore did not fail")
		}
		if _, err := f.tryRestore(diskOn(faulty), f.request); err == nil {
			f.t.Fatal("the restore did not fail")
		}
		f.must(inner.Flip(inspect.ShardDir(dataDir, inspect.ShardsDir, 1)+"/"+seglog.Name(1), 6000))
		d := diskOn(inner)
		p, err := f.prepare(d, f.request)
		f.must(err)
		var segments []string
		f.store.Inject(func(_ memstore.Op, key string) memstore.Fault {
			if strings.Contains(key, "/segments/") {
				segments = append(segments, key)
			}
			return memstore.Fault{}
		})
		_, err = p.Run(f.t.Context(), nil)
		f.must(err)
		f.store.Inject(nil)
		if len(segments) == 0 || len(segments) > 2 { // the corrupt one, and perhaps the one that contains the cut
			f.t.Fatalf("downloaded %v", segments)
		}
		f.wantComplete(d, "resumption")
		f.wantServing(d)
	})
}

// TestLostOrCorruptObject damages each object in turn. The restore must yield the same logs or name the object.
func TestLostOrCorruptObject(t *testing.T) {
	withFaultFixture(t, func(f *faultFixture) {
		survived, failed := 0, 0
		for _, key := range f.store.Keys() {
			if key == "repository.json" {
				continue
			}
			content, err := f.store.Get(f.t.Context(), key)
			f.must(err)
			for name, damage := range map[string]func(string){"lost": f.store.Lose, "corrupt": f.store.Corrupt} {
				damage(key)
				d := newDisk()
				if _, err := f.tryRestore(d, f.request); err == nil {
					f.wantComplete(d, name+" "+key)
					survived++
				} else if f.wantNamed(err, key); errs.CodeOf(err) == errs.Corrupt {
					failed++
				}
				f.must(f.store.Put(f.t.Context(), key, content))
			}
		}
		if survived == 0 || failed == 0 {
			f.t.Fatalf("%d restores succeeded and %d failed", survived, failed)
		}
	})
}

// wantNamed fails the test unless an error names a damaged object.
func (f *faultFixture) wantNamed(err error, key string) {
	f.t.Helper()
	if strings.HasPrefix(key, "timelines/") {
		key = "timelines/" // nothing else records the ID
	}
	object := repository.DamagedKey(err)
	if !strings.Contains(err.Error(), key) && (object == "" || !strings.HasPrefix(key, object) || !strings.Contains(err.Error(), object)) {
		f.t.Errorf("the error for %s does not name it: %v", key, err)
	}
}
