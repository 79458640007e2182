package queries

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/view/query"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// The client sends a statement as a lookup once it has been short, so these tests repeat their statements.

func TestRepeatedQueriesSeeEachWrite(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := startLibrary(t)
		var callers sync.WaitGroup
		for caller := range 8 {
			callers.Go(func() {
				key := fmt.Sprint("own-", caller)
				for i := range 10 {
					_, err := f.Append(t.Context(), change("loan", key, fmt.Sprintf(`{"barcode": %d}`, i)))
					if err != nil {
						t.Error(err)
						return
					}
					result, err := f.Query(t.Context(), client.Query{SQL: "select barcode from loans where key = ?", Params: []any{key}})
					if err != nil || format(result.Rows) != strconv.Itoa(i) {
						t.Errorf("%s after write %d: got %v, %v", key, i, result, err)
					}
				}
			})
		}
		callers.Wait()
	})
}

func TestRepeatedQueryBecomesLargeOrInvalid(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		const sql = endless + "select i, zeroblob(1000) from n limit ?"
		for _, n := range []int{1, 2, 1000, 1000, 3, 4} {
			if rows := f.query(sql, n).Rows; len(rows) != n || rows[n-1][0] != int64(n) {
				t.Fatalf("got %d rows, want %d", len(rows), n)
			}
		}
		if _, err := f.Query(t.Context(), client.Query{SQL: sql}); client.CodeOf(err) != client.CodeInvalid {
			t.Errorf("without the parameter: got %v", err)
		}
	})
}

func TestRepeatedQueryLosesItsPermission(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		admin, reader := enforce(startLibrary(t))
		const sql = "select count(*) from loans"
		reader.want("3", sql)
		reader.want("3", sql)
		admin.apply(strings.Replace(readerRule, "[loan]", "[other]", 1))
		if _, err := reader.Query(t.Context(), client.Query{SQL: sql}); client.CodeOf(err) != client.CodeInvalid {
			t.Errorf("got %v", err)
		}
	})
}

func TestEndlessLookupDoesNotBlockOthers(t *testing.T) {
	testkit.Slow(t, "runs endless queries in real time")
	t.Parallel()
	f := start(t, withLimits(func(l *query.Limits) { l.Time = time.Hour }))
	const sql = endless + "select count(*) from (select i from n limit ?)"
	f.want("1", sql, 1)
	ctx, cancel := context.WithCancel(t.Context())
	var slow sync.WaitGroup
	defer slow.Wait()
	defer cancel()
	slow.Go(func() {
		if _, err := f.Query(ctx, client.Query{SQL: sql, Params: []any{-1}}); ctx.Err() == nil {
			t.Errorf("the endless query ended with %v", err)
		}
	})
	for i := range 20 {
		f.want(strconv.Itoa(i), sql, i)
	}
}
