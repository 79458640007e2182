package sqlite_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/view/sqlite"
	"github.com/gesta-db/gesta/test/testkit"
)

// Each call deletes exactly its number of entries, whatever their values and collations, and no page is lost.
func TestMovedTreesAreEmptiedInOrder(t *testing.T) {
	c, err := sqlite.Open(sqlite.Memory)
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	check(err)
	defer c.Close()
	want := func(sql string, want any) {
		t.Helper()
		check(c.Query(sql, func(row *sqlite.Stmt) error {
			if got := row.Column(0).Text(); got != fmt.Sprint(want) {
				return fmt.Errorf("%s: got %s, want %v", sql, got, want)
			}
			return nil
		}))
	}
	const rows = 500
	random := rand.New(rand.NewPCG(testkit.Seed(), 0))
	values := []any{nil, nil, 1, 1.0, 2.5, "9", "10", "10.0", "", []byte{}, strings.Repeat("long", 500)}
	value := func() any { return values[random.IntN(len(values))] }
	check(c.Exec(`create table t (a, b text collate decimal); create index i on t (b, a);
		create table w (a, n, primary key (n)) without rowid`))
	for range rows {
		check(c.Exec("insert into t values (?, ?)", value(), value()))
	}
	check(c.Exec("insert into w select a, rowid from t"))

	for _, name := range []string{"t", "i", "w"} {
		tree, err := c.Tree(name)
		check(err)
		owner, err := tree.MoveToNew("hidden " + name)
		check(err)
		tree, err = c.Tree(owner)
		check(err)
		entries, _, err := tree.Entries()
		check(err)
		for left := rows; left > 0; {
			n := 1 + random.IntN(40)
			more, err := tree.DeleteFirst(n, math.MaxInt32)
			check(err)
			left = max(left-n, 0)
			want("select count(*) from "+entries, left)
			hasPages, err := c.HasPages(owner, 1)
			check(err)
			if more != (left > 0) || hasPages != more {
				t.Fatalf("with %d entries left in %s, more is %t and HasPages is %t", left, name, more, hasPages)
			}
		}
	}
	check(c.Exec("pragma writable_schema = reset")) // forgets the imposter tables
	want("pragma integrity_check", "ok")
}
