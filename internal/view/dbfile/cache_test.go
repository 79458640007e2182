package dbfile

import (
	"math"
	"testing"

	"github.com/gesta-db/gesta/internal/view/sqlite"
)

func TestUrgentTruncationAndCloseClearTheCache(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := &Dir{Path: t.TempDir(), Cluster: func() string { return "c" }}
	f, err := dir.Create(t.Context())
	must(err)
	truncate := func(urgent bool) { must(f.WithConn(func(db *Conn) error { return db.TruncateLog(urgent) })) }
	truncate(false)
	query, err := sqlite.OpenSandbox(f.Path, sqlite.Limits{ValueBytes: 1 << 20, MemoryReserve: math.MaxInt64})
	must(err)
	defer query.Close()
	wantReads := func(when string, want int64) {
		t.Helper()
		must(query.Exec("begin; select * from sqlite_schema")) // the first page is never in the shared cache
		before, _ := f.pages.Counts()
		must(query.Exec(`select * from "@file"; commit`))
		if after, _ := f.pages.Counts(); after-before != want {
			t.Errorf("%s, the query has read %d pages, want %d", when, after-before, want)
		}
	}
	wantReads("at first", 1)
	truncate(false)
	wantReads("after an ordinary truncation", 0)
	truncate(true)
	wantReads("after an urgent truncation", 1)
	f.Close()
	wantReads("after the file was closed", 1)
}
