//go:build unix

package integration

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
	mysqlsource "github.com/gesta-db/gesta/internal/source/mysql"
	postgressource "github.com/gesta-db/gesta/internal/source/postgres"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// databaseSources returns the option that adds the PostgreSQL and MySQL sources.
func databaseSources() node.Option {
	return node.WithSources(map[string]source.Factory{
		"postgres": func(at source.Environment, s *resource.Source) (source.Connector, error) {
			return postgressource.New(at, s, s.Postgres.URL.Value)
		},
		"mysql": func(at source.Environment, s *resource.Source) (source.Connector, error) {
			return mysqlsource.New(at, s, s.MySQL.URL.Value)
		},
	})
}

// TestCapturedTables checks what a node reports and refuses for a source that captures a real database by a pattern.
func TestCapturedTables(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"postgres", "mariadb"} {
		t.Run(kind, func(t *testing.T) {
			d := startDatabase(t, kind)
			db := d.open(t)
			for _, statement := range []string{
				"create table items (id int primary key)", "insert into items values (1), (2), (3)", "create table secrets (id int primary key)",
			} {
				if _, err := db.Exec(statement); err != nil {
					t.Fatal(err)
				}
			}
			n := testcluster.StartNode(t, databaseSources())
			server := n.Client()
			exclude := func(table string) error {
				const text = "kind: source\nname: shop\ntopic: \"shop.{table}\"\n%s: {url: %q, tables: [\"*\"], exclude_tables: [%s]}"
				_, _, err := server.Apply(t.Context(), []client.Declarations{{Name: "shop.yaml", Text: fmt.Appendf(nil, text, d.sinkName(), d.url, table)}})
				return err
			}
			if err := exclude("secret"); err == nil || !strings.Contains(err.Error(), ".secrets, which would be captured") {
				t.Fatalf("misspelled exclusion: %v", err)
			}
			if err := exclude("secrets"); err != nil {
				t.Fatal(err)
			}
			testkit.Eventually(t, "the status shows the table's snapshot", func() bool {
				all, err := server.Sources(t.Context(), "shop")
				if err != nil || len(all) != 1 || len(all[0].Tables) != 1 {
					return false
				}
				table := all[0].Tables[0]
				return strings.HasSuffix(table.Table, ".items") && table.State == "done" && table.RowsRead == 3 && all[0].Events >= 3
			})
			if _, err := server.DeleteTopicWithEvents(t.Context(), "shop.items", false); client.CodeOf(err) != client.CodeConflict {
				t.Errorf("deleting the topic: %v", err)
			}
		})
	}
}
