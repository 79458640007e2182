package process

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlite"
	"github.com/gesta-db/gesta/test/testbin"
	"github.com/gesta-db/gesta/test/testkit"
)

// orderTables defines two projections in one file: the latest event of each order, and sums that would reveal a
// duplicate delivery.
const orderTables = `
kind: subscription
name: order-table
topic: orders
to:
  sqlite:
    file: orders.db
    table: orders
    upsert: {id: key}
    columns: {status: type, total: data.total, revision: revision}
---
kind: subscription
name: order-sums
topic: orders
to:
  sqlite:
    file: orders.db
    statements:
      Placed:
        sql: insert into sums values ($1, 1, $2) on conflict (id) do update set events = events + 1, total = total + excluded.total
        args: [key, data.total]
`

// order is an order's data from both tables.
type order struct {
	status                          string
	total, revision, events, totals int64
}

// TestTableSinkSurvivesKills kills the real binary at random times while it maintains SQL projections. The tables must
// end up equal to a fold of the log.
func TestTableSinkSurvivesKills(t *testing.T) {
	testkit.Long(t, "kills processes repeatedly")
	testkit.Chaos(t)
	if runtime.GOOS == "windows" {
		t.Skip("requires SIGKILL")
	}
	bin, data, tables := testbin.Gesta(t), filepath.Join(t.TempDir(), "data"), t.TempDir()
	makeSums(t, filepath.Join(tables, "orders.db"))
	more := []string{"--sqlite", tables, "--grpc", "127.0.0.1:0"}
	for round := range killRounds {
		s := serve(t, bin, data, more...)
		if round == 0 {
			apply(t, bin, s.addr, orderTables)
		}
		ctx, cancel := context.WithCancel(t.Context())
		stop := placeOrders(t, ctx, s.addr)
		<-time.After(time.Duration(50+testkit.Random.IntN(400)) * time.Millisecond)
		s.end(t, os.Kill)
		cancel()
		stop()
	}
	s := serve(t, bin, data, more...)
	c, err := client.New(client.Options{Addrs: []string{s.addr}, Timeout: testkit.Timeout})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, name := range []string{"order-table", "order-sums"} {
		if err := c.WaitForSubscription(t.Context(), name, ""); err != nil {
			t.Fatal(err)
		}
	}
	want, got := foldOrders(t, c), readOrders(t, tables)
	events := int64(0)
	for id := range want {
		events += want[id].events
		if got[id] != want[id] {
			t.Errorf("%s: the tables have %+v, the log %+v", id, got[id], want[id])
		}
	}
	if len(got) != len(want) {
		t.Errorf("the tables have %d orders, the log %d", len(got), len(want))
	}
	if events < killRounds {
		t.Errorf("only %d events were written; too few for a meaningful test", events)
	}
	t.Logf("%d events", events)
}

func makeSums(t *testing.T, file string) {
	t.Helper()
	db, err := sql.Open("sqlite", file)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if _, err := db.Exec("create table sums (id text primary key, events integer not null, total integer not null) strict"); err != nil {
		t.Fatal(err)
	}
}

func apply(t *testing.T, bin, addr, declarations string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "tables.yaml")
	if err := os.WriteFile(file, []byte(declarations), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command(bin, "apply", file, "--addr", addr, "--timeout", testkit.Timeout.String()).CombinedOutput(); err != nil {
		t.Fatalf("gesta apply: %v\n%s", err, out)
	}
}

// placeOrders places orders concurrently until ctx is done. The returned function waits for the writers. They slow down
// after a burst, because the log accepts events faster than SQLite, and a rebuild would never catch up.
func placeOrders(t *testing.T, ctx context.Context, addr string) (done func()) {
	t.Helper()
	c, err := client.New(client.Options{Addrs: []string{addr}})
	if err != nil {
		t.Fatal(err)
	}
	var callers sync.WaitGroup
	for caller := range 8 {
		callers.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				if n >= 1500 {
					<-time.After(20 * time.Millisecond)
				}
				e := client.Event{Type: "Placed", Data: fmt.Appendf(nil, `{"total":%d}`, testkit.Random.IntN(1000))}
				// the log is the source of truth
				_, _ = c.Append(ctx, client.Append{Topic: "orders", Key: fmt.Sprint("o-", (caller+n)%30), Events: []client.Event{e}})
			}
		})
	}
	return func() {
		callers.Wait()
		c.Close()
	}
}

// foldOrders computes the expected table contents from the log.
func foldOrders(t *testing.T, c *client.Client) map[string]order {
	t.Helper()
	all := map[string]order{}
	reader := c.Read(t.Context(), client.TopicScope("orders"), client.ReadOptions{})
	defer reader.Close()
	for {
		e, err := reader.Next()
		if errors.Is(err, io.EOF) {
			return all
		}
		if err != nil {
			t.Fatal(err)
		}
		var placed struct{ Total int64 }
		if err := json.Unmarshal(e.Data, &placed); err != nil {
			t.Fatal(err)
		}
		before := all[e.Key]
		all[e.Key] = order{e.Type, placed.Total, int64(e.Revision), before.events + 1, before.totals + placed.Total}
	}
}

func readOrders(t *testing.T, dir string) map[string]order {
	t.Helper()
	db, err := (&sqlite.Files{Dir: dir}).Reader("orders.db")
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	rows, err := db.Query("select id, status, o.total, revision, events, s.total from orders o full join sums s using (id)")
	if err != nil {
		t.Fatal(err)
	}
	defer rows.Close()
	all := map[string]order{}
	for rows.Next() {
		var id string
		var o order
		if err := rows.Scan(&id, &o.status, &o.total, &o.revision, &o.events, &o.totals); err != nil {
			t.Fatal(err)
		}
		all[id] = o
	}
	return all
}
