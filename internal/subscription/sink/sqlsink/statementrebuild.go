package sqlsink

import (
	"context"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// A rebuild of custom statements has a shadow table for each table into which they insert, and runs the statements with
// the names replaced. Shadow tables have no triggers, and no foreign keys refer to them, so live tables that have
// either cannot be rebuilt.

// StatementTable is a table that custom statements write.
type StatementTable[C Conn] interface {
	// Inspect and Shadow are the same as in Rebuilds.
	Inspect(ctx context.Context, c C) (*Relation, error)
	Shadow(name string)
	// Columns is called after Inspect. It returns the table's column names, or why it cannot be rebuilt.
	Columns(ctx context.Context, c C) (names []string, problem string, err error)
	// CreateShadow creates the shadow table, with the live table's keys and defaults, if it is missing. No transaction
	// is open before or after the call.
	CreateShadow(ctx context.Context, c C) error
	// CopyShadow replaces the live table's rows with those of the shadow table, in the transaction of the switch.
	CopyShadow(ctx context.Context, c C) error
	// DropShadow is the same as in Rebuilds.
	DropShadow(ctx context.Context, c C) error
}

// shadowTables holds the state of a sink that fills shadow tables.
type shadowTables[C Conn] struct {
	// live names the tables of custom statements, and tables holds their shadow tables.
	live   []string
	tables []StatementTable[C]
	// redirectErr is set if the statements could not be redirected. They must not run.
	redirectErr error
}

// redirectStatements makes the custom statements write shadow tables.
func (s *Sink[C]) redirectStatements(name string) {
	x := s.dialect.Syntax()
	s.shadow.live, s.shadow.redirectErr = s.plan.statementTables(x)
	for i, table := range s.shadow.live {
		t := s.dialect.StatementTable(table)
		t.Shadow(shadowName(name, i))
		s.shadow.tables = append(s.shadow.tables, t)
	}
	for _, statement := range s.plan.all {
		statement.SQL = x.redirect(statement.SQL, s.shadow.live, name)
	}
}

// statementsRebuildable implements Rebuildable for custom statements.
func (s *Sink[C]) statementsRebuildable(ctx context.Context) (notes []string, err error) {
	tables, redirectErr := s.plan.statementTables(s.dialect.Syntax())
	if redirectErr == nil {
		err = s.WithConn(ctx, func(c C) error {
			err := s.checkStatementTables(ctx, c, tables)
			if errs.CodeOf(err) == errs.Invalid {
				redirectErr = err
			}
			return err
		})
	}
	if redirectErr != nil {
		return nil, errs.New(errs.Invalid, "%w; instead, pause the subscription, empty its tables and restart it with --emptied", redirectErr)
	}
	return []string{"all rows of these tables will be replaced: " + strings.Join(tables, ", ")}, err
}

// checkStatementTables returns an Invalid error if one of the tables cannot be rebuilt. It leaves no transaction open.
func (s *Sink[C]) checkStatementTables(ctx context.Context, c C, tables []string) error {
	for _, table := range tables {
		problem, err := inspectStatementTable(ctx, c, s.dialect.StatementTable(table), tables)
		if c.Rollback(); err != nil {
			return err
		}
		if problem != "" {
			return errs.New(errs.Invalid, "table %s %s", table, problem)
		}
	}
	return nil
}

// inspectStatementTable returns why t, which is one of tables, cannot be rebuilt, or "".
func inspectStatementTable[C Conn](ctx context.Context, c C, t StatementTable[C], tables []string) (problem string, err error) {
	switch r, err := t.Inspect(ctx, c); {
	case err != nil:
		return "", err
	case r == nil:
		return "does not exist", nil
	case !r.BaseTable:
		return "is not a base table", nil
	case r.Triggers != "":
		return "has triggers: " + r.Triggers, nil
	case r.ReferencedBy != "":
		return "is referenced by a foreign key of " + r.ReferencedBy, nil
	}
	columns, problem, err := t.Columns(ctx, c)
	if i := slices.IndexFunc(columns, func(name string) bool { return indexOfTable(tables, name) >= 0 }); i >= 0 {
		return "has a column with the same name as table " + columns[i], nil
	}
	return problem, err
}

// createShadows creates the missing shadow tables of custom statements. It checks the live tables again, because a
// rebuild starts over when the statements change.
func (s *Sink[C]) createShadows(ctx context.Context, c C) error {
	if err := s.checkStatementTables(ctx, c, s.shadow.live); err != nil {
		return err
	}
	for _, t := range s.shadow.tables {
		if err := t.CreateShadow(ctx, c); err != nil {
			return err
		}
	}
	return nil
}
