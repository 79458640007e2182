package compat

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// viewsWithHistory has the shapes that everyView lacks.
const viewsWithHistory = `
{kind: view, name: past, topic: orders, history: true, columns: {total: data.total}, indexes: [[total]], search: [total]}
---
kind: view
name: counted
topic: orders
columns: {n: {type: integer, initial: 0}}
rules: [{create: true, set: {n: row.n + 1}}]`

// viewFile describes the file of the views without its rows. A rebuild changes its Path, or the ID of a table.
type viewFile struct {
	Path string
	// Schema has the text of each object, and the ID, the definition and the fields that prevent a rebuild of each table.
	Schema []string
}

// serveViews has a program run a script on a directory, and returns the file once all views are ready.
func serveViews(t *testing.T, program, dir string, script ...exchange) viewFile {
	s := openSession(t, program, inProcess, dir)
	s.serveTallies()
	s.mustPlay(script)
	ctx, cancel := context.WithTimeout(t.Context(), 5*testTimeout)
	defer cancel()
	c := dial(t, s.p.grpc)
	until(t, ctx, "the views are ready", func() bool { // a view is not ready while it needs a rebuild
		all, _, err := c.Views(ctx, "")
		return err == nil && !slices.ContainsFunc(all, func(v client.ViewStatus) bool { return v.State != "ready" })
	})
	s.mustPlay([]exchange{sqlCommand("select count(*) from orders, lines, history, tallies, past, counted")})
	s.p.stop(t)

	file := viewFile{Path: (&notes{t: t, data: filepath.Join(dir, "data")}).database()}
	conn, err := sqlite.OpenReadOnly(file.Path)
	must(t, err)
	defer conn.Close()
	const sql = `select sql from sqlite_schema where sql is not null union all
		select id || ' ' || definition from "@tables" union all
		select t.id || ' ' || p.key from "@tables" t, json_each(progress) p
			where p.key in ('corrected', 'int64_text', 'zone_names') and p.value
		order by 1`
	must(t, conn.Query(sql, func(row *sqlite.Stmt) error {
		file.Schema = append(file.Schema, row.Column(0).Text())
		return nil
	}))
	return file
}

// TestViewsAreNotRebuilt has the release and the current code take turns to write the views. Neither may rebuild a table
// of the other, and both must create the same schema.
func TestViewsAreNotRebuilt(t *testing.T) {
	t.Parallel()
	forEachReleaseThat(t, release.hasBuilds, func(t *testing.T, r release) {
		dir := t.TempDir()
		write := []exchange{
			command(`append orders/o-9 Placed {"total":1,"items":[{"sku":"pen"}]}`),
			jsonCommand("transact -").with(addToBoth),
		}
		takeTurn := func(program string) viewFile { return serveViews(t, program, dir, write...) }
		serveViews(t, r.binary(t), dir, slices.Concat(write, []exchange{apply(everyView+"---"+viewsWithHistory, "")})...)

		var schemas [][]string
		for _, programs := range [][2]string{{r.binary(t), current(t)}, {current(t), r.binary(t)}} {
			creator, other := programs[0], programs[1]
			must(t, os.RemoveAll(filepath.Join(dir, "data", "views")))
			created := takeTurn(creator)
			for _, program := range []string{other, creator} {
				if diff := cmp.Diff(created, takeTurn(program)); diff != "" {
					t.Fatalf("%s has changed the file that %s created (-before +after):\n%s", program, creator, diff)
				}
			}
			schemas = append(schemas, created.Schema)
		}
		if diff := cmp.Diff(schemas[0], schemas[1]); diff != "" {
			t.Errorf("the current code creates another schema (-release +current):\n%s", diff)
		}
	})
}
