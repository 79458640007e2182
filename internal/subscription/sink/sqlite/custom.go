package sqlite

import (
	"context"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
	"github.com/gesta-db/gesta/internal/connector/sqltable/sqlitetable"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// DescribeStatements returns an empty description, because SQLite's parameters have no types.
func (*Dialect) DescribeStatements(context.Context, *Session) (*sqlsink.Table, error) {
	return &sqlsink.Table{}, nil
}

// Call runs the custom statements. The file's lock excludes the other lanes.
func (d *Dialect) Call(ctx context.Context, s *Session, w *sqlsink.Work) (err error) {
	plain := &sqlitetable.Type{}
	for _, call := range w.Calls {
		args := make([]any, len(call.Args))
		for i, arg := range call.Args {
			if args[i], err = plain.Encode(sqltable.Mapped(arg)); err != nil {
				return sqlsink.MappingFailure("", err)
			}
		}
		if _, err := d.run(ctx, s, call.SQL, args...); err != nil {
			return call.Failed(err)
		}
	}
	return nil
}

// tryCalls has SQLite compile each custom statement with its number of arguments.
func (d *Dialect) tryCalls(ctx context.Context, s *Session) error {
	for _, statement := range d.plan.Statements {
		if _, err := s.query(ctx, "explain "+statement.SQL, make([]any, statement.Args())...); err != nil {
			return statement.Failed(failure(err, false))
		}
	}
	return nil
}
