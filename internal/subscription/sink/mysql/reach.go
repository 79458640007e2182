package mysql

import (
	"context"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
	"github.com/gesta-db/gesta/internal/connector/sqltable/mysqltable"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// Check has the server prepare the statements that create tables and write rows. It executes none of them.
func (d *Dialect) Check(ctx context.Context, s *Session, t *sqlsink.Table, missing []sqlsink.Definition) error {
	all := append(d.InternalDDL(nil, s.Info.MariaDB), addColumns(t, missing)...)
	if t.Exists {
		if err := d.CheckTable(ctx, s, t); err != nil {
			return err
		}
		fields := sqlsink.NewRows(d.plan, t, d.plan.ColumnNames()).Trial(filter.Null).Fields
		where := " where " + fields[0].Quoted + " = 0"
		all = append(all, "insert into "+t.Quoted+" ("+sqltable.List(fields)+") values ("+sqltable.Join(fields, "null", ", ")+")",
			"update "+t.Quoted+" set "+sqltable.Join(fields, "{} = null", ", ")+where, "delete from "+t.Quoted+where)
	} else if found, err := s.Select(ctx, "select 1 from information_schema.schemata where schema_name = "+mysqltable.Text(d.Database)); err != nil {
		return err
	} else if len(found) == 0 {
		return d.configFailure("database %s does not exist, or user %s cannot access it", mysqltable.Quote(d.Database), mysqltable.Text(d.Pool.User))
	}
	return s.PrepareAll(ctx, all)
}

// PrepareAll has the server validate statements without executing them.
func (s *Session) PrepareAll(ctx context.Context, statements []string) error {
	_, err := s.prepare(ctx, statements)
	return err
}

// prepare is like PrepareAll, but also returns the index of the statement that failed. It takes one round trip.
func (s *Session) prepare(ctx context.Context, statements []string) (failed int, err error) {
	script := "select 1"
	for _, statement := range statements {
		script += "; set @gesta = " + mysqltable.Text(statement) + "; prepare gesta from @gesta; deallocate prepare gesta; select 1"
	}
	results, err := s.Query(ctx, script)
	return min(max(len(results), 1), len(statements)) - 1, err
}
