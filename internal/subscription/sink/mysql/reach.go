package mysql

import (
	"context"
	"strings"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// Check has the server prepare the statements that create tables and write rows. It executes none of them.
func (d *dialect) Check(ctx context.Context, s *session) error {
	if err := s.run(ctx, begin+"rollback"); err != nil {
		return err
	}
	if d.plan.Custom() {
		if _, err := d.validateCalls(ctx, s); err != nil {
			return err
		}
		return s.prepareAll(ctx, d.internalDDL(nil, s.info.maria))
	}
	t, err := d.read(ctx, s, d.name())
	if err == nil {
		err = d.validateTable(ctx, s, t)
	}
	switch {
	case err != nil:
		return err
	case t.exists:
		return s.prepareAll(ctx, append(d.internalDDL(nil, s.info.maria), d.trialStatements(t)...))
	case d.plan.NoCreate:
		return sqlsink.Missing(d.plan.Table, d.target())
	}
	found, err := s.query(ctx, "select 1 from information_schema.schemata where schema_name = "+text(d.database))
	if err != nil {
		return err
	}
	if len(found[0]) == 0 {
		return d.configFailure("database %s does not exist, or user %s cannot access it", quote(d.database), text(d.pool.user))
	}
	names, wants := []string(nil), map[string]*requirement{}
	for _, c := range append(d.plan.Keys[:len(d.plan.Keys):len(d.plan.Keys)], d.plan.Columns...) {
		// no events are available, so assume strings
		names, wants[c.Name] = append(names, c.Name), &requirement{kind: filter.Text}
	}
	return s.prepareAll(ctx, append(d.internalDDL(nil, s.info.maria), d.create(names, wants, s.info.maria)))
}

func (s *session) prepareAll(ctx context.Context, statements []string) error {
	for _, statement := range statements {
		if _, err := s.parameters(ctx, statement); err != nil {
			return err
		}
	}
	return nil
}

// trialStatements returns the statements of a batch with placeholder values, for validation.
func (d *dialect) trialStatements(t *table) []string {
	var names, set []string
	for _, c := range append(d.plan.Keys[:len(d.plan.Keys):len(d.plan.Keys)], d.plan.Columns...) {
		if !t.managed || t.find(c.Name) != nil {
			names, set = append(names, quote(c.Name)), append(set, quote(c.Name)+" = null")
		}
	}
	key := quote(d.plan.Keys[0].Name)
	nulls := strings.TrimSuffix(strings.Repeat("null, ", len(names)), ", ")
	return []string{
		"insert into " + d.target() + " (" + strings.Join(names, ", ") + ") values (" + nulls + ")",
		"update " + d.target() + " set " + strings.Join(set, ", ") + " where " + key + " = 0",
		"delete from " + d.target() + " where " + key + " = 0",
	}
}
