//go:build unix

package compat

import (
	"database/sql"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/servers"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestRollbackWithCapturedIndexes upgrades a captured view twice. It must gain its key's index and its source types
// without a rebuild or a new event, and the release must still write it and use its declared index in between.
func TestRollbackWithCapturedIndexes(t *testing.T) {
	const resources = `
{kind: source, name: shop, topic: ports, postgres: {url: %q, tables: [ports]}}
---
{kind: view, name: ports, topic: ports, captured: true, history: true, indexes: [[mode]]}`
	testkit.Slow(t, "starts an earlier release and an external server")
	t.Parallel()
	forEachReleaseThat(t, func(r release) bool { return r.name == "804d742c" }, func(t *testing.T, r release) {
		postgres, err := servers.StartPostgres("wal_level=logical", "fsync=off")
		servers.Require(t, err)
		t.Cleanup(postgres.Stop)
		upstream, err := sql.Open("pgx", postgres.URL)
		must(t, err)
		defer upstream.Close()
		execSQL(t, upstream, "create table ports (code char(5) primary key, mode char(4), day date)")

		data := filepath.Join(t.TempDir(), "data")
		for i, code := range []string{"ams", "ber"} {
			old := serve(t, r.binary(t), data)
			c := dial(t, old.grpc)
			if i == 0 {
				startSource(t, old.grpc, "shop", fmt.Sprintf(resources, postgres.URL))
			} else {
				gesta(t, old.grpc, "", "sources", "resume", "shop")
			}
			execSQL(t, upstream, "update ports set day = 'infinity'") // only the history keeps it
			execSQL(t, upstream, "update ports set day = null")
			execSQL(t, upstream, "insert into ports values ('"+code+"', 'air')")
			awaitResult(t, c, "select code from ports where mode = 'air '", code)
			gesta(t, old.grpc, "", "sources", "pause", "shop")
			plan := awaitResult(t, c, "explain query plan select * from ports where mode = 'air '", "(mode=?)")
			table := strings.Fields(plan[strings.Index(plan, "@"):])[0] // a rebuild would change this ID
			old.stop(t)

			upgraded := serve(t, current(t), data)
			c = dial(t, upgraded.grpc)
			result, err := c.Query(t.Context(), client.Query{SQL: "select 1 from ports where code = ?", Params: []any{code}})
			if err != nil || len(result.Rows) != 1 {
				t.Errorf("the first query after the upgrade returns %+v and %v, want one row", result, err)
			}
			for _, column := range []string{"code", "mode"} {
				awaitResult(t, c, "explain query plan select * from ports where "+column+" = 'a'", table+" ("+column)
			}
			wantDateWarning(t, c, i > 0)
			upgraded.stop(t)
		}
		wantDateWarning(t, dial(t, serve(t, current(t), data).grpc), true)
	})
}

// wantDateWarning waits for the scan of the dates. A statement must also warn until that has ended.
func wantDateWarning(t *testing.T, c *client.Client, want bool) {
	t.Helper()
	var result *client.QueryResult
	testkit.Eventually(t, "the node has scanned the dates", func() bool {
		var err error
		result, err = c.Query(t.Context(), client.Query{SQL: "select date(day) from ports_history"})
		must(t, err)
		return !strings.Contains(strings.Join(result.Warnings, " "), "still checking")
	})
	if slices.Contains(result.WarningCodes, "source_type") != want {
		t.Errorf("got the warnings %q, want one about infinity: %t", result.Warnings, want)
	}
}

// awaitResult waits until the formatted rows of a statement contain some text, and returns them.
func awaitResult(t *testing.T, c *client.Client, statement, want string) (rows string) {
	t.Helper()
	testkit.Eventually(t, statement+" returns "+want, func() bool {
		result, err := c.Query(t.Context(), client.Query{SQL: statement})
		if err == nil {
			rows = fmt.Sprint(result.Rows)
		}
		return strings.Contains(rows, want)
	})
	return rows
}
