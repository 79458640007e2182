package compat

import (
	"context"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/node/viewnode"
	"github.com/gesta-db/gesta/internal/view"
	"github.com/gesta-db/gesta/internal/view/maintain"
	"github.com/gesta-db/gesta/internal/view/sqlite"
	"github.com/gesta-db/gesta/test/testcluster"
)

// ask returns the last value that a statement reads from the file of the views.
func (n *notes) ask(sql string) (value string) {
	conn, err := sqlite.OpenReadOnly(n.database())
	must(n.t, err)
	defer conn.Close()
	must(n.t, conn.Query(sql, func(row *sqlite.Stmt) error {
		value = row.Column(0).Text()
		return nil
	}))
	return value
}

// changeUntil has the current code change the view in small batches, and stops it once a condition is true of the file.
func (n *notes) changeUntil(fields string, pause time.Duration, condition string) {
	t := n.t
	config := testcluster.DefaultConfig(t)
	config.Data = n.data
	start := func(h *node.ViewHost) (node.ViewService, error) {
		return viewnode.StartWith(h, view.Sizes{Batching: maintain.Batching{LargePages: 1, StepRows: 1, Pause: pause}})
	}
	server := testcluster.NewNode(t, config, node.WithViews(start), node.WithFS(vfs.OS()))
	server.Start()
	defer server.Stop()
	definition := "{kind: view, name: notes, topic: notes, split: data, columns: {text: item}, " + fields + "}"
	gesta(t, server.Addr(), definition, "apply", "-")
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	until(t, ctx, condition, func() bool { return n.ask("select exists (select 1 from "+condition+")") == "1" })
}

// TestHiddenTablesDoNotSurviveRollback rolls back at each stage of a change in batches. The release must keep the file,
// and erase a stream from all of it.
func TestHiddenTablesDoNotSurviveRollback(t *testing.T) {
	t.Parallel()
	const hasEntries = "dbstat where name glob '@* entries' and ncell > 0"
	stages := map[string]struct {
		fields, condition string
		pause             time.Duration
	}{
		"building an index": {"indexes: [[revision, text]]", hasEntries, time.Hour},
		"building search":   {"search: [text]", "dbstat where name glob '@*_search_content' and ncell > 0", time.Hour},
		"dropping a table":  {"types: [Set]", hasEntries, time.Hour},
		"built":             {"indexes: [[revision, text]], search: [text]", "sqlite_schema where name = 'notes_search'", 0},
	}
	forEachReleaseThat(t, before06(release.hasViews), func(t *testing.T, r release) {
		for name, stage := range stages {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				n, p := newNotes(t, r.binary(t))
				p.stop(t)
				database := n.database()
				const hasNumericKey = "sqlite_schema where name glob '* numeric key'"
				if n.ask("select count(*) from "+hasNumericKey) == "0" { // its build would precede that of the stage
					n.changeUntil("indexes: [[text]]", 0, hasNumericKey)
				}
				n.changeUntil(stage.fields, stage.pause, stage.condition)
				hasTokenizer := n.ask(`select identity like '%tokenizer%' from "@file"`) == "1"

				p = serve(t, r.binary(t), n.data)
				n.erase(p)
				n.advance(p)
				p.stop(t)
				if got := n.ask("pragma integrity_check"); got != "ok" {
					t.Errorf("the file is not intact: %s", got)
				}
				if got := n.ask(`select count(*) from "@tables"`); got != "1" {
					t.Errorf("the file has %s tables, want 1", got)
				}
				lacksTokenizer := n.ask(`select identity like '%tokenizer%' from "@file"`) == "0" // as release 0.4 does
				if n.database() != database && !(hasTokenizer && lacksTokenizer) {
					t.Error("the views were rebuilt")
				}
			})
		}
	})
}
