package mysql

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqllex"
	"github.com/gesta-db/gesta/internal/connector/sqltable/mysqltable"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// CheckTable rejects a table whose engine, keys or triggers would prevent an event from being applied atomically and
// exactly once.
func (d *Dialect) CheckTable(ctx context.Context, s *Session, t *sqlsink.Table) error {
	more, keys := mysqltable.DetailOf(&t.Table), d.plan.KeyNames()
	switch {
	case more.TableType != "BASE TABLE":
		return d.configFailure("%s is a view; specify the underlying table", t.Quoted)
	case more.Engine != storageEngine:
		return d.configFailure("%s uses the non-transactional engine %s; run: ALTER TABLE %[1]s ENGINE=InnoDB", t.Quoted, more.Engine)
	}
	for _, key := range keys {
		if f := t.Find(key); f != nil && (mysqltable.TypeOf(f).Kind() == tabledef.Float || mysqltable.TypeOf(f).Name == "bit") {
			return d.configFailure("key column %s has type %s, which does not compare values exactly; use another column or type", f.Quoted, f.Type)
		}
	}
	if !slices.ContainsFunc(slices.Collect(maps.Values(more.Unique)), func(index []string) bool { return sameNames(index, keys) }) {
		return d.configFailure("%s has no unique index on exactly the key columns %s; run: ALTER TABLE %[1]s ADD PRIMARY KEY (%[2]s)",
			t.Quoted, strings.Join(keys, ", "))
	}
	bodies := map[string]string{}
	for name, body := range more.Triggers {
		bodies["trigger "+mysqltable.Quote(name)] = body
	}
	return d.checkTransactional(ctx, s, bodies)
}

// configFailure returns a failure that an operator must fix in the definition or on the server.
func (d *Dialect) configFailure(format string, args ...any) *subscription.Failure {
	return &subscription.Failure{Fault: subscription.FaultSink, Table: d.plan.Table, Message: fmt.Sprintf(format, args...)}
}

// storageEngine is the storage engine that supports rollback. With any other, a failed batch would be partially
// applied.
const storageEngine = "InnoDB"

// sameNames reports whether an index consists of the key columns.
func sameNames(index, keys []string) bool {
	return len(index) == len(keys) && !slices.ContainsFunc(index, func(name string) bool {
		return !slices.ContainsFunc(keys, func(key string) bool { return strings.EqualFold(key, name) })
	})
}

// checkTransactional rejects SQL that refers to a non-transactional table. The keys of the map say where it is from.
func (d *Dialect) checkTransactional(ctx context.Context, s *Session, statements map[string]string) error {
	if len(statements) == 0 {
		return nil
	}
	rows, err := s.Select(ctx, fmt.Sprintf(`select table_name, engine from information_schema.tables
		where table_schema = %s and table_type = 'BASE TABLE' and engine <> '%s'`, mysqltable.Text(d.Database), storageEngine))
	for _, row := range rows {
		names := func(t sqllex.Token) bool { return t.IsName() && strings.EqualFold(t.Text, row[0]) }
		for _, who := range slices.Sorted(maps.Keys(statements)) {
			if slices.ContainsFunc(syntax.Scan(statements[who]), names) {
				return d.configFailure("%s refers to table %s, which uses the non-transactional engine %s; run: "+
					"ALTER TABLE %[2]s ENGINE=InnoDB", who, d.Qualified(row[0]), row[1])
			}
		}
	}
	return err
}
