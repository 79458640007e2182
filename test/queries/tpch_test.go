//go:build unix

package queries

import (
	"os"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
)

// TestTPCH compares the 22 queries of TPC-H, over a schema with char(n), with PostgreSQL.
func TestTPCH(t *testing.T) {
	t.Parallel()
	c := startCapture(t, "postgres")
	c.exec(string(must(os.ReadFile("testdata/tpch-tables.sql"))(t)))
	c.follow("region", "nation", "supplier", "customer", "part", "partsupp", "orders", "lineitem")
	queries := strings.Split(string(must(os.ReadFile("testdata/tpch-queries.sql"))(t)), ";\n\n")
	if len(queries) != 22 {
		t.Fatalf("got %d queries, want 22", len(queries))
	}
	for i, query := range queries {
		if want := must(c.answer(query))(t); want == "" || want == "<nil>" {
			t.Errorf("query %d selects no rows, so it proves nothing", i+1)
		}
		c.agree(client.Query{SQL: query}, query)
		c.agree(client.Query{SQL: query, Typed: true}, query)
	}
	// Query 19 repeats its join in each branch of an OR, which also compares columns of char(n).
	c.wantPlan("partkey=?)", queries[18])
}
