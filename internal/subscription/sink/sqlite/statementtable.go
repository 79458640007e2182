package sqlite

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/gesta-db/gesta/internal/mirror/sqltext"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// statementTable implements sqlsink.StatementTable.
type statementTable struct{ *Dialect }

// Syntax returns the lexical rules of SQLite, which ignores case in all names.
func (*Dialect) Syntax() sqlsink.Syntax { return sqlsink.Syntax{Lowercase: true} }

// StatementTable returns a table that the custom statements write.
func (d *Dialect) StatementTable(name string) sqlsink.StatementTable[*Session] {
	_, name = sqlsink.SplitName(name) // the only schema is main
	return statementTable{&Dialect{files: d.files, file: d.file, plan: d.plan.WithTable(name)}}
}

// Columns returns the column names. It rejects a virtual table, and one that a foreign key references.
func (t statementTable) Columns(ctx context.Context, s *Session) (names []string, problem string, err error) {
	var found sql.NullString
	err = s.Tx.QueryRowContext(ctx, `select coalesce(
		(select 'is a virtual table' from pragma_table_list where type = 'virtual' and name = ?1 collate nocase),
		(select 'is referenced by a foreign key of ' || s.name from sqlite_schema s, pragma_foreign_key_list(s.name) k
			where s.type = 'table' and k."table" = ?1 collate nocase))`, t.plan.Table).Scan(&found)
	if err != nil || found.Valid {
		return nil, found.String, err
	}
	live, err := t.describe(ctx, s.Tx)
	if err != nil {
		return nil, "", err
	}
	for i := range live.columns {
		names = append(names, live.columns[i].name)
	}
	return names, "", nil
}

// CreateShadow creates the shadow table and its indexes from the live table's definitions.
func (t statementTable) CreateShadow(ctx context.Context, s *Session) error {
	if err := s.Begin(ctx); err != nil {
		return err
	}
	defer s.Rollback()
	all, err := t.shadowDDL(ctx, s.Tx)
	if err != nil {
		return err
	}
	for _, create := range all {
		if _, err := s.Tx.ExecContext(ctx, create); err != nil {
			return err
		}
	}
	return s.Commit(ctx)
}

// shadowDDL returns the statements that create the shadow table and its indexes if they are missing.
func (t statementTable) shadowDDL(ctx context.Context, tx *sql.Tx) (all []string, _ error) {
	found, err := tx.QueryContext(ctx, `select sql from sqlite_schema
		where tbl_name = ? collate nocase and type in ('table', 'index') and sql is not null order by type = 'index', name`, t.live)
	if err != nil {
		return nil, err
	}
	defer found.Close()
	for found.Next() {
		var definition string
		if err := found.Scan(&definition); err != nil {
			return nil, err
		}
		tokens := sqltext.Syntax{}.Scan(definition)
		index := fmt.Sprintf("index if not exists %s on ", Quote(fmt.Sprint(t.plan.Table, "_index_", len(all))))
		kind := "table if not exists "
		if tokens.At(1).Is("unique") {
			kind = "unique " + index
		} else if tokens.At(1).Is("index") {
			kind = index
		}
		all = append(all, "create "+kind+Quote(t.plan.Table)+" "+definition[tokens.At(tokens.Find("(")).Start:])
	}
	return all, found.Err()
}

// CopyShadow replaces the live table's rows.
func (t statementTable) CopyShadow(ctx context.Context, s *Session) error {
	rebuilt, err := t.describe(ctx, s.Tx)
	if err != nil {
		return err
	}
	var columns []*column
	for _, c := range rebuilt.columns {
		if !c.generated {
			columns = append(columns, &c)
		}
	}
	_, err = s.Tx.ExecContext(ctx, fmt.Sprintf("delete from %s; insert into %[1]s (%s) select %[2]s from %s",
		Quote(t.live), joinColumns(columns, "?", ", "), Quote(t.plan.Table)))
	return err
}
