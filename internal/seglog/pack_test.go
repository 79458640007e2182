package seglog

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"syscall"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/base/vfs/faultfs"
	"github.com/gesta-db/gesta/test/testkit"
)

const (
	firstPath = "data/0001/00000000000000000001.seg"
	packDir   = "data/0001/compact"
)

func noError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// packableLog returns a log with sealed segments of several frames each.
func packableLog(t testing.TB, sealed int) (*crashfs.FS, *Log, []Entry) {
	disk := crashfs.New(1)
	o := testOptions(disk)
	o.SegmentBytes = 4 * frameBytes
	l, _ := mustOpen(t, o)
	for len(l.Segments()) <= sealed {
		mustAppend(t, l, 5, 1)
	}
	for _, s := range l.Segments()[:sealed] {
		noError(t, l.Seal(s.First))
	}
	return disk, l, entriesFor(0, int(l.Last()), 1)
}

func packSegment(l *Log, first uint64) error {
	if err := l.o.FS.MkdirAll(packDir); err != nil {
		return err
	}
	if err := Pack(l.o, first, Name(first), filepath.Join(packDir, Name(first)), nil); err != nil {
		return err
	}
	return l.Replace(first, packDir)
}

func storedBytes(t testing.TB, disk *crashfs.FS) []byte {
	t.Helper()
	b, err := disk.Bytes(firstPath)
	noError(t, err)
	return b
}

func TestPackedFileReadsAsTheOriginal(t *testing.T) {
	disk, l, _ := packableLog(t, 1)
	original := bytes.NewReader(storedBytes(t, disk))
	noError(t, packSegment(l, 1))
	f, err := openUnpacked(disk, firstPath, new(frameCache))
	noError(t, err)
	defer f.Close()
	rng := rand.New(rand.NewPCG(1, 2))
	nearBoundary := func() int { return max(rng.IntN(12)*frameBytes/2+rng.IntN(3)-1, 0) }
	for range 500 {
		at, length := int64(nearBoundary()), max(nearBoundary(), 1)
		got, want := make([]byte, length), make([]byte, length)
		n, err := f.ReadAt(got, at)
		wantN, wantErr := original.ReadAt(want, at)
		if n != wantN || !errors.Is(err, wantErr) || !bytes.Equal(got, want) {
			t.Fatalf("%d bytes at %d: got %d, %v, want %d, %v", length, at, n, err, wantN, wantErr)
		}
	}
}

// The log keeps only one file open, so the readers also reopen packed files.
func TestPackDuringReads(t *testing.T) {
	_, l, want := packableLog(t, 3)
	before, size := l.Segments()[:3], l.Bytes()
	var readers sync.WaitGroup
	for range 3 {
		readers.Go(func() {
			if err := compareEntries(l, want); err != nil {
				t.Error(err)
			}
		})
	}
	for _, s := range before {
		noError(t, packSegment(l, s.First))
	}
	readers.Wait()
	if l.Bytes() != size || l.DiskBytes() > size/2 {
		t.Errorf("%d bytes became %d, with %d on disk", size, l.Bytes(), l.DiskBytes())
	}
	noError(t, l.Close())
	mustVerify(t, l.o, l.Last())
	l, _ = mustOpen(t, l.o)
	checkEntries(t, l, want)
	for _, s := range before {
		s.Packed = true
		if got, _ := l.Segment(s.First); got != s {
			t.Errorf("got %+v, want %+v", got, s)
		}
	}
}

func TestPackCrashAtEveryStep(t *testing.T) {
	original, l, want := packableLog(t, 1)
	noError(t, l.Close())
	for n := 1; ; n++ {
		disk := original.Clone()
		faults := faultfs.New(disk)
		l, _ := mustOpen(t, testOptions(faults))
		faults.FailNth(n)
		failure := packSegment(l, 1)
		checkEntries(t, l, want)
		disk.Reseed(uint64(n))
		for _, crashed := range []*crashfs.FS{disk.CrashKeepAll(), disk.CrashKeepSynced(), disk.Crash(), disk.Crash()} {
			l, _ := mustOpen(t, testOptions(crashed))
			if failure == nil && !l.Segments()[0].Packed {
				t.Fatal("the packed file is not durable")
			}
			noError(t, packSegment(l, 1))
			checkEntries(t, l, want)
		}
		if failure == nil {
			return
		}
	}
}

func TestPackedCorruptionIsFound(t *testing.T) {
	disk, l, _ := packableLog(t, 1)
	noError(t, errors.Join(packSegment(l, 1), l.Close()))
	o, intact := testOptions(disk), storedBytes(t, disk)
	check := func(what string) {
		t.Helper()
		_, err := VerifySealed(o, 1, Name(1), nil)
		if errs.CodeOf(err) != errs.Corrupt || errs.As(err).Details["file"] != firstPath {
			t.Fatalf("%s: VerifySealed: %v", what, err)
		}
		report, err := Verify(o, nil)
		if err != nil || len(report.Corruptions) == 0 {
			t.Fatalf("%s: Verify: %+v, %v", what, report.Corruptions, err)
		}
		if highest, err := HighestIndex(o); err != nil || highest < l.Last() {
			t.Fatalf("%s: HighestIndex: %d, %v", what, highest, err)
		}
		_, failure := Describe(o, 1)
		if gaps, err := Gaps(o); err != nil || (len(gaps) == 1) != (failure != nil) {
			t.Fatalf("%s: Gaps: %v, %v; opening: %v", what, gaps, err, failure)
		}
	}
	for at := range intact {
		inFrames := at > 48 && at < len(intact)-6*frameRefBytes
		if inFrames && at%101 != 0 && !testkit.IsLong() {
			continue
		}
		noError(t, disk.Flip(firstPath, int64(at)))
		check(fmt.Sprint("flip at ", at))
		noError(t, vfs.Replace(disk, firstPath, intact))
	}
	for _, size := range []int{0, sectorBytes - 1, sectorBytes, len(intact) / 2, len(intact) - 1, len(intact) + 1} {
		noError(t, vfs.Replace(disk, firstPath, append(intact, 0)[:size]))
		check(fmt.Sprint("size ", size))
	}
}

func TestCorruptFrameLeavesOthersReadable(t *testing.T) {
	disk, l, want := packableLog(t, 1)
	noError(t, packSegment(l, 1))
	const corruptFrame = 2
	noError(t, disk.Flip(firstPath, int64(le.Uint64(storedBytes(t, disk)[32:]))+corruptFrame*frameRefBytes))
	segment := l.state.Load().full[0]
	entryReader, recordReader := l.NewReader(1<<20), l.NewReader(1<<20)
	for _, e := range want[:segment.last] {
		from, err := segment.position(&l.cache, e.Index)
		noError(t, err)
		got, err := entryReader.Entry(e.Index)
		if from < (corruptFrame+1)*frameBytes && from+entryBytes(e.storedBytes()) > corruptFrame*frameBytes {
			wantCode(t, err, errs.Corrupt)
			continue
		}
		if err != nil || !sameEntry(got, e) {
			t.Fatalf("entry %d: %v", e.Index, err)
		}
		if len(e.Data) > 0 {
			_, _, err = recordReader.Record(e.Index, 0, 0)
			noError(t, err)
		}
	}
}

func TestPackRefusesCorruptOriginal(t *testing.T) {
	disk, l, _ := packableLog(t, 1)
	noError(t, disk.Flip(firstPath, 2*frameBytes))
	err := packSegment(l, 1)
	wantCode(t, err, errs.Corrupt)
	if left, _ := disk.List(packDir); len(left) > 0 || errs.As(err).Details["file"] != firstPath {
		t.Errorf("%v is left after %v", left, err)
	}
}

func TestPackVerifiesTheCopy(t *testing.T) {
	disk, l, want := packableLog(t, 1)
	faults := faultfs.New(disk)
	l.o.FS = faults
	faults.Fail(faultfs.Rule{Op: faultfs.SyncData, Block: func() {
		b, err := disk.Bytes(filepath.Join(packDir, Name(1)))
		noError(t, errors.Join(err, disk.Flip(filepath.Join(packDir, Name(1)), int64(len(b)/2))))
	}})
	wantCode(t, packSegment(l, 1), errs.Unavailable)
	checkEntries(t, l, want)
}

func TestPackInPlaceWithoutSpace(t *testing.T) {
	disk, _, _ := packableLog(t, 1)
	before, faults := storedBytes(t, disk), faultfs.New(disk)
	faults.Fail(faultfs.Rule{Op: faultfs.Write, Err: syscall.ENOSPC})
	noError(t, PackInPlace(testOptions(faults), 1, Name(1), nil))
	if _, err := disk.Stat(firstPath + packExt); err == nil || !bytes.Equal(storedBytes(t, disk), before) {
		t.Error("the file has changed, or its copy is left")
	}
}

func TestPackRandomData(t *testing.T) {
	for _, c := range []struct {
		frames, randomPercent int
		want                  error
	}{{8, 100, ErrIncompressible}, {80, 100, ErrIncompressible}, {80, 70, nil}} {
		o := testOptions(crashfs.New(1))
		o.SegmentBytes = int64(c.frames) * frameBytes
		l, _ := mustOpen(t, o)
		random := rand.NewChaCha8([32]byte{})
		for len(l.Segments()) < 2 {
			data := make([]byte, 4*frameBytes)
			_, _ = random.Read(data[:len(data)*c.randomPercent/100])
			noError(t, l.Append([]Entry{{Index: l.Last() + 1, Term: 1, Type: 1, Data: data}}, 0))
		}
		noError(t, l.Seal(1))
		want := entries(t, l)
		if err := packSegment(l, 1); !errors.Is(err, c.want) {
			t.Errorf("%+v: %v", c, err)
		}
		checkEntries(t, l, want)
	}
}

func TestRemovalPurgesCachedFrames(t *testing.T) {
	for name, remove := range map[string]func(*Log) error{
		"trim": func(l *Log) error { return l.Trim(l.Last()) },
		"compaction": func(l *Log) error {
			_, err := l.Compact(Compaction{First: 1, Generation: 9, To: packDir, Keep: func(Entry) ([]byte, error) { return nil, nil }})
			return errors.Join(err, l.Replace(1, packDir))
		},
	} {
		_, l, want := packableLog(t, 1)
		noError(t, packSegment(l, 1))
		checkEntries(t, l, want)
		cached := func() (n int) {
			for i := range l.o.frames.slots {
				if l.o.frames.slots[i].Load() != nil {
					n++
				}
			}
			return n
		}
		before := cached()
		noError(t, remove(l))
		if before == 0 || cached() > 0 {
			t.Errorf("%s leaves %d of %d frames", name, cached(), before)
		}
	}
}

// The encoder's output may change with its version, so the golden file only has to read as the original.
func TestGoldenFormat4(t *testing.T) {
	disk, l, want := packableLog(t, 1)
	original := storedBytes(t, disk)
	noError(t, errors.Join(packSegment(l, 1), l.Close()))
	path := filepath.Join("testdata", "format4", Name(1)+".gz")
	if *update {
		writeGolden(t, path, storedBytes(t, disk))
	}
	noError(t, vfs.Replace(disk, firstPath, readGolden(t, path)))
	f, err := OpenFile(disk, firstPath)
	noError(t, err)
	got, err := io.ReadAll(io.NewSectionReader(f, 0, 1<<30))
	if err != nil || !bytes.Equal(got, original) || le.Uint32(storedBytes(t, disk)[8:]) != 4 {
		t.Errorf("the file does not have format 4, or reads differently: %v", err)
	}
	l, _ = mustOpen(t, l.o)
	checkEntries(t, l, want)
}

// FuzzPackedFile adds valid checksums to arbitrary frames and sizes, so that they reach the decoder.
func FuzzPackedFile(f *testing.F) {
	disk, l, _ := packableLog(f, 1)
	noError(f, packSegment(l, 1))
	b := storedBytes(f, disk)
	frame := b[sectorBytes:][:le.Uint32(b[le.Uint64(b[32:])+8:])]
	for _, size := range []int64{-1, 0, pageBytes, frameBytes, 1<<63 - 1} {
		f.Add(frame, size, int64(sectorBytes))
		f.Add(frame[:100], int64(frameBytes), size)
	}
	f.Fuzz(func(t *testing.T, frame []byte, size, at int64) {
		h := packedHeader{size: size, table: sectorBytes + int64(len(frame))}
		b := le.AppendUint64(append(h.encode(), frame...), uint64(at))
		b = le.AppendUint32(b, uint32(len(frame)))
		b = le.AppendUint32(b, h.frameSum(0, at, frame))
		disk := crashfs.New(1)
		noError(t, errors.Join(disk.MkdirAll(packDir), vfs.Replace(disk, firstPath, b)))
		_, err := VerifySealed(testOptions(disk), 1, Name(1), nil)
		wantCode(t, err, errs.Corrupt)
	})
}
