package postgres

import (
	"context"
	"fmt"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqltable/pgtable"
	"github.com/gesta-db/gesta/internal/mirror"
	sink "github.com/gesta-db/gesta/internal/subscription/sink/postgres"
)

// ensureSchema queues the creation of a schema if it is missing. CREATE SCHEMA IF NOT EXISTS would need a privilege
// even if the schema exists.
func ensureSchema(ctx context.Context, s *sink.Session, name string) error {
	result, err := s.Flush(ctx, sink.Query{SQL: "select from pg_namespace where nspname = $1", Params: []pgtable.Param{pgtable.Text(name)}})
	if err == nil && len(result.Rows) == 0 {
		s.Queue(sink.Query{SQL: "create schema " + pgtable.Quote(name)})
	}
	return err
}

func quoteAll(names []string) string {
	quoted := make([]string, len(names))
	for i, name := range names {
		quoted[i] = pgtable.Quote(name)
	}
	return strings.Join(quoted, ", ")
}

// CreateTable implements mirror.Schema.
func (d *dialect) CreateTable(ctx context.Context, s *sink.Session, t *mirror.Table) error {
	if err := ensureSchema(ctx, s, t.Name.Schema); err != nil {
		return err
	}
	parts := make([]string, len(t.Columns))
	for i, c := range t.Columns {
		if parts[i] = pgtable.Quote(c.Name) + " " + c.Type; c.NotNull {
			parts[i] += " not null"
		}
	}
	if len(t.Key) > 0 {
		parts = append(parts, "primary key ("+quoteAll(t.Key)+")")
	}
	err := exec(ctx, s, fmt.Sprintf("create table %s (%s)", pgtable.QuoteName(t.Name), strings.Join(parts, ", ")))
	return addHint(err, "42501", "create the schema if it is missing, then run: GRANT USAGE, CREATE ON SCHEMA %s TO %s",
		pgtable.Quote(t.Name.Schema), pgtable.Quote(d.User()))
}

// Alter implements mirror.Schema.
func (d *dialect) Alter(ctx context.Context, s *sink.Session, t *mirror.Table, step mirror.Step) error {
	return addHint(alterMirrored(ctx, s, t, step), "42501",
		"to let the mirror follow schema changes, make role %s the owner of table %s and its enum types",
		pgtable.Quote(d.User()), pgtable.QuoteName(t.Name))
}

func alterMirrored(ctx context.Context, s *sink.Session, t *mirror.Table, step mirror.Step) error {
	table, column := "alter table "+pgtable.QuoteName(t.Name), pgtable.Quote(step.Column)
	alterColumn := table + " alter column " + column
	switch step.Op {
	case mirror.AddColumn:
		return exec(ctx, s, table+" add column "+column+" "+step.Type)
	case mirror.RenameColumn:
		return exec(ctx, s, table+" rename column "+column+" to "+pgtable.Quote(step.To))
	case mirror.RetypeColumn:
		if err := checkConversion(ctx, s, t, step); err != nil {
			return err
		}
		return addHint(convert(ctx, s, alterColumn+" type "+step.Type, " using "+column+"::text::"+step.Type), "0A000",
			"drop the dependent object in the target, and create it again after the mirror has altered the column")
	case mirror.ResetColumn:
		if !t.Column(step.Column).Identity {
			s.Queue(sink.Query{SQL: alterColumn + " drop default"})
		}
		return exec(ctx, s, alterColumn+" type "+step.Type+" using null")
	case mirror.SetNotNull:
		return exec(ctx, s, alterColumn+" set not null")
	case mirror.DropNotNull:
		s.Queue(sink.Query{SQL: alterColumn + " drop identity if exists"}) // an identity column cannot be nullable
		return exec(ctx, s, alterColumn+" drop not null")
	case mirror.DropColumn:
		return dependentsHint(exec(ctx, s, table+" drop column "+column))
	case mirror.DropKey:
		result, err := s.Flush(ctx, sink.Query{Params: []pgtable.Param{pgtable.Text(t.ID.Mark)},
			SQL: "select conname from pg_constraint where conrelid = $1::oid and contype = 'p'"})
		if err != nil || len(result.Rows) == 0 {
			return err
		}
		return dependentsHint(exec(ctx, s, table+" drop constraint "+pgtable.Quote(string(result.Rows[0][0]))))
	case mirror.AddKey:
		return exec(ctx, s, table+" add primary key ("+quoteAll(step.Names)+")")
	case mirror.AddLabels:
		for _, label := range step.Names {
			s.Queue(addLabel(pgtable.TypeOf(t.Column(step.Column)).Base, label, ""))
		}
		return nil
	case mirror.DropTable:
		return dependentsHint(exec(ctx, s, "drop table "+pgtable.QuoteName(t.Name)))
	case mirror.RenameTable:
		return renameTable(ctx, s, t.Name, step.Name)
	}
	return fmt.Errorf("unknown schema change %d", step.Op)
}

// renameTable uses an intermediate name, because PostgreSQL changes the schema and the name separately.
func renameTable(ctx context.Context, s *sink.Session, from, to mirror.Name) error {
	if from.Schema != to.Schema {
		if err := ensureSchema(ctx, s, to.Schema); err != nil {
			return err
		}
		s.Queue(sink.Query{SQL: "alter table " + pgtable.QuoteName(from) + " rename to gesta_renaming"},
			sink.Query{SQL: "alter table " + pgtable.Quote(from.Schema) + ".gesta_renaming set schema " + pgtable.Quote(to.Schema)})
		from = mirror.Name{Schema: to.Schema, Table: "gesta_renaming"}
	}
	return exec(ctx, s, "alter table "+pgtable.QuoteName(from)+" rename to "+pgtable.Quote(to.Table))
}

// checkConversion returns ErrConversion if an exact step would change a value, as converting it back shows.
func checkConversion(ctx context.Context, s *sink.Session, t *mirror.Table, step mirror.Step) error {
	if !step.Exact {
		return nil
	}
	s.Queue(sink.Query{SQL: "savepoint exact"})
	changed, err := s.Flush(ctx, sink.Query{SQL: fmt.Sprintf("select from %s where %s::text::%s::text::%s::text <> %[2]s::text limit 1",
		pgtable.QuoteName(t.Name), pgtable.Quote(step.Column), step.Type, t.Column(step.Column).Type)})
	if invalidValue(err) || err == nil && len(changed.Rows) > 0 {
		s.Queue(sink.Query{SQL: "rollback to savepoint exact"})
		return mirror.ErrConversion
	}
	return err
}

func dependentsHint(err error) error {
	return addHint(err, "2BP01", "drop the dependent objects in the target")
}

func addLabel(enum, label, location string) sink.Query {
	return sink.Query{SQL: "alter type " + enum + " add value if not exists " + pgtable.Literal(label) + location}
}

// convert changes a column's type. It tries the server's own cast first, which often needs no rewrite of the table and
// never truncates a string.
func convert(ctx context.Context, s *sink.Session, alter, viaText string) error {
	s.Queue(sink.Query{SQL: "savepoint convert"})
	for _, using := range []string{"", viaText} {
		err := exec(ctx, s, alter+using)
		code := sqlState(err)
		noCast := code == "42804" || code == "42846"
		// 55P04 means that a value is an enum label that this transaction has added.
		if !noCast && !invalidValue(err) && !strings.HasPrefix(code, "23") && code != "55P04" {
			return err
		}
		if s.Queue(sink.Query{SQL: "rollback to savepoint convert"}); !noCast {
			break
		}
	}
	return mirror.ErrConversion
}
