package sqlite

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/view/pages"
	"github.com/gesta-db/gesta/test/testkit"
)

const eraseSecrets = "delete from t where id % 2 = 0"

// filledImage returns a closed database with secrets.
func filledImage(t *testing.T) image {
	dir := t.TempDir()
	c := openPaged(t, filepath.Join(dir, "v.db"))
	fillRows(t, c, 60)
	noError(t, c.Close())
	return readImage(t, dir, os.ReadFile)
}

// lifeCycle takes a database through every kind of write. A failed step is repeated once.
type lifeCycle struct {
	*mirror
	path string
	// states has the rows after each step. A crash must not lose states[durable].
	states  []string
	durable int
	wiped   bool
}

func (l *lifeCycle) run(afterFailure func(error)) {
	t := l.t
	writer := openPaged(t, l.path)
	defer writer.Close()
	reader := openPaged(t, l.path)
	defer reader.Close()
	file, err := vfs.OS().Open(l.path)
	noError(t, err)
	defer file.Close()
	database := l.intercept(l.path, file)
	step := func(do func() error) {
		err := do()
		if err != nil {
			if writer.InTransaction() {
				noError(t, writer.Exec("rollback"))
			}
			if rows, err := readRows(writer); err != nil || rows != l.states[len(l.states)-1] {
				t.Fatalf("a failed write has changed the rows, or made them unreadable: %v", err)
			}
			afterFailure(err)
			noError(t, do())
		}
		rows, err := readRows(writer)
		noError(t, err)
		l.states = append(l.states, rows)
	}
	exec := func(sql string) { step(func() error { return writer.Exec(sql) }) }
	checkpoint := func() {
		exec("pragma wal_checkpoint(passive)")
		l.durable = len(l.states) - 1
	}
	exec("select 1")
	exec(eraseSecrets)
	exec("insert into t values (100, 'new secret')")
	noError(t, reader.Exec("begin; select count(*) from t"))
	exec("update t set text = text || 'a' where id = 1")
	checkpoint() // which the reader keeps incomplete
	noError(t, reader.Exec("commit"))
	checkpoint()
	exec("begin; update t set text = text || text where id < 9; update t set text = 'b' || text where id < 9; commit")
	checkpoint()
	exec("update t set text = 'another secret' where id = 100")
	exec("delete from t where id in (-1, 100)")
	step(writer.TruncateLog)
	l.durable = len(l.states) - 1
	l.wiped = true
	step(func() error {
		return writer.Pages().Release(t.Context(), database, func(_, _ int64) error { return nil })
	})
	exec("update t set text = 'c' where id = 3")
	checkpoint()
}

// wantIntact checks a closed database offline, and returns its rows.
func wantIntact(t *testing.T, path, when string) string {
	t.Helper()
	if report, err := pages.Check(vfs.OS(), path); err != nil || report.Corruption != nil {
		t.Fatalf("%s, the check reports %+v, %v", when, report, err)
	}
	c := openPaged(t, path)
	defer c.Close()
	rows, err := readRows(c)
	if err != nil {
		t.Fatalf("%s: %v", when, err)
	}
	return rows
}

func TestCrashAtEveryWrite(t *testing.T) {
	testkit.Slow(t, "recovers from hundreds of crashes")
	type crash struct {
		disk    *crashfs.FS
		durable int
		wiped   bool
	}
	var crashes []crash
	l := &lifeCycle{}
	seed := testkit.Seed()
	l.mirror, l.path = newMirror(t, seed, filledImage(t))
	l.before = func() error {
		l.Reseed(seed + uint64(len(crashes)))
		disks := []*crashfs.FS{l.Clone().Crash()} // each unsynced write is kept, lost or torn
		if l.wiped || testkit.IsLong() {
			disks = append(disks, l.Clone().CrashKeepAll(), l.Clone().CrashKeepSynced())
		}
		for _, disk := range disks {
			crashes = append(crashes, crash{disk, l.durable, l.wiped})
		}
		return nil
	}
	l.run(func(err error) { t.Fatal(err) })
	dir := t.TempDir()
	for i, c := range crashes {
		when := fmt.Sprintf("after crash %d of %d", i, len(crashes))
		files := readImage(t, l.dir, c.disk.Bytes)
		if c.wiped && files.contains("secret") {
			t.Fatalf("%s, erased data has returned", when)
		}
		path := files.writeTo(t, dir)
		rows := wantIntact(t, path, when)
		if !slices.Contains(l.states[c.durable:], rows) {
			t.Fatalf("%s, the rows are not those of a commit since the last checkpoint", when)
		}
		if wantIntact(t, path, when+" and a checkpoint") != rows {
			t.Fatalf("%s, a checkpoint has changed the rows", when)
		}
	}
	t.Logf("checked %d crashes", len(crashes))
}

func TestFullDiskAtEveryWrite(t *testing.T) {
	files := filledImage(t)
	dir := t.TempDir()
	stride := 7
	if testkit.IsLong() {
		stride = 1
	}
	for allowed, failed := 0, true; failed; allowed += stride {
		failed = false
		l := &lifeCycle{}
		l.mirror, l.path = newMirror(t, 1, files)
		writes := 0
		l.before = func() error {
			writes++
			if writes > allowed && !failed {
				return syscall.ENOSPC
			}
			return nil
		}
		l.run(func(err error) {
			if !errors.Is(err, ErrFull) && !vfs.IsNoSpace(err) {
				t.Fatalf("with a full disk after %d writes, got %v", allowed, err)
			}
			failed = true
		})
		when := fmt.Sprintf("with a full disk after %d writes", allowed)
		after := readImage(t, l.dir, l.CrashKeepSynced().Bytes)
		if wantIntact(t, after.writeTo(t, dir), when) != l.states[len(l.states)-1] || after.contains("secret") {
			t.Fatalf("%s, a commit or the erasure was lost", when)
		}
	}
}

// openAndRead returns the rows that a new connection reads.
func openAndRead(path string) (string, error) {
	c, err := OpenReadOnly(path)
	if err != nil {
		return "", err
	}
	defer c.Close()
	return readRows(c)
}

func TestFlippedBitIsNeverReturned(t *testing.T) {
	random := rand.New(rand.NewPCG(testkit.Seed(), 1))
	dir := t.TempDir()
	writer := openPaged(t, filepath.Join(dir, "v.db"))
	fillRows(t, writer, 40)
	noError(t, writer.TruncateLog())
	// If recovery kept only the first of these commits, it would undo a part of the second.
	noError(t, writer.Exec(`update t set text = 'a' where id = 1; update t set text = 'b' where id in (1, 39);
		pragma wal_checkpoint(passive)`))
	want, err := readRows(writer)
	noError(t, err)
	intact := readImage(t, dir, os.ReadFile)
	offsets := map[string][]int{"v.db": {16, 18, 31}, "v.db-wal": {0, 17, 35}, "v.crc": {0, 19, 36}}
	for _, name := range imageNames[:2] {
		for at := 0; at+pages.PageBytes <= len(intact[name]); at += pages.PageBytes {
			offsets[name] = append(offsets[name], at+random.IntN(pages.PageBytes))
		}
	}
	for page := range len(intact["v.db"]) / pages.PageBytes {
		offsets["v.crc"] = append(offsets["v.crc"], pages.PageBytes+4*page)
	}
	dir = t.TempDir()
	for _, name := range imageNames {
		detected := map[bool]int{}
		for _, offset := range offsets[name] {
			files := maps.Clone(intact)
			files[name] = bytes.Clone(intact[name])
			files[name][offset] ^= 1 << random.IntN(8)
			isDetected := func(path string, running bool) bool {
				got, err := openAndRead(path)
				if errors.Is(err, ErrCorrupt) {
					detected[running]++
				} else if err != nil || got != want {
					t.Fatalf("a flip in byte %d of %s (running: %t) gives wrong rows or %v", offset, name, running, err)
				}
				return err != nil
			}
			path := files.writeTo(t, dir)
			report, err := pages.Check(vfs.OS(), path)
			noError(t, err)
			if isDetected(path, false) && report.Corruption == nil {
				t.Errorf("the check misses a flip in byte %d of %s", offset, name)
			}
			c := openPaged(t, intact.writeTo(t, dir))
			noError(t, os.WriteFile(filepath.Join(dir, name), files[name], 0o600))
			isDetected(path, true)
			_ = c.Close() // its checkpoint must not give a corrupt frame a valid checksum
			isDetected(path, true)
		}
		if detected[false] == 0 || detected[true] == 0 && name != "v.crc" { // those are in memory already
			t.Errorf("too few flips in %s were detected: %v", name, detected)
		}
	}
}

func TestWritesOfAnotherProgramAreNotTrusted(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "v.db")
	c := openPaged(t, path)
	fillRows(t, c, 40)
	noError(t, c.TruncateLog())
	bypassLayer(c)
	noError(t, c.Exec(eraseSecrets+"; pragma wal_checkpoint(truncate); delete from t where id = 1"))
	crashed := readImage(t, dir, os.ReadFile).writeTo(t, t.TempDir())
	noError(t, c.Close())
	if _, err := openAndRead(path); !errors.Is(err, ErrCorrupt) {
		t.Errorf("after its shutdown, got %v, want corruption", err)
	}
	if _, err := openAndRead(crashed); fmt.Sprint(err) != pages.ErrNoChecksums.Error() {
		t.Errorf("after its crash, got %v, want ErrNoChecksums", err)
	}
}

func TestErasedBytesDoNotReturnFromTheCache(t *testing.T) {
	dir := t.TempDir()
	c := openPaged(t, filepath.Join(dir, "v.db"))
	noError(t, c.Exec("pragma cache_size = 1000"))
	fillRows(t, c, 500)
	noError(t, errors.Join(c.Exec(eraseSecrets), c.TruncateLog(), c.Exec("update t set text = upper(text)")))
	if readImage(t, dir, os.ReadFile).contains("secret") {
		t.Error("the files contain erased data")
	}
}

// BenchmarkUncachedLookup reads each page of a lookup from the file, as the first query after a commit does.
func BenchmarkUncachedLookup(b *testing.B) {
	const rows = 20_000
	path := filepath.Join(b.TempDir(), "v.db")
	writer := openPaged(b, path)
	fillRows(b, writer, rows)
	noError(b, writer.TruncateLog())
	for _, verified := range []bool{true, false} {
		b.Run(fmt.Sprint("verified=", verified), func(b *testing.B) {
			c := openPaged(b, path)
			if !verified {
				bypassLayer(c)
			}
			lookup, err := c.Prepare("select id from t where text = (select text from t where id = ?)")
			noError(b, err)
			for b.Loop() {
				noError(b, lookup.Exec(rand.Int64N(rows)))
			}
		})
	}
}
