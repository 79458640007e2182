package seglog

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
	"github.com/gesta-db/gesta/test/testkit"
)

// step is one call on the log and its effect on the expected entries.
type step struct {
	name string
	call func(l *Log) error
	// add lists the appended entries. from, if not 0, is the truncation index. trim is the index passed to Trim.
	add        []Entry
	from, trim uint64
}

// script returns a workload that covers every write path of the log.
func script() []step {
	var steps []step
	var have []Entry
	commit := uint64(0)
	do := func(name string, call func(l *Log) error) { steps = append(steps, step{name: name, call: call}) }
	add := func(n int, term uint64) {
		more := entriesFor(uint64(len(have)), n, term)
		have = append(have, more...)
		at := commit
		steps = append(steps, step{name: "append", add: more, call: func(l *Log) error { return l.Append(more, at) }})
	}
	mark := func() {
		at := commit
		do("mark", func(l *Log) error { return l.Mark(at) })
	}
	truncate := func(from uint64) {
		have = have[:from-1]
		steps = append(steps, step{name: "truncate", from: from, call: func(l *Log) error { return l.Truncate(from) }})
	}
	seal := func() {
		at := commit
		do("seal", func(l *Log) error {
			for _, s := range l.Segments() {
				if s.Full && !s.Sealed && s.Last <= at && s.Last < l.Last() {
					return l.Seal(s.First)
				}
			}
			return nil
		})
	}
	add(3, 1)
	mark()
	add(20, 1)
	do("prepare", (*Log).Preallocate)
	add(40, 2) // rolls onto the prepared file
	add(60, 2) // rolls without one
	truncate(uint64(len(have)) - 70)
	add(5, 3)
	mark()
	truncate(uint64(len(have)) - 2)
	do("prepare", (*Log).Preallocate)
	add(30, 4)
	truncate(uint64(len(have)) - 3) // rewrites onto the prepared file
	commit = uint64(len(have))
	mark()
	add(70, 5)
	seal()
	seal()
	truncate(commit + 1)
	add(60, 6)
	commit = uint64(len(have))
	seal()
	low := uint64(90)
	steps = append(steps, step{name: "trim", trim: low, call: func(l *Log) error { return l.Trim(low) }})
	add(10, 7)
	do("close", (*Log).Close)
	return steps
}

// expectation describes the valid contents of the log: a prefix of have with at least min entries.
type expectation struct {
	have []Entry
	min  int    // minimum number of entries
	trim uint64 // the highest valid first index
}

func (x *expectation) begin(s step) {
	if s.from > 0 {
		x.min = int(s.from - 1)
	}
	x.have = append(slices.Clone(x.have), s.add...)
	x.trim = max(x.trim, s.trim)
}

func (x *expectation) done(s step) {
	if s.from > 0 {
		x.have = slices.Clone(x.have[:s.from-1])
	}
	x.min = len(x.have)
}

// check compares a log that was opened after a crash with the expectation.
func (x *expectation) check(l *Log) error {
	n := int(l.Last())
	if n < x.min || n > len(x.have) {
		return fmt.Errorf("the log ends with %d, want %d to %d", n, x.min, len(x.have))
	}
	if l.First() > max(x.trim, 1) {
		return fmt.Errorf("the log starts at %d, but was trimmed only below %d", l.First(), x.trim)
	}
	return compareEntries(l, x.have[min(int(l.First()-1), n):n])
}

// runSteps runs the script until a call fails and returns the valid contents of the log at that point.
func runSteps(l *Log, steps []step) (x expectation, at step, err error) {
	for _, s := range steps {
		x.begin(s)
		if err := s.call(l); err != nil {
			return x, s, err
		}
		x.done(s)
	}
	return x, step{}, nil
}

// checkRecovery opens the log after a crash, checks it, appends to it and reopens it.
func checkRecovery(t *testing.T, disk *crashfs.FS, x *expectation) {
	t.Helper()
	o := testOptions(disk)
	l, rec, err := Open(o)
	if err != nil {
		t.Fatalf("open after a crash: %v", err)
	}
	if err := x.check(l); err != nil {
		t.Fatalf("%v (%v)", err, rec.Truncation)
	}
	if rec.Commit > l.Last() || rec.Truncation != nil && (rec.Truncation.HighestIndex < l.Last() || rec.MaxLostIndex < rec.Truncation.HighestIndex && rec.MaxLostIndex != 0) {
		t.Fatalf("recovery %v, %v", rec, rec.Truncation)
	}
	n := int(l.Last())
	if n > x.min && rec.Truncation != nil && rec.Truncation.HighestIndex < uint64(x.min) {
		t.Fatalf("a cut of at most %d lost acknowledged entries", rec.Truncation.HighestIndex)
	}
	more := entriesFor(uint64(n), 40, 50)
	if err := l.Append(more, uint64(n)); err != nil {
		t.Fatal(err)
	}
	want := append(slices.Clone(x.have[l.First()-1:n]), more...)
	sealFull(t, l)
	checkEntries(t, l, want)
	again := disk.CrashKeepSynced()
	o.FS = again
	mustVerify(t, o, l.Last())
	l, rec = mustOpen(t, o)
	if rec.Truncation != nil {
		t.Fatalf("acknowledged entries were truncated: %v", rec.Truncation)
	}
	checkEntries(t, l, want)
}

func sealFull(t *testing.T, l *Log) {
	t.Helper()
	for _, s := range l.Segments() {
		if s.Full && s.Last < l.Last() {
			if err := l.Seal(s.First); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// The power is cut at every write, sync and directory change of the script, with several outcomes each. That covers
// every boundary between two operations.
func TestPowerFailureAtEveryStep(t *testing.T) {
	testkit.Slow(t, "cuts the power at every disk operation")
	t.Parallel()
	steps := script()
	for n := 1; ; n++ {
		disk := crashfs.New(uint64(n))
		faulty := faultfs.New(disk)
		faulty.FailNth(n)
		o := testOptions(faulty)
		var x expectation
		var at step
		l, _, err := Open(o)
		if err == nil {
			x, at, err = runSteps(l, steps)
		}
		if err == nil {
			if n < 150 {
				t.Fatalf("the script has only %d operations", n)
			}
			return
		}
		for i := range 5 {
			if (n+i)%sample != 0 {
				continue
			}
			was := disk.Clone()
			was.Reseed(uint64(1000*n + i))
			after := was.Crash()
			switch i {
			case 0:
				after = disk.Clone().CrashKeepSynced()
			case 1:
				after = disk.Clone().CrashKeepAll()
			}
			t.Run(fmt.Sprintf("%s/%d/%d", at.name, n, i), func(t *testing.T) { checkRecovery(t, after, &x) })
		}
		if t.Failed() {
			return
		}
	}
}

// One operation fails and the process keeps running. Everything that the log then reports must be true.
func TestFaultAtEveryStep(t *testing.T) {
	testkit.Slow(t, "injects a fault at every step")
	steps := script()
	for n := 1; ; n += sample {
		disk := crashfs.New(uint64(n))
		faulty := faultfs.New(disk)
		o := testOptions(faulty)
		l, _ := mustOpen(t, o)
		faulty.FailNth(n)
		x, at, err := runSteps(l, steps)
		if err == nil {
			return
		}
		faulty.Heal()
		t.Run(fmt.Sprintf("%s/%d", at.name, n), func(t *testing.T) { checkFailure(t, l, o, &x, at, err) })
		if t.Failed() {
			return
		}
	}
}

func checkFailure(t *testing.T, l *Log, o Options, x *expectation, at step, failed error) {
	if code := errs.CodeOf(failed); code != errs.Unavailable {
		t.Fatalf("%s fails with %s: %v", at.name, code, failed)
	}
	if poison := l.usable(); poison != nil && at.name != "close" {
		for _, call := range []func() error{
			func() error { return l.Append(entriesFor(l.Last(), 1, 60), 0) }, func() error { return l.Mark(0) },
			func() error { return l.Truncate(1) }, func() error { return l.Trim(60) }, l.Preallocate,
			func() error { return l.Seal(1) },
		} {
			if err := call(); !errors.Is(err, poison) {
				t.Fatalf("a poisoned log returned %v, want %v", err, poison)
			}
		}
	}
	if at.name != "close" {
		shown := *x
		shown.min = min(shown.min, int(l.Last()))
		if err := shown.check(l); err != nil {
			t.Fatalf("reads after a failure: %v", err)
		}
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
	}
	l, rec := mustOpen(t, o)
	if rec.Truncation != nil && rec.Truncation.HighestIndex <= uint64(x.min) && len(x.have) > x.min {
		t.Fatalf("cut %v though %d were acknowledged", rec.Truncation, x.min)
	}
	if err := x.check(l); err != nil {
		t.Fatal(err)
	}
}

// The power is cut, or the disk fails briefly, while Open truncates a torn batch. The lost index must survive, nothing else
// may be lost, and the remains of the batch must never reappear.
func TestFaultsDuringRecovery(t *testing.T) {
	wide := func(disk vfs.FS) Options {
		o := testOptions(disk)
		o.SegmentBytes = 64 << 10
		return o
	}
	torn := crashfs.New(1)
	l, _ := mustOpen(t, wide(torn))
	have := entriesFor(0, 6, 1)
	if err := l.Append(have, 0); err != nil {
		t.Fatal(err)
	}
	path, end := l.tail.file.path, l.tail.end
	if err := l.Append(largeEntries(7, 7, 1), 0); err != nil { // several pages
		t.Fatal(err)
	}
	if err := torn.Flip(path, l.tail.end-9); err != nil {
		t.Fatal(err)
	}
	cuts := 0
	for n := 1; ; n++ {
		for seed := range uint64(40) {
			disk := torn.Clone()
			disk.Reseed(seed)
			faulty := faultfs.New(disk)
			faulty.Fail(faultfs.Rule{After: n - 1, Times: int(seed % 2)})
			if _, _, err := Open(wide(faulty)); err == nil {
				if n < 8 {
					t.Fatalf("recovery took %d operations", n)
				}
				if cuts == 0 {
					t.Fatal("no second recovery needed a cut")
				}
				return
			}
			after := disk.Clone().Crash()
			if seed%4 > 1 {
				after = afterProcessCrash(disk)
			}
			l, rec := mustOpen(t, wide(after))
			checkEntries(t, l, have)
			if rec.MaxLostIndex < 13 || rec.MaxLostIndex > 6+8+1 || rec.Truncation != nil && rec.Truncation.Offset != end && rec.Truncation.Offset != end+batchHeader {
				t.Fatalf("after a crash at operation %d: %+v %+v", n, rec, rec.Truncation)
			}
			if rec.Truncation != nil {
				cuts++
			}
			mustAppend(t, l, 1, 2)
			if _, rec = mustOpen(t, wide(after.CrashKeepSynced())); rec.Truncation != nil || rec.MaxLostIndex < 13 {
				t.Fatalf("after a crash at operation %d, opened again: %+v %+v", n, rec, rec.Truncation)
			}
		}
	}
}

// largeEntries returns n entries that are each larger than a sector.
func largeEntries(first uint64, n int, term uint64) (all []Entry) {
	for i := first; i < first+uint64(n); i++ {
		all = append(all, Entry{Index: i, Term: term, Data: AppendRecord(nil, testShard, i, 1, bytes.Repeat([]byte{byte(i)}, 2000))})
	}
	return all
}
