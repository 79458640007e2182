package postgres

import (
	"context"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqltable/pgtable"
	"github.com/gesta-db/gesta/internal/mirror"
	"github.com/gesta-db/gesta/internal/subscription"
	sink "github.com/gesta-db/gesta/internal/subscription/sink/postgres"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// Describe implements mirror.Schema.
func (*dialect) Describe(ctx context.Context, s *sink.Session, name mirror.Name) (*mirror.Table, error) {
	quoted := pgtable.Text(pgtable.QuoteName(name))
	result, err := s.Flush(ctx, sink.Query{SQL: pgtable.DescribeTable, Params: []pgtable.Param{quoted, quoted}})
	if err != nil || len(result.Rows) == 0 {
		return nil, err
	}
	return pgtable.ParseTable(name, result.Rows[0][0])
}

// Identify implements mirror.Schema.
func (*dialect) Identify(ctx context.Context, s *sink.Session, names []mirror.Name) ([]sqlsink.TableID, error) {
	result, err := s.Flush(ctx, sink.Query{Params: []pgtable.Param{texts(quoteNames(names))},
		SQL: "select to_regclass(name)::oid from unnest($1) with ordinality t(name, n) order by n"})
	if err != nil {
		return nil, err
	}
	ids := make([]sqlsink.TableID, len(names))
	for i, row := range result.Rows {
		ids[i] = sink.TableID(row[0])
	}
	return ids, nil
}

// versionsSQL returns the versions of the catalog rows that a mirror depends on.
const versionsSQL = `
select concat(o, 0::money, (select relhasrules from pg_class where oid = o),
	array(select xmin::text from pg_attribute where attrelid = o and attnum > 0 order by attnum),
	array(select indexrelid || ' ' || xmin::text from pg_index where (indisunique or indisexclusion)
		and indrelid = any(o || array(select relid::oid from pg_partition_tree(o))) order by 1))
from unnest($1) with ordinality t(name, n), cast(to_regclass(name) as oid) o order by n`

// Pin implements mirror.Schema. It takes the lock that any write takes.
func (*dialect) Pin(ctx context.Context, s *sink.Session, names []mirror.Name) (versions []string, err error) {
	quoted := quoteNames(names)
	s.Queue(sink.Query{SQL: "lock table only " + strings.Join(quoted, ", only ") + " in row exclusive mode"})
	result, err := s.Flush(ctx, sink.Query{SQL: versionsSQL, Params: []pgtable.Param{texts(quoted)}})
	if code := sqlState(err); code == "42P01" || code == "3F000" {
		return nil, subscription.ErrCheckpointConflict
	} else if err != nil {
		return nil, err
	}
	for _, row := range result.Rows {
		versions = append(versions, string(row[0]))
	}
	return versions, nil
}

func quoteNames(names []mirror.Name) (quoted []string) {
	for _, name := range names {
		quoted = append(quoted, pgtable.QuoteName(name))
	}
	return quoted
}
