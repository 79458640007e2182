package postgres

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
	"github.com/gesta-db/gesta/internal/connector/sqltable/pgtable"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// writtenTables selects the tables and views that the preceding statement has locked for writing. The second column is
// true for those that it does not name in $1, unless a rule or view changes them with its owner's privileges.
const writtenTables = `
with locked as (select c.* from pg_locks join pg_class c on c.oid = relation where pid = pg_backend_pid() and mode = 'RowExclusiveLock')
select oid, not exists (select from unnest($1) name where to_regclass(name) = l.oid) and not exists (select from locked
		where relhasrules and not coalesce(reloptions && '{security_invoker=true,security_invoker=on,security_invoker=1}', false)),
	oid::regclass
from locked l order by 1`

// DescribeStatements has the server parse the custom statements, which shows their parameters and the tables that they
// write. The Detail holds the rules for each statement's parameters.
func (d *Dialect) DescribeStatements(ctx context.Context, s *Session) (*sqlsink.Table, error) {
	var queries []Query
	for _, statement := range d.Plan.Statements {
		named := accessParams(accessesOf(statement.SQL))[:1]
		queries = append(queries, Query{SQL: statement.SQL, custom: statement, parse: true},
			Query{SQL: writtenTables, Params: named}, Query{SQL: "rollback to parsed"})
	}
	parsed, err := s.send(ctx, []Query{{SQL: "savepoint parsed"}}, queries...)
	if err != nil {
		return nil, err
	}
	var tables []string
	var accesses []Access
	queries = nil
	for i, statement := range d.Plan.Statements {
		if len(parsed[3*i].Rows) != statement.Args() {
			const mismatch = "the number of args does not match the statement; specify one expression for each of $1, $2, …"
			return nil, &failedQuery{&pgconn.PgError{Code: "08P01", Message: mismatch}, statement}
		}
		for _, oid := range stringsOf(parsed[3*i]) {
			queries = append(queries, Query{SQL: pgtable.DescribeParameter, Params: []pgtable.Param{pgtable.Text(oid[0])}})
		}
		named := accessesOf(statement.SQL)
		accesses = append(accesses, named...)
		for _, row := range stringsOf(parsed[3*i+1]) {
			tables = append(tables, row[0])
			for k := 0; k < len(named) && row[1] == "t"; k++ {
				accesses = append(accesses, Access{row[2], named[k].Commands})
			}
		}
	}
	d.accesses.Store(&accesses)
	version := versionOf(slices.Compact(slices.Sorted(slices.Values(tables)))...)
	types, err := s.send(ctx, nil, append(queries, Query{SQL: "select " + version})...)
	if err != nil {
		return nil, err
	}
	params := make([][]pgtable.Type, len(d.Plan.Statements))
	for i, statement := range d.Plan.Statements {
		for range statement.Args() {
			var param pgtable.Type
			for _, row := range types[0].Rows {
				param, err = pgtable.ParseParameter(row[0])
			}
			if err != nil {
				return nil, err
			}
			params[i] = append(params[i], param)
			types = types[1:]
		}
	}
	guard := version + " = " + pgtable.Literal(string(types[0].Rows[0][0]))
	return &sqlsink.Table{Table: sqltable.Table{Guard: guard, Detail: params}}, nil
}

// Call queues the custom statements, with each argument encoded for its parameter type.
func (d *Dialect) Call(ctx context.Context, s *Session, w *sqlsink.Work) error {
	if err := d.checkBatchRowSecurity(ctx, s); err != nil {
		return err
	}
	s.Queue(advisoryLock("gesta statements " + w.Lane.Subscription))
	for _, call := range w.Calls {
		q := Query{SQL: call.SQL, custom: call.Statement, Params: make([]pgtable.Param, len(call.Args))}
		for i, arg := range call.Args {
			value, null, err := w.Table.Detail.([][]pgtable.Type)[call.Number][i].Encode(sqltable.Mapped(arg))
			if err != nil {
				return sqlsink.MappingFailure("", err)
			} else if !null {
				q.Params[i].Value = []byte(value)
			}
		}
		s.Queue(q)
	}
	return nil
}

// advisoryLock returns a statement that takes a lock until the transaction ends.
func advisoryLock(name string) Query {
	return Query{SQL: fmt.Sprintf(syntax.Lock, pgtable.Literal(name))}
}
