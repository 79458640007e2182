package mysql

import (
	"context"
	"strings"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// Check has the server prepare the statements that create tables and write rows. It executes none of them.
func (d *Dialect) Check(ctx context.Context, s *Session) error {
	if err := s.Run(ctx, begin+"rollback"); err != nil {
		return err
	}
	if d.plan.Custom() {
		if _, err := d.validateCalls(ctx, s); err != nil {
			return err
		}
		return s.PrepareAll(ctx, d.InternalDDL(nil, s.Info.MariaDB))
	}
	t, err := d.read(ctx, s, d.name())
	if err == nil {
		err = d.validateTable(ctx, s, t)
	}
	switch {
	case err != nil:
		return err
	case t.exists:
		return s.PrepareAll(ctx, append(d.InternalDDL(nil, s.Info.MariaDB), d.trialStatements(t)...))
	case d.plan.NoCreate:
		return sqlsink.MissingTableFailure(d.plan.Table, d.target())
	}
	found, err := s.Query(ctx, "select 1 from information_schema.schemata where schema_name = "+Text(d.Database))
	if err != nil {
		return err
	}
	if len(found[0]) == 0 {
		return d.configFailure("database %s does not exist, or user %s cannot access it", Quote(d.Database), Text(d.Pool.User))
	}
	names, requirements := []string(nil), map[string]*requirement{}
	for _, c := range append(d.plan.Keys[:len(d.plan.Keys):len(d.plan.Keys)], d.plan.Columns...) {
		// no events are available, so assume strings
		names, requirements[c.Name] = append(names, c.Name), &requirement{kind: filter.Text}
	}
	return s.PrepareAll(ctx, append(d.InternalDDL(nil, s.Info.MariaDB), d.create(names, requirements, s.Info.MariaDB)))
}

// PrepareAll has the server validate statements without executing them.
func (s *Session) PrepareAll(ctx context.Context, statements []string) error {
	for _, statement := range statements {
		if _, err := s.parameters(ctx, statement); err != nil {
			return err
		}
	}
	return nil
}

// trialStatements returns the statements of a batch with placeholder values, for validation.
func (d *Dialect) trialStatements(t *table) []string {
	var names, set []string
	for _, c := range append(d.plan.Keys[:len(d.plan.Keys):len(d.plan.Keys)], d.plan.Columns...) {
		if !t.managed || t.find(c.Name) != nil {
			names, set = append(names, Quote(c.Name)), append(set, Quote(c.Name)+" = null")
		}
	}
	key := Quote(d.plan.Keys[0].Name)
	nulls := strings.TrimSuffix(strings.Repeat("null, ", len(names)), ", ")
	return []string{
		"insert into " + d.target() + " (" + strings.Join(names, ", ") + ") values (" + nulls + ")",
		"update " + d.target() + " set " + strings.Join(set, ", ") + " where " + key + " = 0",
		"delete from " + d.target() + " where " + key + " = 0",
	}
}
