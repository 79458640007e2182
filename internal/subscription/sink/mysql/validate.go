package mysql

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/subscription"
)

// validateTable rejects a table whose engine, keys or triggers would prevent an event from being applied atomically and
// exactly once.
func (d *Dialect) validateTable(ctx context.Context, s *Session, t *table) error {
	switch {
	case !t.exists:
		return nil
	case t.view:
		return d.configFailure("%s is a view; specify the underlying table", d.target())
	case t.engine != storageEngine:
		return d.configFailure("%s uses the non-transactional engine %s; run: ALTER TABLE %[1]s ENGINE=InnoDB",
			d.target(), t.engine)
	}
	var keys []string
	for _, k := range d.plan.Keys {
		keys = append(keys, strings.ToLower(k.Name))
		if c := t.find(k.Name); c != nil && (c.class == float || strings.HasPrefix(c.declaredType, "bit")) {
			return d.configFailure("key column %s has type %s, which does not compare values exactly; "+
				"use another column or type", Quote(k.Name), c.declaredType)
		}
	}
	t.keyIsPrimary = sameNames(t.unique["PRIMARY"], keys)
	found := func(index []string) bool { return sameNames(index, keys) }
	if !slices.ContainsFunc(slices.Collect(maps.Values(t.unique)), found) {
		return d.configFailure("%s has no unique index on exactly the key columns %s; run: "+
			"ALTER TABLE %[1]s ADD PRIMARY KEY (%[2]s)",
			d.target(), strings.Join(keys, ", "))
	}
	t.otherUnique = len(t.unique) > 1
	for name, trigger := range t.triggers {
		if err := d.checkTransactional(ctx, s, "trigger "+Quote(name), trigger); err != nil {
			return err
		}
	}
	return nil
}

// configFailure returns a failure that an operator must fix in the definition or on the server.
func (d *Dialect) configFailure(format string, args ...any) *subscription.Failure {
	return &subscription.Failure{Fault: subscription.FaultSink, Table: d.plan.Table, Message: fmt.Sprintf(format, args...)}
}

// storageEngine is the storage engine that supports rollback. With any other, a failed batch would be partially
// applied.
const storageEngine = "InnoDB"

func sameNames(index, keys []string) bool {
	if len(index) != len(keys) {
		return false
	}
	for _, name := range index {
		if !slices.Contains(keys, strings.ToLower(name)) {
			return false
		}
	}
	return true
}

// checkTransactional rejects a statement that refers to a non-transactional table.
func (d *Dialect) checkTransactional(ctx context.Context, s *Session, who, statement string) error {
	results, err := s.Query(ctx, fmt.Sprintf(`select table_name, engine from information_schema.tables
		where table_schema = %s and table_type = 'BASE TABLE' and engine <> '%s'`, Text(d.Database), storageEngine))
	if err != nil {
		return err
	}
	for _, row := range results[0] {
		name := row[0].String
		wholeWord := regexp.MustCompile(`(?i)(^|[^\pL\pN_$])` + regexp.QuoteMeta(name) + `($|[^\pL\pN_$])`)
		if wholeWord.MatchString(statement) {
			return d.configFailure("%s refers to table %s, which uses the non-transactional engine %s; run: "+
				"ALTER TABLE %[2]s ENGINE=InnoDB",
				who, d.Qualified(name), row[1].String)
		}
	}
	return nil
}
