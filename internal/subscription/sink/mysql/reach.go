package mysql

import (
	"context"
	"strings"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// Reach validates the subscription against the database, using the delivery code. The server prepares the statements
// that create tables and write rows, but executes none of them.
func (l *TxSink) Reach(ctx context.Context) error {
	s, err := l.session(ctx)
	if err != nil {
		return l.failure(err)
	}
	defer s.release()
	return l.failure(l.check(ctx, s))
}

func (l *TxSink) check(ctx context.Context, s session) error {
	if err := s.run(ctx, begin+"rollback"); err != nil {
		return err
	}
	if l.plan.Custom() {
		if _, err := l.prepareCalls(ctx, s); err != nil {
			return err
		}
		return s.prepareAll(ctx, l.internalDDL(nil, s.info.maria))
	}
	t, err := l.read(ctx, s, l.name())
	if err == nil {
		err = l.validateTable(ctx, s, t)
	}
	switch {
	case err != nil:
		return err
	case t.exists:
		return s.prepareAll(ctx, append(l.internalDDL(nil, s.info.maria), l.trialStatements(t)...))
	case l.to.NoCreate:
		return sqlsink.Missing(l.plan.Table, l.target())
	}
	found, err := s.query(ctx, "select 1 from information_schema.schemata where schema_name = "+text(l.database))
	if err != nil {
		return err
	}
	if len(found[0]) == 0 {
		return l.configFailure("database %s does not exist, or user %s cannot access it", quote(l.database), text(l.pool.user))
	}
	names, wants := []string(nil), map[string]*requirement{}
	for _, c := range append(l.plan.Keys[:len(l.plan.Keys):len(l.plan.Keys)], l.plan.Columns...) {
		// no events are available, so assume strings
		names, wants[c.Name] = append(names, c.Name), &requirement{kind: filter.Text}
	}
	return s.prepareAll(ctx, append(l.internalDDL(nil, s.info.maria), l.create(names, wants, s.info.maria)))
}

func (s session) prepareAll(ctx context.Context, statements []string) error {
	for _, statement := range statements {
		if _, err := s.parameters(ctx, statement); err != nil {
			return err
		}
	}
	return nil
}

// trialStatements returns the statements of a batch with placeholder values, for validation.
func (l *TxSink) trialStatements(t *table) []string {
	var names, set []string
	for _, c := range append(l.plan.Keys[:len(l.plan.Keys):len(l.plan.Keys)], l.plan.Columns...) {
		if !t.managed || t.find(c.Name) != nil {
			names, set = append(names, quote(c.Name)), append(set, quote(c.Name)+" = null")
		}
	}
	key := quote(l.plan.Keys[0].Name)
	nulls := strings.TrimSuffix(strings.Repeat("null, ", len(names)), ", ")
	return []string{
		"insert into " + l.target() + " (" + strings.Join(names, ", ") + ") values (" + nulls + ")",
		"update " + l.target() + " set " + strings.Join(set, ", ") + " where " + key + " = 0",
		"delete from " + l.target() + " where " + key + " = 0",
	}
}
