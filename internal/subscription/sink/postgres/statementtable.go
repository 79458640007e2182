package postgres

import (
	"context"
	"fmt"

	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// statementTable implements sqlsink.StatementTable.
type statementTable struct{ *Dialect }

// Syntax returns the lexical rules of PostgreSQL.
func (*Dialect) Syntax() sqlsink.Syntax { return sqlsink.Syntax{Lowercase: true} }

// StatementTable returns a table that the custom statements write.
func (d *Dialect) StatementTable(name string) sqlsink.StatementTable[*Session] {
	return statementTable{&Dialect{pool: d.pool, Plan: d.Plan.WithTable(name)}}
}

// Columns returns the column names. It rejects an identity column, because the shadow table would have a sequence of
// its own.
func (t statementTable) Columns(ctx context.Context, s *Session) (names []string, problem string, err error) {
	results, err := s.Run(ctx, Query{Params: []Param{Text(t.target())},
		SQL: "select attname, attidentity <> '' from pg_attribute where attrelid = to_regclass($1) and attnum > 0 and not attisdropped"})
	if err != nil {
		return nil, "", err
	}
	for _, row := range results[0].Rows {
		if names = append(names, string(row[0])); string(row[1]) == "t" {
			problem = "has the identity column " + string(row[0])
		}
	}
	return names, problem, nil
}

// CreateShadow creates the shadow table if it is missing.
func (t statementTable) CreateShadow(ctx context.Context, s *Session) error {
	_, err := t.runDDL(ctx, s, true, t.copyTable())
	return err
}

// CopyShadow queues the statements that replace the live table's rows.
func (t statementTable) CopyShadow(ctx context.Context, s *Session) error {
	if err := t.CheckRowSecurity(ctx, s, t.accesses()); err != nil {
		return err
	}
	results, err := s.Run(ctx, t.describe())
	if err != nil {
		return err
	}
	var columns []*column
	for _, c := range parseTable(results[0]).columns {
		if !c.generated {
			columns = append(columns, &c)
		}
	}
	s.Queue(Query{SQL: "delete from " + t.live},
		Query{SQL: fmt.Sprintf("insert into %s (%s) select %[2]s from %s", t.live, joinColumns(columns, "?", ", "), t.target())})
	return nil
}
