package mysql

import (
	"context"
	"fmt"

	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// statementTable implements sqlsink.StatementTable.
type statementTable struct{ *Dialect }

// Syntax returns the lexical rules of MySQL.
func (*Dialect) Syntax() sqlsink.Syntax { return sqlsink.Syntax{MySQL: true} }

// StatementTable returns a table that the custom statements write.
func (d *Dialect) StatementTable(name string) sqlsink.StatementTable[*Session] {
	t := &Dialect{Pool: d.Pool, plan: d.plan.WithTable(name), Database: d.Database}
	if database, _ := sqlsink.SplitName(name); database != "" {
		t.Database = database
	}
	return statementTable{t}
}

// Columns returns the column names.
func (t statementTable) Columns(ctx context.Context, s *Session) (names []string, problem string, err error) {
	live, err := t.read(ctx, s, t.name())
	if err != nil {
		return nil, "", err
	}
	for i := range live.columns {
		names = append(names, live.columns[i].name)
	}
	return names, "", nil
}

// CreateShadow creates the shadow table if it is missing.
func (t statementTable) CreateShadow(ctx context.Context, s *Session) error {
	return s.Run(ctx, t.copyTable()[0])
}

// CopyShadow queues the statements that replace the live table's rows.
func (t statementTable) CopyShadow(ctx context.Context, s *Session) error {
	rebuilt, err := t.read(ctx, s, t.name())
	if err != nil {
		return err
	}
	var columns []*column
	for _, c := range rebuilt.columns {
		if !c.generated {
			columns = append(columns, &c)
		}
	}
	live := t.Qualified(t.live)
	s.Script.Add("delete from " + live)
	s.Script.Add(fmt.Sprintf("insert into %s (%s) select %[2]s from %s", live, joinColumns(columns, "?", ", "), t.target()))
	return nil
}
