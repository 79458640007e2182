package postgres

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/mirror"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	sink "github.com/gesta-db/gesta/internal/subscription/sink/postgres"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink/sqlsinktest"
)

func TestMirrorRowSecurity(t *testing.T) {
	admin := fresh(t)
	role := fmt.Sprint("writer", serial)
	admin.exec(fmt.Sprintf(`create role %s login; create table t (id text primary key, n int); grant all on t to %[1]s;
		alter table t enable row level security`, role))
	opened, err := new(sink.Pools).OpenDialect(definition(resource.Table{Mirror: true}), strings.Replace(admin.url, "postgres@", role+"@", 1))
	if err != nil {
		t.Fatal(err)
	}
	defer opened.Close()
	d := &dialect{Dialect: opened}
	check := func() error {
		s, err := d.Connect(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer s.Release()
		table, err := d.Describe(t.Context(), s, mirror.Name{Schema: "public", Table: "t"})
		if err != nil {
			t.Fatal(err)
		}
		return d.SuspendTriggers(t.Context(), s, []*mirror.Table{table})
	}
	for _, step := range []struct{ sql, hides string }{
		{"select", "SELECT"},
		{"create policy admin on t to postgres using (true); create policy few on t using (n > 5)", "SELECT"},
		{"create policy s on t for select using (true)", "UPDATE"},
		{"create policy u on t for update to " + role + " using (true)", "DELETE"},
		{"create policy everything on t using (true)", ""},
		{"create policy r on t as restrictive for update using (n > 5)", "UPDATE"},
		{"alter role " + role + " bypassrls", ""},
	} {
		admin.exec(step.sql)
		if err := check(); step.hides == "" && err != nil {
			t.Errorf("%s: %v", step.sql, err)
		} else if step.hides != "" && !strings.Contains(sqlsinktest.WantFailure(t, err, subscription.FaultSink, "").Message, step.hides) {
			t.Errorf("%s: got %v, want %s", step.sql, err, step.hides)
		}
	}
}
