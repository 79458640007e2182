package postgres

import (
	"context"
	"fmt"

	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// statementTable implements sqlsink.StatementTable.
type statementTable struct{ *dialect }

// Syntax returns the lexical rules of PostgreSQL.
func (*dialect) Syntax() sqlsink.Syntax { return sqlsink.Syntax{Lowercase: true} }

// StatementTable returns a table that the custom statements write.
func (d *dialect) StatementTable(name string) sqlsink.StatementTable[*session] {
	return statementTable{&dialect{pool: d.pool, plan: d.plan.WithTable(name)}}
}

// Columns returns the column names. It rejects an identity column, because the shadow table would have a sequence of
// its own.
func (t statementTable) Columns(ctx context.Context, s *session) (names []string, obstacle string, err error) {
	results, err := s.run(ctx, query{params: []param{text(t.target())},
		sql: "select attname, attidentity <> '' from pg_attribute where attrelid = to_regclass($1) and attnum > 0 and not attisdropped"})
	if err != nil {
		return nil, "", err
	}
	for _, row := range results[0].Rows {
		if names = append(names, string(row[0])); string(row[1]) == "t" {
			obstacle = "has the identity column " + string(row[0])
		}
	}
	return names, obstacle, nil
}

// CreateShadow creates the shadow table if it is missing.
func (t statementTable) CreateShadow(ctx context.Context, s *session) error {
	_, err := t.runDDL(ctx, s, true, t.copyTable())
	return err
}

// CopyShadow queues the statements that replace the live table's rows.
func (t statementTable) CopyShadow(ctx context.Context, s *session) error {
	if err := t.checkRowSecurity(ctx, s, t.accesses()); err != nil {
		return err
	}
	results, err := s.run(ctx, t.describe())
	if err != nil {
		return err
	}
	var columns []*column
	for _, c := range parseTable(results[0]).columns {
		if !c.generated {
			columns = append(columns, &c)
		}
	}
	s.queue(query{sql: "delete from " + t.live},
		query{sql: fmt.Sprintf("insert into %s (%s) select %[2]s from %s", t.live, joinColumns(columns, "?", ", "), t.target())})
	return nil
}
