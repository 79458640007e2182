package views_test

import (
	"context"
	"fmt"
	"iter"
	"math"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/gesta-db/gesta"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/gestatest"
	"github.com/gesta-db/gesta/internal/base/ports"
	"github.com/gesta-db/gesta/views"
)

const typedLoans = `kind: view
name: loans
topic: loan
columns:
  due: {value: data.due, type: timestamp}
  fine: {value: data.fine, type: decimal}
  isbn: {value: data.isbn, type: integer}
  renewed: {value: data.renewed, type: boolean}
  tags: {value: data.tags, type: json}
`

func defineLoans(ctx context.Context, t *testing.T, c *client.Client) {
	t.Helper()
	if _, _, err := c.Apply(ctx, []client.Declarations{{Text: []byte(typedLoans)}}); err != nil {
		t.Fatal(err)
	}
}

func openLoan(ctx context.Context, t *testing.T, c *client.Client, key string) {
	t.Helper()
	data := `{"due":"2030-01-02T03:04:05.000000006+02:00","fine":12345678901234567890.10,"isbn":9223372036854775807,"renewed":true,"tags":["a"]}`
	if _, err := c.Append(ctx, client.Append{Topic: "loan", Key: key, Events: []client.Event{{Type: "Opened", Data: []byte(data)}}}); err != nil {
		t.Fatal(err)
	}
}

func TestEmbeddedClientDecodesRows(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	c := gestatest.Open(t, views.Enable).Client()
	defineLoans(ctx, t, c)
	openLoan(ctx, t, c, "l-1")
	type loan struct {
		Key     string
		Due     time.Time
		Fine    client.Decimal
		ISBN    int64
		Renewed bool
		Tags    []string
	}
	want := loan{"l-1", time.Date(2030, 1, 2, 1, 4, 5, 6, time.UTC), "12345678901234567890.10", math.MaxInt64, true, []string{"a"}}
	result, err := c.Query(ctx, client.Query{SQL: "select * from loans where due = ? and fine = ? and isbn = ? and renewed = ?", Params: []any{want.Due, want.Fine, want.ISBN, true}})
	if err != nil {
		t.Fatal(err)
	}
	var got []loan
	err = result.Decode(&got)
	if diff := cmp.Diff([]loan{want}, got); err != nil || diff != "" {
		t.Error(err, diff)
	}

	rows, batches := 0, 0
	for batch, err := range c.QueryBatches(ctx, client.Query{
		SQL: "with recursive c(n) as (select 1 union all select n + 1 from c where n < :rows) select zeroblob(10000) from c", Named: map[string]any{"rows": 300},
	}) {
		if err != nil {
			t.Fatal(err)
		}
		rows, batches = rows+len(batch.Rows), batches+1
	}
	if rows != 300 || batches < 2 {
		t.Errorf("got %d rows in %d batches", rows, batches)
	}
}

func TestWatchSurvivesRestart(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	port, release, err := ports.Reserve("127.0.0.1", 1)
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	addr, dir := fmt.Sprint("127.0.0.1:", port), t.TempDir()
	same := func(o *gesta.Options) { o.GRPC, o.Data = addr, dir }
	n := gestatest.Open(t, views.Enable, same)
	c, err := client.New(client.Options{Addrs: []string{addr}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	defineLoans(ctx, t, c)

	next, stop := iter.Pull2(c.Watch(ctx, client.Query{SQL: "select count(*) from loans"}))
	defer stop()
	expect := func(want int64) {
		t.Helper()
		if result, err, _ := next(); err != nil || result.Rows[0][0] != want {
			t.Fatalf("got %v, %v; want %d", result, err, want)
		}
	}
	expect(0)
	openLoan(ctx, t, c, "l-1")
	expect(1)
	if err := n.Close(ctx); err != nil {
		t.Fatal(err)
	}
	openLoan(ctx, t, gestatest.Open(t, views.Enable, same).Client(), "l-2")
	expect(2)
}
