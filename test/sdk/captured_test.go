//go:build unix

package sdk

import (
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	_ "github.com/jackc/pgx/v5/stdlib"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/servers"
	"github.com/gesta-db/gesta/test/testkit"
)

const (
	parcelTable = `
create table parcels (id int primary key, mode char(6), sent date, scanned timestamp, hash bytea, days date[], fees numeric[]);
insert into parcels values (1, 'air', '2026-01-10', '2026-01-10 09:00', 'hi', '{2026-01-10,null}', '{{0.10},{12345678901234567.89}}'),
	(2, 'road', '2026-01-11', '2026-01-11', null, null, null)`
	parcelResources = `
{kind: source, name: shop, topic: parcels, postgres: {url: %q, tables: [parcels]}}
---
{kind: view, name: parcels, topic: parcels, captured: true}`
)

// testCapturedColumns has each SDK and adapter filter a captured view by the values of its language.
func testCapturedColumns(t *testing.T, sdks []sdk) {
	addr := captureParcels(t)
	forEach(t, sdks, func(t *testing.T, s sdk) {
		switch s.name {
		case "python": // only the environment of the tools has SQLAlchemy
			copyFiles(t, s.dir, "test/sdk/testdata/captured.py.txt")
			cmd := s.command(root+"/bin/.sdk/venv/bin/python", "-B", "captured.py", addr)
			run(t, withEnv(cmd, "PYTHONPATH="+root+"/sdk/python/src", "PYTHONPYCACHEPREFIX="+root+"/bin/.sdk/pycache"))
		case "typescript":
			copyFiles(t, s.dir, "test/sdk/testdata/captured.mjs.txt")
			for _, library := range []string{"node_modules/kysely", "node_modules/drizzle-orm"} {
				link := filepath.Join(s.dir, library)
				if err := os.Symlink(filepath.Join(root, "bin/.sdk/tree/sdk/typescript", library), link); err != nil {
					t.Fatal(err)
				}
				defer os.Remove(link)
			}
			run(t, withEnv(s.command("node", "captured.mjs"), "GESTA_ADDR="+addr))
		case "java":
			testkit.Long(t, "compiles a program")
			run(t, withEnv(s.command("java", "-cp", "lib/*", root+"/test/sdk/testdata/Captured.java"), "GESTA_ADDR="+addr))
		}
	})
}

// captureParcels returns the address of a node whose view parcels has the rows of parcelTable.
func captureParcels(t *testing.T) string {
	postgres, err := servers.StartPostgres("wal_level=logical", "fsync=off")
	servers.Require(t, err)
	t.Cleanup(postgres.Stop)
	upstream, err := sql.Open("pgx", postgres.URL)
	if err != nil {
		t.Fatal(err)
	}
	defer upstream.Close()
	if _, err := upstream.Exec(parcelTable); err != nil {
		t.Fatal(err)
	}
	addr, _ := startServer(t)
	c, err := client.New(client.Options{Addrs: []string{addr}, Timeout: testkit.Timeout})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, _, err := c.Apply(t.Context(), []client.Declarations{{Text: fmt.Appendf(nil, parcelResources, postgres.URL)}}); err != nil {
		t.Fatal(err)
	}
	testkit.Eventually(t, "the view has both rows", func() bool {
		result, err := c.Query(t.Context(), client.Query{SQL: "select id from parcels"})
		return err == nil && len(result.Rows) == 2
	})
	return addr
}
