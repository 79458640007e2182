package replica

import (
	"syscall"
	"testing"

	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
)

// TestNoSpaceToRecordRun opens a replica on a disk with no space to record the run, and again later. It must not be
// taken for a stale copy either time, although its peers have also restarted.
func TestNoSpaceToRecordRun(t *testing.T) {
	a, b, c := newMember(t, 1, 1, 2, 3), newMember(t, 2, 1, 2, 3), newMember(t, 3, 1, 2, 3)
	all := []*member{a, b, c}
	pass := func() {
		t.Helper()
		for range 100 {
			for _, m := range all {
				m.r.Tick()
			}
			settle(all...)
			if a.r.forgotten > 0 || a.r.stopped() {
				t.Fatalf("the directory was mistaken for a stale copy: %v", a.r.store.failed)
			}
		}
	}
	pass()
	a.crash()
	full := faultfs.New(a.fs)
	full.Fail(faultfs.Rule{Op: faultfs.Write, Path: runsFileName, Err: syscall.ENOSPC})
	a.disk.fs = full
	var err error
	if a.r, err = Open(config(a.disk, a.id), a); err != nil {
		t.Fatal(err)
	}
	full.Heal()
	pass()
	b.crash()
	pass()
	a.crash()
	pass()
}
