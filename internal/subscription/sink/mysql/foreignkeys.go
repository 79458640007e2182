package mysql

import (
	"context"
	"errors"
	"regexp"
	"strings"

	driver "github.com/go-sql-driver/mysql"

	"github.com/gesta-db/gesta/internal/connector/sqltable/mysqltable"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

var _ sqlsink.ForeignKeyEnforcer[*Session] = (*Dialect)(nil)

// ForeignKeys returns the foreign keys between the tables of the target table's database.
func (d *Dialect) ForeignKeys(ctx context.Context, s *Session) (target string, all []sqlsink.ForeignKey, _ error) {
	results, err := s.Query(ctx, "select table_name from information_schema.tables"+d.where(d.plan.Table, "table_schema", "table_name")+`;
		select constraint_name, table_name, referenced_table_name, delete_rule not in ('RESTRICT', 'NO ACTION'),
			update_rule not in ('RESTRICT', 'NO ACTION') and not unique_constraint_name <=> 'PRIMARY'
		from information_schema.referential_constraints
		where constraint_schema = `+mysqltable.Text(d.Database)+" and unique_constraint_schema = "+mysqltable.Text(d.Database))
	if err != nil || len(results[0]) == 0 {
		return "", nil, err
	}
	for _, row := range results[1] {
		all = append(all, sqlsink.ForeignKey{Name: row[0].String, Table: row[1].String, References: row[2].String,
			ActsOnDelete: row[3].String == "1", ActsOnUpdate: row[4].String == "1"})
	}
	return results[0][0][0].String, all, nil
}

// constraintInMessage matches the name of a foreign key in an error message. The server does not report it in any other
// way.
var constraintInMessage = regexp.MustCompile("CONSTRAINT `((?:[^`]|``)+)` FOREIGN KEY")

// ViolatedForeignKey returns the constraint that rejected the write of a parent or child row.
func (*Dialect) ViolatedForeignKey(err error) string {
	var dbErr *driver.MySQLError
	if errors.As(err, &dbErr) && (dbErr.Number == 1451 || dbErr.Number == 1452) {
		if found := constraintInMessage.FindStringSubmatch(dbErr.Message); found != nil {
			return strings.ReplaceAll(found[1], "``", "`")
		}
	}
	return ""
}

// SuspendForeignKeys disables the checks until the session is released.
func (*Dialect) SuspendForeignKeys(ctx context.Context, s *Session) error {
	s.unchecked = true
	return s.Run(ctx, "set foreign_key_checks = 0")
}
