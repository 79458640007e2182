package sqlsink

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/connector/sqllex"
)

// A rebuild of custom statements has a shadow table for each table into which they insert, and runs the statements with
// the names replaced. Shadow tables have no triggers, and no foreign keys refer to them, so live tables that have
// either cannot be rebuilt.

// redirectStatements makes the custom statements write shadow tables. It replaces each name that is that of one of
// their tables.
func (s *Sink[S]) redirectStatements(rebuild string) *shadowTables {
	t := new(shadowTables)
	t.live, t.redirectErr = s.plan.statementTables(s.syntax)
	shadow := func(i int) string { return fmt.Sprintf("%s_%d", rebuild, i) }
	for i, table := range t.live {
		t.shadows = append(t.shadows, s.syntax.sibling(table, shadow(i)))
	}
	for _, statement := range s.plan.Statements {
		for _, token := range slices.Backward(s.syntax.Scan(statement.SQL)) {
			isString := token.Raw[0] == '"' && s.syntax.Dialect == sqllex.MySQL
			if i := indexOfTable(t.live, token.Text); i >= 0 && token.IsName() && !isString {
				statement.SQL = statement.SQL[:token.Start] + s.syntax.Quote(shadow(i)) + statement.SQL[token.End:]
			}
		}
	}
	return t
}

// statementsRebuildable implements Rebuildable for custom statements.
func (s *Sink[S]) statementsRebuildable(ctx context.Context) (notes []string, err error) {
	tables, redirectErr := s.plan.statementTables(s.syntax)
	if redirectErr == nil {
		err = s.WithConn(ctx, func(c S) error {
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
func (s *Sink[S]) checkStatementTables(ctx context.Context, c S, tables []string) error {
	for _, table := range tables {
		problem, err := s.inspectStatementTable(ctx, c, table, tables)
		if c.Rollback(); err != nil {
			return err
		}
		if problem != "" {
			return errs.New(errs.Invalid, "table %s %s", table, problem)
		}
	}
	return nil
}

// inspectStatementTable returns why one of the tables cannot be rebuilt, or "".
func (s *Sink[S]) inspectStatementTable(ctx context.Context, c S, table string, tables []string) (problem string, err error) {
	r, t, err := s.inspect(ctx, c, table)
	switch {
	case err != nil:
		return "", err
	case r == nil:
		return "does not exist", nil
	case !r.baseTable:
		return "is not a base table", nil
	case r.triggers != "":
		return "has triggers: " + r.triggers, nil
	case r.referencedBy != "":
		return "is referenced by a foreign key of " + r.referencedBy, nil
	}
	for _, f := range t.Columns {
		if indexOfTable(tables, f.Name) >= 0 {
			return "has a column with the same name as table " + f.Name, nil
		}
	}
	return r.obstacle, nil
}

// createShadows creates the missing shadow tables of custom statements. It checks the live tables again, because a
// rebuild starts over when the statements change.
func (s *Sink[S]) createShadows(ctx context.Context, c S) error {
	if err := s.checkStatementTables(ctx, c, s.shadow.live); err != nil {
		return err
	}
	for i, live := range s.shadow.live {
		if err := s.createShadow(ctx, c, live, s.shadow.shadows[i]); err != nil {
			return err
		}
	}
	return nil
}
