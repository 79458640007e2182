package source

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/connector/login"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
)

// Check creates the connector of a source or Kafka-backed topic as its worker would and, if the connector supports it,
// checks the upstream within the timeout. by is the schema view to use, or nil for the current one.
func (m *Sources) Check(ctx context.Context, r *resource.Resource, by event.SchemaView, timeout time.Duration) ([]string, error) {
	origin, err := m.openForCheck(r, by)
	if err != nil {
		return nil, err
	}
	login.AccountOf(origin).RetryFor(ctx)
	remote, ok := origin.(Checker)
	if !ok {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	notes, err := remote.Check(ctx)
	var unknown UnknownColumns
	if errors.As(err, &unknown) {
		var warnings []string
		warnings, err = unknown.Except(m.storedExclusions(r.ID))
		notes = append(notes, warnings...)
	}
	if err != nil && errs.CodeOf(err) != errs.Invalid {
		err = errs.New(errs.Unavailable, "upstream check failed: %w", err)
	}
	return notes, err
}

// openForCheck creates the connector of a source or Kafka-backed topic.
func (m *Sources) openForCheck(r *resource.Resource, by event.SchemaView) (Connector, error) {
	at := m.inspectionEnvironment(r)
	if r.Kind == resource.KindTopic {
		t, err := r.Topic()
		if err != nil {
			return nil, err
		}
		if m.opts.BackedFactory == nil {
			return nil, errs.New(errs.Invalid, "this binary was built without Kafka support")
		}
		at.Backing = t.Kafka
		return m.opts.BackedFactory(at, &resource.Source{Topic: r.Name, From: resource.FromStart})
	}
	s, err := r.Source()
	if err != nil {
		return nil, err
	}
	open := m.opts.Factories[s.Kind()]
	if open == nil {
		return nil, errs.New(errs.Invalid, "this binary was built without the %q source connector", s.Kind())
	}
	if by != nil {
		at.SchemaView = by
	}
	return open(at, s)
}

// ReadTables connects to the database of a source. definitions is passed on as Environment.Definitions.
func (m *Sources) ReadTables(
	ctx context.Context, r *resource.Resource, s *resource.Source, definitions func(context.Context) ([]*tabledef.Table, error),
) (tabledef.SourceReader, error) {
	if open := m.opts.Factories[s.Kind()]; open != nil {
		at := m.inspectionEnvironment(r)
		at.Definitions = definitions
		connector, err := open(at, s)
		if err != nil {
			return nil, err
		}
		if tables, ok := connector.(TableReader); ok {
			return tables.ReadTables(ctx)
		}
	}
	return nil, errs.New(errs.Unsupported, "this build cannot read the tables of a %s source", s.Kind())
}

// inspectionEnvironment returns the environment for a connector that only inspects its upstream system.
func (m *Sources) inspectionEnvironment(r *resource.Resource) Environment {
	at := Environment{
		ID: r.ID, Name: r.Name, Shard: r.Shard, From: r.From, Limits: m.opts.Limits, Validate: m.opts.Validate, Encode: m.opts.Encode, JSON: m.opts.JSON,
		OwnsStream: func(string, string) bool { return true }, Logins: m.opts.Logins,
	}
	if m.opts.SchemaView != nil {
		at.SchemaView = m.opts.SchemaView()
	}
	return at
}

// storedExclusions returns the exclude_columns of the stored source with the given ID, or nil if there is none.
func (m *Sources) storedExclusions(id string) []string {
	all, _, _ := m.opts.Resources(resource.KindSource)
	i := slices.IndexFunc(all, func(r resource.Resource) bool { return r.ID == id })
	if i < 0 {
		return nil
	}
	switch s, err := all[i].Source(); {
	case err == nil && s.Postgres != nil:
		return s.Postgres.ExcludeColumns
	case err == nil && s.MySQL != nil:
		return s.MySQL.ExcludeColumns
	}
	return nil
}
