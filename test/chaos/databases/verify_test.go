package databases

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testkit"
)

const verifiedTables = `
create schema shop;
create table shop.items (id int primary key, price numeric(10, 2), weight real, code char(4), doc jsonb, tags text[],
	image bytea, sold bool, at timestamptz, note text);
insert into shop.items select n, n / 4.0, n / 10.0, 'ab', '{"b": 1.0, "a": [null]}', '{x,NULL}', '\x00ff', n % 2 = 0,
	now(), 'confidential' from generate_series(1, 1000) n;
create table shop.visits (page text, n int);
insert into shop.visits select 'home', n % 3 from generate_series(1, 30) n;
create table shop.empty (id int primary key);`

const mirrors = `kind: source
name: shop
topic: "shop.{table}"
postgres: {url: %q, tables: ["shop.*"]}
---
kind: subscription
name: copy
topic: "shop.*"
to: {postgres: {url: %q, mirror: true}}
---
kind: subscription
name: file
topic: "shop.*"
to: {sqlite: {file: shop.db, node_id: %s, mirror: true}}
`

// verify runs gesta subscriptions verify, checks its exit code, and returns its output.
func (w *testbed) verify(want int, args ...string) string {
	w.t.Helper()
	out, err := w.gesta(append([]string{"subscriptions", "verify", "--timeout", settleTimeout.String()}, args...)...)
	code := 0
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
		code = exit.ExitCode()
	} else {
		must(w.t, err)
	}
	if code != want {
		w.t.Fatalf("verify %v exited with %d, want %d:\n%s", args, code, want, out)
	}
	w.t.Logf("verify %v:\n%s", args, out)
	return string(out)
}

// updateItems keeps updating the rows from 101 to 1000 in turn until the returned function is called.
func (w *testbed) updateItems() (stop func()) {
	db, err := pgx.Connect(w.t.Context(), w.from.URL)
	must(w.t, err)
	ctx, cancel := context.WithCancel(w.t.Context())
	var writer sync.WaitGroup
	writer.Go(func() {
		defer db.Close(context.Background())
		for n := 0; ctx.Err() == nil; n++ {
			_, _ = db.Exec(ctx, "update shop.items set price = price + 1 where id = $1 and pg_sleep(0.002) is not null", 101+n%900)
		}
	})
	return func() { cancel(); writer.Wait() }
}

func TestVerifyMirrors(t *testing.T) {
	testkit.Chaos(t)
	w := &testbed{t: t, from: database(t, "wal_level=logical"), to: database(t)}
	run(t, w.from, verifiedTables)
	w.start(3)
	w.apply(fmt.Sprintf(mirrors, w.from.URL, w.to.URL, w.nodes.Nodes()[2].ID))
	w.verify(0, "copy")
	w.verify(0, "file")
	w.verify(6, "copy", "--table", "nothing")

	run(t, w.to, `delete from shop.items where id = 1; update shop.items set price = price + 0.01, note = '' where id = 2;
		insert into shop.items (id) values (5000); insert into shop.visits values ('home', 1)`)
	if out := w.verify(1, "copy"); !strings.Contains(out, `{"id":5000}`) || strings.Contains(out, "confidential") {
		t.Errorf("the output must name keys and no other values:\n%s", out)
	}
	w.verify(0, "copy", "--table", "shop.empty")

	c, err := client.New(client.Options{Addrs: w.nodes.Addrs(), Timeout: settleTimeout})
	must(t, err)
	defer c.Close()
	defer w.updateItems()()
	v, err := c.VerifySubscription(t.Context(), "copy", client.VerifyOptions{})
	must(t, err)
	var got []string
	for _, table := range v.Tables {
		got = append(got, fmt.Sprint(table.Table, " ", table.Missing, table.Extra, table.Different))
		for _, row := range table.Rows {
			if row.Kind != "unverified" {
				got = append(got, fmt.Sprint(row))
			}
		}
	}
	want := []string{
		"shop.empty 0 0 0",
		"shop.items 1 1 1", `{missing {"id":1} []}`, `{different {"id":2} [price note]}`, `{extra {"id":5000} []}`,
		"shop.visits 0 1 0",
	}
	if !slices.Equal(got, want) {
		t.Errorf("during writes: got %q, want %q", got, want)
	}
}
