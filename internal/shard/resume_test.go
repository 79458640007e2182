package shard

import (
	"errors"
	"testing"

	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
	"github.com/gesta-db/gesta/internal/seglog"
)

// TestFetchAfterAFailedSync aborts a transfer and fails the sync of the partial file. The next transfer resumes there,
// and its result must survive a power failure.
func TestFetchAfterAFailedSync(t *testing.T) {
	g := newGroup(t, 3)
	slow := g.lag(3)
	src := &source{m: g.leader()}
	for broken := range 8 {
		disk := slow.disk.Clone()
		disk.Reseed(uint64(broken))
		faults := faultfs.New(disk)
		f := g.fetching(slow, src)
		f.FS = faults
		faults.Fail(faultfs.Rule{Op: faultfs.SyncData, Path: "*" + partExt})
		src.change = func(at int64, _ []byte) error {
			if at > seglog.HeaderBytes+1000 {
				return errors.New("the connection is lost")
			}
			return nil
		}
		if Fetch(t.Context(), f) == nil {
			t.Fatal("the transfer was not broken off")
		}
		faults.Heal()
		src.change = nil
		if err := Fetch(t.Context(), f); err != nil {
			t.Fatal(err)
		}
		o := seglog.Options{FS: disk.CrashKeepSynced(), Dir: "data/" + incomingDir, Shard: 1}
		for _, p := range f.Manifest.Segments {
			if _, err := seglog.VerifySealed(o, p.First, seglog.Name(p.First), nil); err != nil {
				t.Fatalf("seed %d: %v", broken, err)
			}
		}
	}
}
