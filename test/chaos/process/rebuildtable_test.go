package process

import (
	"context"
	"database/sql"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testbin"
	"github.com/gesta-db/gesta/test/testkit"
)

// orderHistory is another table in the same file, with one row per event.
const orderHistory = `
kind: subscription
name: order-history
topic: orders
to: {sqlite: {file: orders.db, table: history}}
`

// TestRebuildSurvivesKills rebuilds two tables concurrently, twice, while orders are placed and the server is killed.
// The tables must end up equal to a fold of the log.
func TestRebuildSurvivesKills(t *testing.T) {
	testkit.Long(t, "kills processes repeatedly")
	testkit.Chaos(t)
	if runtime.GOOS == "windows" {
		t.Skip("requires SIGKILL")
	}
	bin, data, tables := testbin.Gesta(t), filepath.Join(t.TempDir(), "data"), t.TempDir()
	file := filepath.Join(tables, "orders.db")
	makeSums(t, file)
	more := []string{"--sqlite", tables, "--grpc", "127.0.0.1:0"}
	s := serve(t, bin, data, more...)
	apply(t, bin, s.addr, orderTables+"---"+orderHistory)
	for range 2 {
		ctx, cancel := context.WithCancel(t.Context())
		stop := placeOrders(t, ctx, s.addr)
		<-time.After(200 * time.Millisecond)
		testkit.Eventually(t, "the subscriptions create their tables", func() bool {
			return count(t, file, "select count(*) from sqlite_schema where name in ('orders', 'history')") == 2
		})
		corruptTables(t, file)
		for _, name := range []string{"order-table", "order-history"} {
			begin, end := context.WithTimeout(t.Context(), 500*time.Millisecond)
			// the rebuild continues on the server
			_ = exec.CommandContext(begin, bin, "subscriptions", "rebuild", name, "--addr", s.addr).Run()
			end()
		}
		s.end(t, os.Kill)
		cancel()
		stop()

		s = serve(t, bin, data, more...)
		ctx, cancel = context.WithCancel(t.Context())
		stop = placeOrders(t, ctx, s.addr)
		rebuildAll(t, bin, s.addr, "order-table", "order-history")
		cancel()
		stop()
	}
	c, err := client.New(client.Options{Addrs: []string{s.addr}, Timeout: testkit.Timeout})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, name := range []string{"order-table", "order-sums", "order-history"} {
		if err := c.WaitForSubscription(t.Context(), name, ""); err != nil {
			t.Fatal(err)
		}
	}
	want, got, events := foldOrders(t, c), readOrders(t, tables), int64(0)
	for id := range want {
		events += want[id].events
		if got[id] != want[id] {
			t.Errorf("%s: the tables have %+v, the log %+v", id, got[id], want[id])
		}
	}
	if len(got) != len(want) {
		t.Errorf("the tables have %d orders, the log %d", len(got), len(want))
	}
	if n := count(t, file, "select count(*) from history"); n != events || n == 0 {
		t.Errorf("the history has %d events, the log %d", n, events)
	}
	if n := count(t, file, "select count(*) from sqlite_schema where name like '%rebuild%'"); n != 0 {
		t.Errorf("%d tables are left", n)
	}
}

// rebuildAll rebuilds the tables concurrently, and waits until the rebuilds are complete.
func rebuildAll(t *testing.T, bin, addr string, names ...string) {
	t.Helper()
	var all sync.WaitGroup
	for _, name := range names {
		all.Go(func() {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			out, err := exec.CommandContext(ctx, bin, "subscriptions", "rebuild", name, "--addr", addr).CombinedOutput()
			if err != nil || !strings.Contains(string(out), "rebuilt "+name) {
				t.Errorf("%s: %v\n%s", name, err, out)
			}
		})
	}
	all.Wait()
}

// corruptTables modifies the tables as a faulty expression would.
func corruptTables(t *testing.T, file string) {
	t.Helper()
	db := openFile(t, file)
	defer db.Close()
	for _, text := range []string{"update orders set total = -1", "delete from orders where id like '%3'", "delete from history where offset % 2 = 0"} {
		if _, err := db.Exec(text); err != nil {
			t.Fatalf("%s: %v", text, err)
		}
	}
}

func openFile(t *testing.T, file string) *sql.DB {
	t.Helper()
	db, err := sql.Open("sqlite", "file:"+file+"?_pragma=busy_timeout(120000)&_txlock=immediate")
	if err != nil {
		t.Fatal(err)
	}
	return db
}

func count(t *testing.T, file, query string) (n int64) {
	t.Helper()
	db := openFile(t, file)
	defer db.Close()
	if err := db.QueryRow(query).Scan(&n); err != nil {
		t.Fatalf("%s: %v", query, err)
	}
	return n
}
