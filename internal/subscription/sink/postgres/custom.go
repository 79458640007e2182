package postgres

import (
	"context"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// parameters returns the parameter types of the custom statements, asking the server if they are not cached.
func (l *TxSink) parameters(ctx context.Context, s session) (*[][]column, error) {
	if known := l.paramTypes.Load(); known != nil {
		return known, nil
	}
	var all [][]uint32
	for i, statement := range l.plan.Statements() {
		of, err := s.Conn.Conn().PgConn().Prepare(ctx, "", statement.SQL, nil)
		if err != nil {
			return nil, &failedQuery{err, i + 1}
		}
		if len(of.ParamOIDs) != statement.Args() {
			return nil, &failedQuery{&pgconn.PgError{Code: "08P01", Message: "the number of args does not match the statement; specify one expression for each of $1, $2, …"}, i + 1}
		}
		all = append(all, of.ParamOIDs)
	}
	paramTypes, err := l.types(ctx, s, all)
	if err == nil {
		l.paramTypes.Store(&paramTypes)
	}
	return &paramTypes, err
}

// types looks up the encoding class of each parameter type OID.
func (l *TxSink) types(ctx context.Context, s session, all [][]uint32) ([][]column, error) {
	paramTypes := make([][]column, len(all))
	for i, oids := range all {
		paramTypes[i] = make([]column, len(oids))
		for k, oid := range oids {
			results, err := s.run(ctx, query{sql: "select format_type($1::oid, -1), typcategory = 'A' from pg_type where oid = $1::oid", params: []param{number(oid)}})
			if err != nil {
				return nil, err
			}
			for _, row := range results[0].Rows {
				paramTypes[i][k] = column{cast: string(row[0]), class: classOf(string(row[0]), string(row[1]) == "t")}
			}
		}
	}
	return paramTypes, nil
}

// Reach validates the subscription against the database, using the delivery code. It connects, creates any missing
// tables, runs an empty batch and rolls everything back.
func (l *TxSink) Reach(ctx context.Context) error {
	s, err := l.session(ctx)
	if err != nil {
		return l.failure(err)
	}
	defer s.release()
	return l.failure(l.check(ctx, s))
}

func (l *TxSink) check(ctx context.Context, s session) error {
	results, err := s.run(ctx, append(begin(), l.internalTablesQuery(), l.describe())...)
	if err != nil {
		return err
	}
	if _, err := s.run(ctx, append(l.internalDDL(results[len(results)-2]), query{sql: "select"})...); err != nil {
		return l.addGrantHint(err)
	}
	if l.plan.Custom() {
		_, err := l.parameters(ctx, s)
		return err
	}
	t := parseTable(results[len(results)-1])
	if t.oid == "" {
		if l.to.NoCreate {
			return sqlsink.Missing(l.plan.Table, l.target())
		}
		if results, err = s.run(ctx, append(l.create(l.assumeText()), l.describe())...); err != nil {
			return l.addGrantHint(err)
		}
		t = parseTable(results[len(results)-1])
	}
	return l.tryWrite(ctx, s, t)
}
