package pages

import (
	"bytes"
	"errors"
	"testing"

	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newDatabase writes pages through a new layer. Those from 10 to 19 are zero.
func newDatabase(t testing.TB, count int64) (*crashfs.FS, *Layer, File) {
	disk := crashfs.New(1)
	l, err := Open(disk, "/v.db")
	must(t, err)
	raw, err := disk.Create("/v.db")
	must(t, err)
	database := l.Connect().Database(raw)
	for page := range count {
		data := bytes.Repeat([]byte{1}, PageBytes)
		if page/10 == 1 {
			clear(data)
		}
		_, err := database.WriteAt(data, page*PageBytes)
		must(t, err)
	}
	must(t, database.SyncData())
	return disk, l, raw
}

func TestCheckFindsTruncatedFiles(t *testing.T) {
	for _, name := range []string{"/v.db", "/v.crc"} {
		disk, _, _ := newDatabase(t, 3)
		f, err := disk.Open(name)
		must(t, err)
		must(t, f.Truncate(PageBytes))
		if report, err := Check(disk, "/v.db"); err != nil || report.Corruption == nil {
			t.Errorf("after the truncation of %s, got %+v, %v", name, report, err)
		}
	}
}

func TestDatabaseWithoutChecksumsIsNotCorrupt(t *testing.T) {
	disk, _, _ := newDatabase(t, 3)
	must(t, disk.Rename("/v.crc", "/v.sums")) // the name in release 0.7
	if _, err := Open(disk, "/v.db"); !errors.Is(err, ErrNoChecksums) {
		t.Errorf("Open returned %v, want ErrNoChecksums", err)
	}
	if report, err := Check(disk, "/v.db"); err != nil || report != (Report{Unchecked: true}) {
		t.Errorf("got %+v, %v; want only Unchecked", report, err)
	}
}

func TestReleaseReadsOnlyNewZeros(t *testing.T) {
	disk, l, raw := newDatabase(t, 1500)
	release := func(want int64) {
		t.Helper()
		before, _ := l.Counts()
		var punched int64
		must(t, l.Release(t.Context(), raw, func(_, length int64) error {
			punched += length / PageBytes
			return nil
		}))
		if after, _ := l.Counts(); after-before != want || punched != want {
			t.Errorf("read %d pages and released %d, want %d", after-before, punched, want)
		}
	}
	release(10)
	l, err := Open(disk, "/v.db")
	must(t, err)
	before := disk.Counts()
	release(0)
	if disk.Counts() != before {
		t.Error("the checksums were read although no page was zeroed")
	}
	database := l.Connect().Database(raw)
	for page := range int64(3) {
		_, err := database.WriteAt(make([]byte, PageBytes), (1023+page)*PageBytes)
		must(t, errors.Join(err, database.SyncData()))
	}
	release(3)
	if report, err := Check(disk, "/v.db"); err != nil || report != (Report{}) {
		t.Errorf("the check of released pages reports %+v, %v", report, err)
	}
}

func FuzzCheck(f *testing.F) {
	f.Add((&header{Magic: sumsMagic}).encode(), []byte{}, []byte{0x0d, 0, 0, 0, 1, 0x0f})
	f.Add([]byte{}, bytes.Repeat([]byte{0x37, 0x7f, 0x06, 0x82}, 20), []byte{0x05, 0, 0, 0xff, 0xff, 0xff})
	f.Fuzz(func(t *testing.T, sums, log, database []byte) {
		disk := crashfs.New(1)
		for name, data := range map[string][]byte{"/v.crc": sums, "/v.db-wal": log, "/v.db": database} {
			file, err := disk.Create(name)
			must(t, err)
			_, err = file.WriteAt(data, 0)
			must(t, err)
		}
		_, err := Check(disk, "/v.db")
		must(t, err)
		page := make([]byte, PageBytes)
		copy(page, database)
		unallocated(page)
	})
}
