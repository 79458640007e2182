package seglog

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
)

// TestCompact drops most entries of a segment and parts of others, and reads the rest through every API, also after
// reopening.
func TestCompact(t *testing.T) {
	fs := crashfs.New(1)
	o := testOptions(fs)
	l, _ := mustOpen(t, o)
	for i := uint64(1); len(l.Segments()) < 3; i++ {
		data := AppendRecord(nil, testShard, i, 2, bytes.Repeat([]byte{byte(i)}, 100))
		data = AppendRecord(data, testShard, i, 3, fmt.Appendf(nil, "more of %d", i))
		if err := l.Append([]Entry{{Index: i, Term: 1 + i/7, Data: data}}, i); err != nil {
			t.Fatal(err)
		}
	}
	first := l.Segments()[0]
	if err := l.Seal(1); err != nil {
		t.Fatal(err)
	}
	if err := fs.MkdirAll("data/compact"); err != nil {
		t.Fatal(err)
	}
	keep := func(e Entry) ([]byte, error) {
		switch {
		case e.Index%5 == 0:
			return e.Data, nil
		case e.Index%5 == 1 && e.Index > 10:
			w := WalkRecords(e.Data)
			w.Next()
			return AppendRecord(nil, testShard, e.Index, w.Kind(), w.Payload()), nil
		}
		return nil, nil
	}
	made, err := l.Compact(Compaction{First: 1, Generation: 99, To: "data/compact", Keep: keep})
	if err != nil {
		t.Fatal(err)
	}
	if made.Last != first.Last || made.Bytes >= first.Bytes*2/3 || made.Generation != 99 {
		t.Errorf("got %+v from compacting %+v", made, first)
	}
	in := o
	in.Dir = "data/compact"
	if found, err := VerifySealed(in, 1, made.Name, nil); err != nil || found.Digest != made.Digest {
		t.Errorf("the compacted file is %+v: %v", found, err)
	}
	before := make([]Entry, first.Last+1)
	for i := uint64(1); i <= first.Last; i++ {
		es, err := l.Entries(i, i+1, 1)
		if err != nil {
			t.Fatal(err)
		}
		before[i] = es[0]
	}
	if err := l.Replace(1, "data/compact"); err != nil {
		t.Fatal(err)
	}
	check := func(l *Log) {
		t.Helper()
		if l.Compacted() != first.Last {
			t.Errorf("Compacted() = %d", l.Compacted())
		}
		r := l.NewReader(1 << 10)
		all, err := l.Entries(1, first.Last+1, 1<<30)
		if err != nil || len(all) != int(first.Last) {
			t.Fatalf("%d entries: %v", len(all), err)
		}
		for i := uint64(1); i <= first.Last; i++ {
			want, _ := keep(before[i])
			e, err := r.Entry(i)
			if err != nil || e.Index != i || e.Term != before[i].Term || !bytes.Equal(e.Data, want) || !bytes.Equal(all[i-1].Data, want) || all[i-1].Term != e.Term {
				t.Errorf("entry %d is %+v, %v", i, e, err)
			}
			if _, _, err := l.ReadRecord(i, 0, 100, nil); (errs.CodeOf(err) == errs.Trimmed) != (len(want) == 0) {
				t.Errorf("the record of entry %d: %v", i, err)
			}
		}
		report, err := Verify(l.o, nil)
		if err != nil || len(report.Corruptions) > 0 {
			t.Errorf("%v %v", report.Corruptions, err)
		}
	}
	check(l)
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	l, _ = mustOpen(t, o)
	check(l)
}

// TestCompactedSparseFooter removes nearly all entries of a large segment and checks that the footer omits the empty
// position blocks.
func TestCompactedSparseFooter(t *testing.T) {
	fs := crashfs.New(1)
	o := testOptions(fs)
	o.SegmentBytes = 128 << 10
	l, _ := mustOpen(t, o)
	for len(l.Segments()) < 2 {
		var some []Entry
		for i := l.Last() + 1; len(some) < 50; i++ {
			some = append(some, Entry{Index: i, Term: 1, Data: AppendRecord(nil, testShard, i, 2, []byte{byte(i)})})
		}
		if err := l.Append(some, l.Last()); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(l.Seal(1), fs.MkdirAll("data/compact")); err != nil {
		t.Fatal(err)
	}
	last := l.Segments()[0].Last
	if last < 2*blockEntries || last%blockEntries == 0 {
		t.Fatalf("the segment has %d entries", last)
	}
	for generation, kept := range [][]uint64{{1, blockEntries + 1, last}, {blockEntries + 1, last}, {blockEntries + 1}, {}} {
		keep := func(e Entry) ([]byte, error) {
			if slices.Contains(kept, e.Index) {
				return e.Data, nil
			}
			return nil, nil
		}
		if _, err := l.Compact(Compaction{First: 1, Generation: last + uint64(generation), To: "data/compact", Keep: keep}); err != nil {
			t.Fatal(err)
		}
		if err := l.Replace(1, "data/compact"); err != nil {
			t.Fatal(err)
		}
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
		report, err := Verify(o, nil)
		if err != nil || len(report.Corruptions) > 0 {
			t.Fatalf("%v: %v %v", kept, report.Corruptions, err)
		}
		l, _ = mustOpen(t, o)
		for i := uint64(1); i <= last; i++ {
			if es, err := l.Entries(i, i+1, 1); err != nil || len(es[0].Data) > 0 != slices.Contains(kept, i) {
				t.Fatalf("%v: entry %d is %v, %v", kept, i, es, err)
			}
			left := append(slices.DeleteFunc(slices.Clone(kept), func(k uint64) bool { return k < i }), last+1)
			if next, err := l.NextRetained(i); err != nil || next != left[0] {
				t.Fatalf("%v: after entry %d, the next retained entry is %d, want %d: %v", kept, i, next, left[0], err)
			}
		}
	}
	file, err := fs.Bytes("data/0001/" + segmentName(1))
	if most := pageBytes + runBytes + trailerBytes; err != nil || len(file) > most {
		t.Errorf("the fully compacted segment has %d bytes, want %d: %v", len(file), most, err)
	}
}
