package replica

import (
	"bytes"
	"encoding/binary"
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestStateSurvivesEveryCrash cuts the power at each operation of an update. The next open must find the old or the new
// state, and the new one if the update succeeded.
func TestStateSurvivesEveryCrash(t *testing.T) {
	for seed := range uint64(40) {
		for stop := 1; ; stop++ {
			disk := crashfs.New(seed)
			faults := faultfs.New(disk)
			if err := errors.Join(faults.MkdirAll("d"), faults.SyncDir(".")); err != nil {
				t.Fatal(err)
			}
			s, err := openState(faults, "d/hardstate", true, []uint64{1, 2, 3})
			if err != nil {
				t.Fatal(err)
			}
			before := HardState{Term: 4, Vote: 2, Conf: Conf{Voters: []uint64{1, 2, 3}}}
			if err := s.Update(func(h *HardState) { *h = before }); err != nil {
				t.Fatal(err)
			}
			after := HardState{Term: 5, Vote: 1, MaxLostIndex: 77, Conf: Conf{Voters: []uint64{1, 2}}}
			faults.FailNth(stop)
			saveErr := s.Update(func(h *HardState) { *h = after })
			got, err := openState(disk.Crash(), "d/hardstate", false, nil)
			if err != nil {
				t.Fatalf("seed %d, stop %d: %v", seed, stop, err)
			}
			now := got.Load()
			if saveErr == nil && !cmp.Equal(now, after) {
				t.Fatalf("seed %d, stop %d: saved %+v, found %+v", seed, stop, after, now)
			}
			if !cmp.Equal(now, after) && !cmp.Equal(now, before) {
				t.Fatalf("seed %d, stop %d: found %+v, which was never saved", seed, stop, now)
			}
			if saveErr == nil {
				break
			}
		}
	}
}

// TestOpenedStateIsDurable fails one operation of an update, reopens the state, and cuts the power during or after
// that. The state that the open returned must survive, and an earlier saved state must never be lost.
func TestOpenedStateIsDurable(t *testing.T) {
	testkit.Slow(t, "injects a fault at every step")
	for seed := range uint64(200) {
		for fails := range 4 {
			for stop := 1; stop < 6; stop++ {
				saveAndFail(t, seed, fails, stop)
			}
		}
	}
}

func saveAndFail(t *testing.T, seed uint64, fails, stop int) {
	before, after := HardState{Term: 5, Vote: 1}, HardState{Term: 6, Vote: 2}
	for i := range uint64(200) { // more than a sector, so that a copy can be torn
		before.Conf.Voters, after.Conf.Voters = append(before.Conf.Voters, i), append(after.Conf.Voters, 2*i)
	}
	same := func(a, b HardState) bool { return bytes.Equal(encodeState(a), encodeState(b)) }
	save := func(s *StateFile, h HardState) error { return s.Update(func(now *HardState) { *now = h }) }
	disk := crashfs.New(seed)
	faults := faultfs.New(disk)
	s, err := openState(faults, "hardstate", true, []uint64{1, 2})
	if err != nil || save(s, before) != nil {
		t.Fatal(err)
	}
	faults.Fail(faultfs.Rule{After: fails, Times: 1, Short: int(seed%2) * 700})
	if err := save(s, after); err != nil && save(s, before) == nil {
		t.Fatal("Update succeeded after a failure")
	}
	disk = disk.CrashKeepAll()
	if seed%3 > 0 {
		disk.EvictCleanPages()
	}
	faults = faultfs.New(disk)
	faults.FailNth(stop)
	shown, err := openState(faults, "hardstate", false, nil)
	found, lost := openState(disk.Crash(), "hardstate", false, nil)
	if lost != nil {
		t.Fatalf("seed %d, operation %d, then %d: %v", seed, fails, stop, lost)
	}
	now := found.Load()
	if err == nil && !same(now, shown.Load()) || !same(now, before) && !same(now, after) {
		t.Fatalf("seed %d, operation %d, then %d: found term %d, which open did not return or was never saved", seed, fails, stop, now.Term)
	}
}

// TestStateToleratesOneCorruptCopy flips every byte of one copy, then of both.
func TestStateToleratesOneCorruptCopy(t *testing.T) {
	want := HardState{Term: 9, Vote: 3, Conf: Conf{Voters: []uint64{3}}}
	for offset := range int64(100) {
		disk := crashfs.New(1)
		s, err := openState(disk, "hardstate", true, nil)
		if err != nil {
			t.Fatal(err)
		}
		if err := s.Update(func(h *HardState) { *h = want }); err != nil {
			t.Fatal(err)
		}
		if err := disk.Flip("hardstate", offset); err != nil {
			t.Fatal(err)
		}
		got, err := openState(disk, "hardstate", false, nil)
		if err != nil || !cmp.Equal(got.Load(), want) {
			t.Fatalf("offset %d: %+v, %v", offset, got, err)
		}
	}
	disk := crashfs.New(1)
	s, _ := openState(disk, "hardstate", true, nil)
	if err := s.Update(func(h *HardState) { *h = want }); err != nil {
		t.Fatal(err)
	}
	for _, offset := range []int64{30, slotBytes + 30} {
		if err := disk.Flip("hardstate", offset); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := openState(disk, "hardstate", false, nil); errs.CodeOf(err) != errs.Corrupt {
		t.Fatalf("two corrupt copies: %v, want corrupt", err)
	}
}

// TestStateMissingWithLog checks that a replica never restarts without its vote.
func TestStateMissingWithLog(t *testing.T) {
	if _, err := openState(crashfs.New(1), "hardstate", false, []uint64{1}); errs.CodeOf(err) != errs.Corrupt {
		t.Fatalf("%v, want corrupt", err)
	}
}

func TestStateRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		ids := rapid.SliceOfN(rapid.Uint64(), 0, 9)
		h := HardState{
			Term: rapid.Uint64().Draw(t, "term"), Vote: rapid.Uint64().Draw(t, "vote"), MaxLostIndex: rapid.Uint64().Draw(t, "lostUpTo"), ConfIndex: rapid.Uint64().Draw(t, "conf"),
			Conf: Conf{Voters: ids.Draw(t, "voters"), Learners: ids.Draw(t, "learners"), AutoLeave: rapid.Bool().Draw(t, "auto")},
		}
		seq := rapid.Uint64().Draw(t, "seq")
		gotSeq, got, err := decodeSlot(encodeSlot(seq, h))
		if err != nil || gotSeq != seq || got.Term != h.Term || got.MaxLostIndex != h.MaxLostIndex || len(got.Conf.Voters) != len(h.Conf.Voters) || len(got.Conf.Learners) != len(h.Conf.Learners) {
			t.Fatalf("%+v became %+v (%v)", h, got, err)
		}
	})
}

func FuzzDecodeSlot(f *testing.F) {
	f.Add(encodeSlot(3, HardState{Term: 1, Conf: Conf{Voters: []uint64{1, 2}}}))
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, b []byte) {
		seq, h, err := decodeSlot(b)
		if err != nil {
			return
		}
		if s, again, err := decodeSlot(encodeSlot(seq, h)); err != nil || s != seq || !cmp.Equal(again, h) {
			t.Fatalf("%+v does not survive being written again: %+v, %v", h, again, err)
		}
	})
}

// TestStateOfFormat1 opens a hard state in the format of the first release.
func TestStateOfFormat1(t *testing.T) {
	want := HardState{Term: 3, Vote: 2, ConfIndex: 4, Conf: Conf{Voters: []uint64{1, 2}}}
	b := encodeSlot(9, want)
	n := len(encodeState(want)) - 4 // format 1 has no past configurations
	binary.LittleEndian.PutUint32(b[4:], 1)
	binary.LittleEndian.PutUint32(b[16:], uint32(n))
	binary.LittleEndian.PutUint32(b[20:], slotSum(b, n))
	if seq, h, err := decodeSlot(b); err != nil || seq != 9 || !cmp.Equal(h, want) {
		t.Fatalf("%+v, %v", h, err)
	}
}

// TestPastConfigurations checks which past configurations are retained, and that they always fit in a slot.
func TestPastConfigurations(t *testing.T) {
	h := HardState{Conf: Conf{Voters: []uint64{1}}}
	for i := uint64(1); i <= 5; i++ {
		h.setConf(Conf{Voters: []uint64{1, i + 1}}, 10*i, 25)
	}
	for at, want := range map[uint64]uint64{20: 20, 29: 20, 30: 30, 49: 40, 50: 50, 99: 50} {
		if _, got, ok := h.ConfAt(at); !ok || got != want {
			t.Fatalf("at %d: %d, %v, want %d", at, got, ok, want)
		}
	}
	if _, _, ok := h.ConfAt(19); ok {
		t.Fatal("want no configuration from before the newest sealed segment")
	}
	for i := range uint64(100) {
		h.setConf(Conf{Voters: make([]uint64, 60)}, 100+i, 0)
	}
	if _, got, err := decodeSlot(encodeSlot(1, h)); err != nil || !cmp.Equal(got, h) || len(h.PastConfs) == 0 {
		t.Fatalf("%d past configurations, %v", len(h.PastConfs), err)
	}
}

// TestManyChangesInOneSegment checks that the configuration of the newest sealed segment is retained, however many
// changes follow it.
func TestManyChangesInOneSegment(t *testing.T) {
	h := HardState{Conf: Conf{Voters: []uint64{1}}}
	voters := func(i uint64) Conf { return Conf{Voters: []uint64{1, i}} }
	const sealed = 12
	for i := uint64(10); i < 100; i++ {
		h.setConf(voters(i), i, sealed)
		for at := uint64(sealed); at <= i; at++ {
			if c, index, ok := h.ConfAt(at); ok && (index != at || !cmp.Equal(c, voters(at))) {
				t.Fatalf("after the change at %d, the configuration at %d is reported as %v from %d", i, at, c, index)
			}
		}
		if _, _, ok := h.ConfAt(sealed); i > sealed && !ok || len(h.PastConfs) > maxPastConfs {
			t.Fatalf("after the change at %d, the configuration at %d is known: %v; %d are kept", i, sealed, ok, len(h.PastConfs))
		}
	}
	if _, _, ok := h.ConfAt(96); !ok {
		t.Fatal("the newest are not known")
	}
}

// An outgoing voter is still a member. Closing it could leave the group without a majority.
func TestConfIsMember(t *testing.T) {
	c := Conf{Voters: []uint64{2}, Learners: []uint64{3}, VotersOutgoing: []uint64{1, 2}, LearnersNext: []uint64{4}}
	for id := range uint64(6) {
		if got, want := c.IsMember(id), id >= 1 && id <= 4; got != want {
			t.Errorf("%d: %v, want %v", id, got, want)
		}
	}
}
