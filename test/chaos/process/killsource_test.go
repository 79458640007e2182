package process

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/servers"
	"github.com/gesta-db/gesta/test/testbin"
	"github.com/gesta-db/gesta/test/testkit"
)

const shopSource = `
kind: source
name: shop
topic: shop
postgres: {url: "URL", tables: [orders]}
`

// sourceRounds is how often the server is killed while the database is being updated.
const sourceRounds = 6

// TestPostgresSourceSurvivesKills kills the real binary at random times while a database is being updated. The log must end
// up with every change exactly once and in order, and fold to the table.
func TestPostgresSourceSurvivesKills(t *testing.T) {
	testkit.Long(t, "kills processes repeatedly")
	testkit.Chaos(t)
	if runtime.GOOS == "windows" {
		t.Skip("requires SIGKILL")
	}
	database, err := servers.StartPostgres("wal_level=logical")
	servers.Require(t, err)
	defer database.Stop()
	db, err := pgx.Connect(t.Context(), database.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close(context.Background())
	change(t, db, "create table orders (id int primary key, changes int)")
	change(t, db, "insert into orders select i, 1 from generate_series(0, 99) i")
	bin, data := testbin.Gesta(t), filepath.Join(t.TempDir(), "data")
	for round := range sourceRounds {
		s := serve(t, bin, data)
		if round == 0 {
			apply(t, bin, s.addr, strings.Replace(shopSource, "URL", database.URL, 1))
		}
		for until := time.Now().Add(time.Duration(50+testkit.Random.IntN(500)) * time.Millisecond); time.Now().Before(until); {
			change(t, db, "update orders set changes = changes + 1 where id in ($1, $1 + 10)", testkit.Random.IntN(90))
		}
		s.end(t, os.Kill)
	}
	change(t, db, "insert into orders values (100, 1)") // marks the end of the changes
	s := serve(t, bin, data)
	got := foldRows(t, s.addr)
	rows, err := db.Query(t.Context(), "select id::text, changes from orders")
	if err != nil {
		t.Fatal(err)
	}
	var id string
	var changes, all, sum int
	if _, err := pgx.ForEachRow(rows, []any{&id, &changes}, func() error {
		if all, sum = all+1, sum+changes; got[id] != changes {
			t.Errorf("order %s has changed %d times, and %d times in the log", id, changes, got[id])
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	if len(got) != all || sum < all+sourceRounds {
		t.Errorf("the log has %d rows, the table %d, which have changed %d times", len(got), all, sum)
	}
}

func change(t *testing.T, db *pgx.Conn, sql string, args ...any) {
	t.Helper()
	if _, err := db.Exec(t.Context(), sql, args...); err != nil {
		t.Fatal(err)
	}
}

// foldRows reads until all orders from 0 to 100 have appeared, and returns the latest change count of each. It checks
// that no change is missing. Order 100 is the last change, but it precedes the other rows if the snapshot is incomplete.
func foldRows(t *testing.T, addr string) map[string]int {
	t.Helper()
	c, err := client.New(client.Options{Addrs: []string{addr}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	r := c.Read(ctx, client.TopicScope("shop"), client.ReadOptions{Follow: true})
	defer r.Close()
	rows := map[string]int{}
	for rows["100"] == 0 || len(rows) <= 100 {
		e, err := r.Next()
		if err != nil {
			t.Fatal(err)
		}
		var row struct{ After struct{ Changes int } }
		if err := json.Unmarshal(e.Data, &row); err != nil {
			t.Fatal(err)
		}
		due := rows[e.Key]
		if e.Type != "RowRead" { // a snapshot row repeats the latest change
			due++
		}
		if before, known := rows[e.Key]; known && row.After.Changes != due {
			t.Fatalf("order %s: %s has change %d and follows change %d", e.Key, e.Type, row.After.Changes, before)
		}
		rows[e.Key] = row.After.Changes
	}
	return rows
}
