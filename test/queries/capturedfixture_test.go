//go:build unix

package queries

import (
	"database/sql"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	_ "github.com/go-sql-driver/mysql"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
	mysqlsource "github.com/gesta-db/gesta/internal/source/mysql"
	postgressource "github.com/gesta-db/gesta/internal/source/postgres"
	"github.com/gesta-db/gesta/test/servers"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// capture is a database, and a node with captured views of its tables.
type capture struct {
	*fixture
	engine, connector, url string
	upstream               *sql.DB
}

// startCapture starts a node and an empty database. The engine is postgres, mysql or mariadb.
func startCapture(t testing.TB, engine string) *capture {
	c := &capture{engine: engine, connector: "mysql"}
	if engine == "postgres" {
		server, err := servers.StartPostgres("wal_level=logical", "timezone=UTC", "jit=off", "fsync=off")
		servers.Require(t, err)
		t.Cleanup(server.Stop)
		c.connector = engine
		c.url = server.URL
		c.upstream = must(sql.Open("pgx", server.URL))(t)
	} else {
		server, err := servers.StartMySQL(engine, "--default-time-zone=+00:00", "--sql-mode=STRICT_ALL_TABLES,PIPES_AS_CONCAT")
		servers.Require(t, err)
		t.Cleanup(server.Stop)
		c.url = server.URL
		dsn := strings.NewReplacer("mysql://", "", "@", "@tcp(", "/shop", ")/shop").Replace(server.URL)
		c.upstream = must(sql.Open("mysql", dsn))(t)
	}
	t.Cleanup(func() { _ = c.upstream.Close() })
	c.fixture = start(t, node.WithSources(map[string]source.Factory{
		"postgres": func(at source.Environment, s *resource.Source) (source.Connector, error) {
			return postgressource.New(at, s, s.Postgres.URL.Value)
		},
		"mysql": func(at source.Environment, s *resource.Source) (source.Connector, error) {
			return mysqlsource.New(at, s, s.MySQL.URL.Value)
		},
	}))
	c.Client = testcluster.NewClient(t, client.Options{Addrs: []string{c.node.Addr()}, Logger: slog.New(slog.DiscardHandler)})
	return c
}

func (c *capture) exec(statement string) {
	c.t.Helper()
	if _, err := c.upstream.Exec(statement); err != nil {
		c.t.Fatalf("%.300s: %v", statement, err)
	}
}

// follow captures tables into views with history, and waits for their rows. It returns the notes of the apply.
func (c *capture) follow(tables ...string) (notes []string) {
	c.t.Helper()
	text := fmt.Sprintf("{kind: source, name: shop, topic: 'shop.{table}', %s: {url: %q, tables: [%s]}}",
		c.connector, c.url, strings.Join(tables, ", "))
	for _, table := range tables {
		text += fmt.Sprintf("\n---\n{kind: view, name: %[1]s, topic: shop.%[1]s, captured: true, history: true}", table)
	}
	effects, _, err := c.Apply(c.t.Context(), []client.Declarations{{Text: []byte(text)}})
	for _, effect := range must(effects, err)(c.t) {
		notes = append(notes, effect.Notes...)
	}
	for _, table := range tables {
		count := "select count(*) from " + table
		want := must(c.answer(count))(c.t)
		testkit.Eventually(c.t, "the view has the rows of "+table, func() bool {
			result, err := c.Query(c.t.Context(), client.Query{SQL: count})
			return err == nil && normalize(result.Rows) == want && !slices.Contains(result.WarningCodes, "view_incomplete")
		})
	}
	return notes
}

// answer returns the normalized result of a statement in the database.
func (c *capture) answer(statement string) (string, error) {
	rows, err := c.upstream.Query(statement)
	if err != nil {
		return "", err
	}
	defer rows.Close()
	var all [][]any
	for rows.Next() {
		row := make([]any, len(must(rows.Columns())(c.t)))
		targets := make([]any, len(row))
		for i := range row {
			targets[i] = &row[i]
		}
		if err := rows.Scan(targets...); err != nil {
			return "", err
		}
		all = append(all, row)
	}
	return normalize(all), rows.Err()
}

// normalize formats rows regardless of the types that a driver has chosen. Numbers keep 12 digits.
func normalize(rows [][]any) string {
	for _, row := range rows {
		for i, cell := range row {
			switch v := cell.(type) {
			case bool:
				row[i] = map[bool]string{false: "0", true: "1"}[v]
			case time.Time:
				row[i] = strings.TrimSuffix(v.UTC().Format(time.RFC3339Nano), "T00:00:00Z")
			default:
				if n, err := strconv.ParseFloat(format([][]any{{v}}), 64); err == nil {
					row[i] = strconv.FormatFloat(n+0, 'g', 12, 64) // the addition removes the sign of zero
				}
			}
		}
	}
	return format(rows)
}

// differs reports whether a result warns about its statement. Warnings about coverage depend on the machine's load.
func differs(result *client.QueryResult) bool {
	return slices.ContainsFunc(result.WarningCodes, func(code string) bool { return code != "view_incomplete" })
}

// agree checks that a query has the result of a statement in the database, without a warning.
func (c *capture) agree(q client.Query, statement string) {
	c.t.Helper()
	want, err := c.answer(statement)
	if err != nil {
		c.t.Fatalf("%s: %v", statement, err)
	}
	result := c.run(q)
	if got := normalize(result.Rows); got != want || differs(result) {
		c.t.Errorf("%s %v\n got %.500s %q\nwant %.500s", q.SQL, q.Params, got, result.Warnings, want)
	}
}
