package seglog

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/test/testkit"
)

// mixedLog creates a small log with a sealed segment, a full one, and an active one that ends without a mark.
func mixedLog(t *testing.T) (disk *crashfs.FS, list []Segment, want []Entry, lastBatch int64) {
	t.Helper()
	disk = crashfs.New(1)
	l, _ := mustOpen(t, testOptions(disk))
	for len(l.Segments()) < 3 || l.tail.used < 400 {
		mustAppend(t, l, 5, 1+l.Last()/20)
	}
	lastBatch = l.tail.end
	mustAppend(t, l, 5, 9)
	list = l.Segments()
	if err := l.Seal(list[0].First); err != nil {
		t.Fatal(err)
	}
	want, err := l.Entries(1, l.Last()+1, 1<<40)
	if err != nil {
		t.Fatal(err)
	}
	return disk, list, want, lastBatch
}

// outcome is the result of opening a corrupt log: an error, a truncated last batch, or neither.
type outcome struct {
	corrupt   *errs.Error
	truncated *Truncation
}

// openCorrupt opens a corrupt log and checks that it never returns wrong data.
func openCorrupt(t *testing.T, disk *crashfs.FS, want []Entry) outcome {
	t.Helper()
	l, rec, err := Open(testOptions(disk))
	if err != nil {
		wantCode(t, err, errs.Corrupt)
		return outcome{corrupt: errs.As(err)}
	}
	defer l.Close()
	out := outcome{truncated: rec.Truncation}
	r := l.NewReader(1 << 12)
	for i := range min(uint64(len(want)), l.Last()) {
		for _, read := range []func(uint64) (Entry, error){r.Entry, one(l)} {
			e, err := read(i + 1)
			if err != nil {
				wantCode(t, err, errs.Corrupt)
				out.corrupt = errs.As(err)
			} else if !sameEntry(e, want[i]) {
				t.Fatalf("a corrupt log returned entry %v as %v", want[i], e)
			}
		}
	}
	if rec.Truncation != nil && rec.Truncation.HighestIndex < uint64(len(want)) {
		t.Fatalf("the cut %+v may have lost up to %d", rec.Truncation, len(want))
	}
	if rec.Truncation == nil && l.Last() != uint64(len(want)) {
		t.Fatalf("entries %d to %d were lost silently", l.Last()+1, len(want))
	}
	return out
}

func one(l *Log) func(uint64) (Entry, error) {
	return func(i uint64) (Entry, error) {
		es, err := l.Entries(i, i+1, 0)
		if err != nil {
			return Entry{}, err
		}
		return es[0], nil
	}
}

// reported checks that Verify finds the corruption in the file, and that any error from Open names the file.
func reported(t *testing.T, disk *crashfs.FS, path string, out outcome) {
	t.Helper()
	r, err := Verify(testOptions(disk), nil)
	if err != nil {
		t.Fatal(err)
	}
	found := false
	for _, d := range r.Corruptions {
		found = found || d.File == path
	}
	if !found {
		t.Fatalf("verify does not name %s: %v", path, r.Corruptions)
	}
	if out.corrupt != nil && out.corrupt.Details["file"] != path {
		t.Fatalf("the error names %s, not %s: %v", out.corrupt.Details["file"], path, out.corrupt)
	}
}

func TestFlipOfEveryByte(t *testing.T) {
	testkit.Slow(t, "corrupts every byte of a log")
	t.Parallel()
	good, list, want, lastBatch := mixedLog(t)
	for i, s := range list {
		path := filepath.Join("data/0001", s.Name)
		b, err := good.Bytes(path)
		if err != nil {
			t.Fatal(err)
		}
		cuts := 0
		for at := range int64(len(b)) {
			// Preallocated zeros are all alike, so test only the first of each run and a sample of the rest.
			if b[at] == 0 && at%61 != 0 && (at < 2 || b[at-1] == 0) || at%int64(sample) != 0 {
				continue
			}
			disk := good.Clone()
			if err := disk.Flip(path, at); err != nil {
				t.Fatal(err)
			}
			before := disk.Clone()
			out := openCorrupt(t, disk, want)
			reported(t, before, path, out)
			if out.truncated != nil {
				cuts++
				if i < 2 || at < lastBatch {
					t.Fatalf("a flip at %d of %s caused a truncation: %+v", at, s.Name, out.truncated)
				}
			}
			if out.truncated == nil && out.corrupt == nil && i > 0 {
				t.Fatalf("a flip at %d of %s is not noticed", at, s.Name)
			}
			if t.Failed() {
				t.Fatalf("flip at %d of %s", at, s.Name)
			}
		}
		if (cuts > 0) != (i == 2) {
			t.Fatalf("%d flips of %s were cut", cuts, s.Name)
		}
	}
}

func TestFileTruncatedAtEveryLength(t *testing.T) {
	testkit.Slow(t, "truncates a log at every length")
	t.Parallel()
	good, list, want, _ := mixedLog(t)
	for _, s := range list {
		path := filepath.Join("data/0001", s.Name)
		b, err := good.Bytes(path)
		if err != nil {
			t.Fatal(err)
		}
		for size := 0; size < len(b); size += sample * (1 + size%17) {
			disk := good.Clone()
			f, err := disk.Open(path)
			if err != nil {
				t.Fatal(err)
			}
			if err := f.Truncate(int64(size)); err != nil {
				t.Fatal(err)
			}
			before := disk.Clone()
			out := openCorrupt(t, disk, want)
			if size >= int(s.Bytes) && s.Full && !s.Sealed && out.corrupt == nil {
				continue // an interrupted seal can cause this, and no data is missing
			}
			if out.corrupt == nil {
				t.Fatalf("%s cut to %d bytes of %d is not noticed: %+v", s.Name, size, len(b), out.truncated)
			}
			reported(t, before, path, out)
		}
	}
}

// A file that grew batch by batch is also protected: wherever it is truncated, a remaining header records a larger
// size.
func TestGrownFileTruncatedAtEveryLength(t *testing.T) {
	disk := crashfs.New(1)
	o := testOptions(disk)
	l, _ := mustOpen(t, o)
	for len(l.Segments()) < 2 || l.tail.used < 3*minSegmentBytes/4 {
		mustAppend(t, l, 1, 1)
		for range 8 { // marks grow the file beyond its preallocated size
			if err := l.Mark(l.tail.commit + 1); err != nil {
				t.Fatal(err)
			}
		}
	}
	want, err := l.Entries(1, l.Last()+1, 1<<40)
	if err != nil {
		t.Fatal(err)
	}
	path := l.tail.file.path
	b, err := disk.Bytes(path)
	if err != nil || int64(len(b)) <= fullBytes(minSegmentBytes) {
		t.Fatalf("the file did not grow: %d bytes, %v", len(b), err)
	}
	for size := pageBytes; size < len(b); size += 8 * (1 + size%5) {
		cut := disk.Clone()
		f, err := cut.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		if err := f.Truncate(int64(size)); err != nil {
			t.Fatal(err)
		}
		if out := openCorrupt(t, cut, want); out.corrupt == nil {
			t.Fatalf("cut to %d bytes of %d is not noticed: %+v", size, len(b), out.truncated)
		}
	}
}

// Verify reports every corrupt location and still visits the intact entries between them.
func TestVerifyReportsAllCorruption(t *testing.T) {
	disk, list, want, _ := mixedLog(t)
	for _, s := range list {
		path := filepath.Join("data/0001", s.Name)
		for _, at := range []int64{pageBytes + 20, s.Bytes - 100} {
			if err := disk.Flip(path, at); err != nil {
				t.Fatal(err)
			}
		}
	}
	visited := uint64(0)
	r, err := Verify(testOptions(disk), func(e Entry, segment string, pos int64) error {
		if !sameEntry(e, want[e.Index-1]) {
			t.Errorf("visited %v for %v", e, want[e.Index-1])
		}
		visited++
		return nil
	})
	if err != nil || len(r.Corruptions) != 6 || visited != r.Entries || visited < uint64(len(want))/2 {
		t.Fatalf("%d of %d visited, %+v, %v", visited, len(want), r, err)
	}
	for _, d := range r.Corruptions {
		if d.Offset < pageBytes || d.MaybeTorn || d.Reason == "" {
			t.Errorf("%+v", d)
		}
	}
}

// The lost index survives crashes, reopening, a roll and a truncation until the log has grown past it.
func TestMaxLostIndexIsDurable(t *testing.T) {
	disk := crashfs.New(1)
	o := testOptions(disk)
	l, _ := mustOpen(t, o)
	mustAppend(t, l, 10, 1)
	path, end := l.tail.file.path, l.tail.end
	mustAppend(t, l, 4, 1)
	if err := disk.Flip(path, end+batchHeader+3); err != nil {
		t.Fatal(err)
	}
	l, rec := mustOpen(t, o)
	if rec.Truncation == nil || rec.Truncation.HighestIndex != 14 || rec.Truncation.File != path || rec.Truncation.Offset != end || rec.MaxLostIndex != 14 || l.Last() != 10 {
		t.Fatalf("%+v %+v", rec, rec.Truncation)
	}
	o.FS = disk.CrashKeepSynced()
	for _, do := range []func(){
		func() {}, func() { mustAppend(t, l, 1, 2) }, func() {
			if err := l.Truncate(9); err != nil {
				t.Fatal(err)
			}
		},
	} {
		do()
		l, rec = mustOpen(t, o)
		if rec.Truncation != nil || rec.MaxLostIndex != 14 {
			t.Fatalf("after the cut: %+v %+v", rec, rec.Truncation)
		}
	}
	mustAppend(t, l, 6, 3)
	if _, rec = mustOpen(t, o); rec.MaxLostIndex != 0 {
		t.Fatalf("the log has %d entries, and is in doubt up to %d", l.Last(), rec.MaxLostIndex)
	}
	if err := l.Truncate(12); err != nil {
		t.Fatal(err)
	}
	if _, rec = mustOpen(t, o); rec.MaxLostIndex != 0 {
		t.Fatalf("doubt %d has reappeared", rec.MaxLostIndex)
	}
}

// Every truncation raises the lost index, even a smaller one, so that a caller that crashed before acting on it can detect
// it.
func TestEveryTruncationRaisesMaxLostIndex(t *testing.T) {
	disk := crashfs.New(1)
	o := testOptions(disk)
	l, _ := mustOpen(t, o)
	mustAppend(t, l, 3, 1)
	doubt := uint64(0)
	// the first corrupts the header, which hides the entry count
	for _, at := range []int64{10, batchHeader + 3, batchHeader + 3} {
		path, end := l.tail.file.path, l.tail.end
		mustAppend(t, l, 1, 1)
		if err := disk.Flip(path, end+at); err != nil {
			t.Fatal(err)
		}
		var rec Recovery
		if l, rec = mustOpen(t, o); rec.Truncation == nil || rec.MaxLostIndex <= doubt {
			t.Fatalf("a cut up to %+v leaves the doubt at %d, which was %d before", rec.Truncation, rec.MaxLostIndex, doubt)
		}
		doubt = rec.MaxLostIndex
	}
}

// If the batch header is unreadable, the bound is the maximum batch size.
func TestTruncationAtUnreadableHeader(t *testing.T) {
	disk := crashfs.New(1)
	o := testOptions(disk)
	l, _ := mustOpen(t, o)
	mustAppend(t, l, 3, 1)
	path, end := l.tail.file.path, l.tail.end
	mustAppend(t, l, 2, 1)
	if err := disk.Flip(path, end+10); err != nil {
		t.Fatal(err)
	}
	o.MaxBatchEntries = 1 // the value recorded in the file applies
	_, rec := mustOpen(t, o)
	if rec.Truncation == nil || rec.Truncation.HighestIndex != 3+8 {
		t.Fatalf("%+v", rec.Truncation)
	}
}

func TestCorruptionBeforeAMarkIsAnError(t *testing.T) {
	disk := crashfs.New(1)
	o := testOptions(disk)
	l, _ := mustOpen(t, o)
	mustAppend(t, l, 3, 1)
	path, end := l.tail.file.path, l.tail.end
	mustAppend(t, l, 2, 1)
	if err := l.Mark(0); err != nil {
		t.Fatal(err)
	}
	for _, at := range []int64{end + 5, end + batchHeader + 5} {
		bad := disk.Clone()
		if err := bad.Flip(path, at); err != nil {
			t.Fatal(err)
		}
		o.FS = bad
		_, _, err := Open(o)
		wantCode(t, err, errs.Corrupt)
		if got := errs.As(err).Details["offset"]; got != fmt.Sprint(at&^63) && got != fmt.Sprint(end) && got != fmt.Sprint(end+batchHeader) {
			t.Fatalf("offset %s for %d: %v", got, at, err)
		}
	}
}

// Data that was durable before the file was renamed cannot be a torn write, so its corruption is an error even if
// nothing follows.
func TestCorruptionInANewSegmentIsAnError(t *testing.T) {
	for name, make := range map[string]func(l *Log){
		"rolled": func(l *Log) {
			for len(l.Segments()) == 1 {
				mustAppend(t, l, 1, 1)
			}
		},
		"truncated": func(l *Log) {
			mustAppend(t, l, 10, 1)
			if err := l.Truncate(8); err != nil {
				t.Fatal(err)
			}
		},
	} {
		disk := crashfs.New(1)
		o := testOptions(disk)
		l, _ := mustOpen(t, o)
		make(l)
		if err := disk.Flip(l.tail.file.path, l.tail.end-20); err != nil {
			t.Fatal(err)
		}
		_, rec, err := Open(o)
		if errs.CodeOf(err) != errs.Corrupt {
			t.Errorf("%s: %v, %v", name, rec, err)
		}
	}
}

// Even a missing mark is detected in a segment that has a successor.
func TestMissingMarkIsCorrupt(t *testing.T) {
	disk := crashfs.New(1)
	o := testOptions(disk)
	l, _ := mustOpen(t, o)
	for !l.tail.full() {
		mustAppend(t, l, 1, 1)
	}
	f, end := l.tail.file.f, l.tail.end
	if err := l.Mark(0); err != nil {
		t.Fatal(err)
	}
	mustAppend(t, l, 1, 1)
	if _, err := f.WriteAt(zeros[:batchHeader], end); err != nil {
		t.Fatal(err)
	}
	_, _, err := Open(o)
	wantCode(t, err, errs.Corrupt)
}

// Bytes of a log that a client stores in that same log are never taken for a batch.
func TestPayloadIsNeverParsedAsBatch(t *testing.T) {
	disk := crashfs.New(1)
	o := testOptions(disk)
	o.SegmentBytes *= 4
	l, _ := mustOpen(t, o)
	mustAppend(t, l, 3, 1)
	path := l.tail.file.path
	b, err := disk.Bytes(path)
	if err != nil {
		t.Fatal(err)
	}
	stored := b[pageBytes:l.tail.end]
	for pad := range 8 { // try every alignment
		end := l.tail.end
		i := l.Last() + 1
		e := Entry{Index: i, Term: 1, Data: AppendRecord(nil, testShard, i, 1, append(make([]byte, pad), stored...))}
		if err := l.Append([]Entry{e}, 0); err != nil {
			t.Fatal(err)
		}
		bad := disk.Clone()
		if err := bad.Flip(path, end+8); err != nil {
			t.Fatal(err)
		}
		o.FS = bad
		if _, rec, err := Open(o); err != nil || rec.Truncation == nil {
			t.Fatalf("with padding %d: %v %v", pad, rec, err)
		}
	}
}
