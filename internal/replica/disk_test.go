package replica

import (
	"errors"
	"fmt"
	"path/filepath"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
	"go.uber.org/goleak"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
	"github.com/gesta-db/gesta/internal/seglog"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func openDisk(t *testing.T, fsys vfs.FS) *Disk {
	t.Helper()
	d, err := OpenDisk(seglog.Options{FS: fsys, Dir: "log", Shard: 1, SegmentBytes: 4 << 10}, []uint64{1})
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// write returns a Write with one entry.
func write(index, term uint64, size int) *Write {
	data := seglog.AppendRecord(nil, 1, index, 1, make([]byte, size))
	return &Write{entries: []*pb.Entry{toPB(seglog.Entry{Index: index, Term: term, Data: data})}, commit: index - 1}
}

// TestPumpWaitsForSpace checks that a pump on a full disk acknowledges nothing and notifies its owner, and that it
// stores everything once and in order when there is space again.
func TestPumpWaitsForSpace(t *testing.T) {
	disk := crashfs.New(1)
	d := openDisk(t, disk)
	stored, full := make(chan []*Write, 100), make(chan error, 100)
	p := NewPump(d, func(ws []*Write, err error) {
		if err != nil {
			t.Error(err)
		}
		stored <- ws
	})
	p.OnDiskFull = func(err error) { full <- err }
	free, err := disk.Free(".")
	if err != nil {
		t.Fatal(err)
	}
	disk.SetCapacity(crashfs.DefaultCapacity - free)
	done := make(chan struct{})
	go func() { defer close(done); p.Run() }()
	const writes = 20
	for i := range uint64(writes) {
		p.Add([]*Write{write(i+1, 1, 500)})
	}
	if err := <-full; errs.CodeOf(err) != errs.NoSpace {
		t.Fatal(err)
	}
	disk.SetCapacity(crashfs.DefaultCapacity)
	for n := 0; n < writes; {
		n += len(<-stored)
	}
	if err := <-full; err != nil {
		t.Fatalf("space is available again, but Full was called with %v", err)
	}
	p.Close()
	<-done
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	d = openDisk(t, disk.CrashKeepSynced())
	if last := d.Log.Last(); last != writes {
		t.Fatalf("%d entries, want %d", last, writes)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
}

// TestPumpStopsOnFailure checks that a failed sync is reported once and that nothing more is stored.
func TestPumpStopsOnFailure(t *testing.T) {
	faults := faultfs.New(crashfs.New(1))
	d := openDisk(t, faults)
	failed := make(chan error, 100)
	p := NewPump(d, func(_ []*Write, err error) { failed <- err })
	no := errors.New("injected disk error")
	faults.Fail(faultfs.Rule{Op: faultfs.SyncData, Err: no})
	p.Add([]*Write{write(1, 1, 10)})
	p.Run() // returns without Close
	if err := <-failed; !errors.Is(err, no) || len(failed) > 0 {
		t.Fatal(err)
	}
	_ = d.Close()
}

// TestStoreIsIdempotent stores the same writes twice, as after a full disk, and then replaces them with writes from
// another term.
func TestStoreIsIdempotent(t *testing.T) {
	d := openDisk(t, crashfs.New(1))
	open := func(index, term uint64) *Write {
		w := write(index, term, 10)
		w.commit = 0 // none of it is committed yet
		return w
	}
	first := []*Write{open(1, 1), open(2, 1), open(3, 1)}
	for range 2 {
		if err := d.Store(first); err != nil {
			t.Fatal(err)
		}
	}
	if err := d.Store([]*Write{open(3, 1), open(4, 1)}); err != nil {
		t.Fatal(err)
	}
	if err := d.Store([]*Write{open(2, 2)}); err != nil {
		t.Fatal(err)
	}
	term, err := d.Log.Term(2)
	if last := d.Log.Last(); err != nil || last != 2 || term != 2 {
		t.Fatalf("the log ends with %d, term %d, %v", last, term, err)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
}

// TestMissingLogIsDetected checks that a directory with a hard state but no segments is not treated as a new replica.
func TestMissingLogIsDetected(t *testing.T) {
	disk := crashfs.New(1)
	if err := openDisk(t, disk).Close(); err != nil {
		t.Fatal(err)
	}
	names, err := disk.List("log")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if filepath.Ext(name) == ".seg" {
			if err := disk.Remove(filepath.Join("log", name)); err != nil {
				t.Fatal(err)
			}
		}
	}
	_, err = OpenDisk(seglog.Options{FS: disk, Dir: "log", Shard: 1, SegmentBytes: 4 << 10}, []uint64{1})
	if errs.CodeOf(err) != errs.Corrupt {
		t.Fatal(err)
	}
}

// TestOpenCrashAtEveryStep cuts the power at every operation of the first open and checks that the next open
// succeeds.
func TestOpenCrashAtEveryStep(t *testing.T) {
	for n := 1; ; n++ {
		disk := crashfs.New(uint64(n))
		faults := faultfs.New(disk)
		faults.FailNth(n)
		d, err := OpenDisk(seglog.Options{FS: faults, Dir: "log", Shard: 1, SegmentBytes: 4 << 10}, []uint64{1})
		if err == nil {
			_ = d.Close()
		}
		for i, crashed := range []*crashfs.FS{disk.CrashKeepSynced(), disk.CrashKeepAll(), disk.Crash()} {
			d, err := OpenDisk(seglog.Options{FS: crashed, Dir: "log", Shard: 1, SegmentBytes: 4 << 10}, []uint64{1})
			if err != nil {
				t.Fatalf("operation %d, crash %d: %v", n, i, err)
			}
			if err := d.Close(); err != nil {
				t.Fatal(err)
			}
		}
		if err == nil {
			return
		}
	}
}

// TestVerifyStateNamesEachCopy flips every byte of both copies. VerifyState must name the corrupt copy, and opening
// must use the other and repair it.
func TestVerifyStateNamesEachCopy(t *testing.T) {
	disk := crashfs.New(1)
	s, err := openState(disk, stateName, true, []uint64{1})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Update(func(h *HardState) { *h = HardState{Term: 7, Vote: 1} }); err != nil {
		t.Fatal(err)
	}
	if err := VerifyState(disk, "."); err != nil {
		t.Fatal(err)
	}
	for at := int64(0); at < 2*slotBytes; at += 13 {
		one := disk.Clone()
		if err := one.Flip(stateName, at); err != nil {
			t.Fatal(err)
		}
		err := VerifyState(one, ".")
		if want := fmt.Sprint(at / slotBytes * slotBytes); errs.CodeOf(err) != errs.Corrupt || errs.As(err).Details["offset"] != want {
			t.Fatalf("byte %d: %v, want offset %s", at, err, want)
		}
		got, err := openState(one, stateName, false, nil)
		if err != nil || got.Load().Term != 7 {
			t.Fatalf("byte %d: %v", at, err)
		}
		if err := VerifyState(one, "."); err != nil {
			t.Fatalf("byte %d, opened: %v", at, err)
		}
	}
}

// TestNoSalvageAsSoleOutgoingVoter checks that a log is not salvaged while its replica is the sole voter of the old half of a
// joint configuration, because no other replica may have the lost entries.
func TestNoSalvageAsSoleOutgoingVoter(t *testing.T) {
	one, two, three := newMember(t, 1, 1), newMember(t, 2, 1), newMember(t, 3, 1)
	one.elect(one, two, three)
	one.change(ConfChange{AddLearner, 2}, ConfChange{AddLearner, 3})
	settle(one, two, three)
	one.change(ConfChange{AddVoter, 2}, ConfChange{AddVoter, 3})
	settle(one)
	if c := one.r.Conf(); len(c.Voters) != 3 || len(c.VotersOutgoing) != 1 {
		t.Fatalf("the group is %+v", c)
	}
	_ = one.disk.Close()
	if err := one.fs.Flip("log/00000000000000000001.seg", 4096+300); err != nil {
		t.Fatal(err)
	}
	_, err := OpenDisk(seglog.Options{FS: one.fs, Dir: "log", Shard: 1, SegmentBytes: 4 << 10, Salvage: true}, []uint64{1})
	if errs.CodeOf(err) != errs.Corrupt {
		t.Fatalf("open returned %v, want an error", err)
	}
}

// TestSalvageNeedsPeers corrupts the middle of a log. With several voters it is truncated and restricted; with one it
// does not open.
func TestSalvageNeedsPeers(t *testing.T) {
	for _, voters := range [][]uint64{{1}, {1, 2, 3}} {
		disk := crashfs.New(1)
		o := seglog.Options{FS: disk, Dir: "log", Shard: 1, SegmentBytes: 4 << 10, Salvage: true}
		d, err := OpenDisk(o, voters)
		if err != nil {
			t.Fatal(err)
		}
		for i := range uint64(5) {
			if err := d.Store([]*Write{write(i+1, 3, 100)}); err != nil {
				t.Fatal(err)
			}
		}
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
		if err := disk.Flip("log/00000000000000000001.seg", 4096+300); err != nil {
			t.Fatal(err)
		}
		d, err = OpenDisk(o, voters)
		if len(voters) == 1 {
			if errs.CodeOf(err) != errs.Corrupt {
				t.Fatalf("sole voter: %v", err)
			}
			continue
		}
		if err != nil || d.Log.Last() != 1 || d.Truncation == nil || d.RestrictionIndex() < 5 {
			t.Fatalf("%v, last %d, cut %+v, restriction %d", err, d.Log.Last(), d.Truncation, d.RestrictionIndex())
		}
		if err := d.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestRestrictionIsRecordedAtNextOpen stops a replica after it has truncated its last batch but before it has saved the
// restriction. The next open must save it, even if an earlier restriction has a higher index.
func TestRestrictionIsRecordedAtNextOpen(t *testing.T) {
	m := newMember(t, 1, 1, 2, 3)
	for term := uint64(1); term <= 3; term++ {
		if err := m.disk.Store([]*Write{{hard: true, term: term}, write(term, term, 100)}); err != nil {
			t.Fatal(err)
		}
	}
	if err := m.disk.State.Update(func(h *HardState) { h.MaxLostIndex, h.MaxLostTerm = 1000, 1 }); err != nil {
		t.Fatal(err)
	}
	segs := m.disk.Log.Segments()
	defer m.disk.Close()
	m.fs = m.fs.Crash() // a clean stop would mark the last batch as intact
	if err := m.fs.Flip("log/00000000000000000001.seg", segs[len(segs)-1].Bytes-1); err != nil {
		t.Fatal(err)
	}
	l, rec, err := seglog.Open(seglog.Options{FS: m.fs, Dir: "log", Shard: 1, SegmentBytes: 4 << 10})
	if err != nil || rec.Truncation == nil {
		t.Fatalf("nothing was truncated: %+v, %v", rec, err)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	m.open()
	if d := m.r.VotingRestriction(); m.disk.Log.Last() != 2 || d.UpTo != 1000 {
		t.Fatalf("log has entries up to %d of 3, with restriction %+v", m.disk.Log.Last(), d)
	}
}
