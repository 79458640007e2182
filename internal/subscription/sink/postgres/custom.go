package postgres

import (
	"context"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// parameters returns the parameter types of the custom statements, asking the server if they are not cached.
func (d *Dialect) parameters(ctx context.Context, s *Session) (*[][]column, error) {
	if known := d.paramTypes.Load(); known != nil {
		return known, nil
	}
	var all [][]uint32
	for i, statement := range d.Plan.Statements() {
		of, err := s.Conn.Conn().PgConn().Prepare(ctx, "", statement.SQL, nil)
		if err != nil {
			return nil, &failedQuery{err, i + 1}
		}
		if len(of.ParamOIDs) != statement.Args() {
			return nil, &failedQuery{&pgconn.PgError{Code: "08P01", Message: "the number of args does not match the statement; specify one expression for each of $1, $2, …"}, i + 1}
		}
		all = append(all, of.ParamOIDs)
	}
	paramTypes, err := d.types(ctx, s, all)
	if err == nil {
		d.paramTypes.Store(&paramTypes)
	}
	return &paramTypes, err
}

const describeType = "select " + typeColumns + ", t.typtype = 'd' from pg_type t" + JoinBaseType + " where t.oid = $1::oid"

// types looks up the encoding class of each parameter type OID.
func (d *Dialect) types(ctx context.Context, s *Session, all [][]uint32) ([][]column, error) {
	paramTypes := make([][]column, len(all))
	for i, oids := range all {
		paramTypes[i] = make([]column, len(oids))
		for k, oid := range oids {
			results, err := s.Run(ctx, Query{SQL: describeType, Params: []Param{number(oid)}})
			if err != nil {
				return nil, err
			}
			for _, row := range results[0].Rows {
				c := parseType(row)
				if c.class == document && string(row[len(row)-1]) == "t" {
					c.class = plain // a domain over a JSON type receives the value's text unchanged
				}
				paramTypes[i][k] = c
			}
		}
	}
	return paramTypes, nil
}

// PrepareCalls returns the function that queues the custom statements. It reads their parameter types first if they are
// not cached.
func (d *Dialect) PrepareCalls(ctx context.Context, s *Session) (_ sqlsink.Caller, ended bool, err error) {
	if err := d.checkBatchRowSecurity(ctx, s); err != nil {
		return nil, false, err
	}
	paramTypes := d.paramTypes.Load()
	if ended = paramTypes == nil; ended {
		s.Rollback()
		paramTypes, err = d.parameters(ctx, s)
	}
	return func(_ context.Context, w *sqlsink.Work) error {
		s.Queue(Query{SQL: "select pg_advisory_xact_lock(hashtextextended($1, 0))", Params: []Param{Text("gesta statements " + w.Subscription)}})
		return queueCalls(s, w.Calls, *paramTypes)
	}, ended, err
}

// queueCalls queues custom statements, with each argument encoded for its parameter type.
func queueCalls(s *Session, calls []sqlsink.Call, paramTypes [][]column) error {
	for _, call := range calls {
		q := Query{SQL: call.SQL, custom: call.Number() + 1}
		for i, arg := range call.Args {
			value, null, err := paramTypes[call.Number()][i].write(arg)
			if err != nil {
				return err
			}
			p := Param{}
			if !null {
				p.value = []byte(value)
			}
			q.Params = append(q.Params, p)
		}
		s.Queue(q)
	}
	return nil
}
