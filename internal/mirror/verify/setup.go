package verify

import (
	"context"
	"slices"
	"strings"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
)

// mirror is a subscription that can be verified.
type mirror struct {
	resource.Resource
	spec *resource.Subscription
}

// findMirror returns the subscription with the given name, or an error if it is not a mirror.
func (s *Server) findMirror(ctx context.Context, name string) (*mirror, error) {
	if err := s.opts.Store.Refresh(ctx); err != nil {
		return nil, err
	}
	r, found := s.opts.Store.Resource(resource.KindSubscription, name)
	if !found {
		return nil, errs.New(errs.NotFound, "subscription %.80q not found; see `gesta get subscription`", name).
			With("field", "name")
	}
	spec, err := r.Subscription()
	if err != nil {
		return nil, err
	}
	if !spec.IsMirror() {
		return nil, errs.New(errs.Invalid, "subscription %s is not a mirror; only a SQL sink with `mirror: true` "+
			"can be verified", name).With("field", "name")
	}
	return &mirror{r, spec}, nil
}

// compare connects to the databases and compares the mirror's tables, or only those with the given names.
func (s *Server) compare(ctx context.Context, m *mirror, names []string, r *report) error {
	p := &pipeline{report: r}
	c := &comparison{
		limits: defaultLimits, report: r, sources: map[string]tabledef.SourceReader{}, catchUp: p.catchUp,
		uncaptured: map[*tabledef.Table]bool{},
		openTarget: func(ctx context.Context) (tabledef.RowReader, error) { return s.opts.OpenMirror(ctx, m.ID, m.spec) },
	}
	defer func() {
		for _, reader := range c.sources {
			reader.Close()
		}
	}()
	var defs []*tabledef.Table
	var unreadable []*entry
	resources, _, _ := s.opts.Store.Resources(resource.KindSource)
	for i := range resources {
		source := &resources[i]
		found, err := s.mirroredTables(ctx, c, m, source)
		if err != nil {
			unreadable = append(unreadable, &entry{status: &gestav1.TableVerification{
				Source: source.Name, Table: "*", State: Unverified, Reason: "cannot read the source: " + err.Error(),
			}})
		}
		if found = named(found, names); len(found) > 0 {
			defs, p.stages = append(defs, found...), append(p.stages, sourceStage(s.opts.Sources, source.Name))
		}
	}
	// A source that cannot be read matters only if it may have one of the requested tables.
	switch err := checkSelection(m.Name, defs, names); {
	case err != nil && len(unreadable) == 0:
		return err
	case err != nil || len(names) == 0:
		r.update(func() { r.entries = unreadable })
	}
	p.stages = append(p.stages, subscriptionStage(s.opts.Subscriptions, m.Name))
	return c.run(ctx, defs)
}

// mirroredTables returns the tables of a source that the mirror should copy, and adds the source's reader to c. It does
// not connect to a source that cannot write to the mirror's topics.
func (s *Server) mirroredTables(
	ctx context.Context, c *comparison, m *mirror, source *resource.Resource,
) ([]*tabledef.Table, error) {
	spec, err := source.Source()
	if err != nil || spec.Postgres == nil && spec.MySQL == nil || spec.IsOutbox() || !mayRead(m.spec, spec.Topic) {
		return nil, err
	}
	reader, err := s.opts.OpenSource(ctx, source, spec)
	if err != nil {
		return nil, err
	}
	c.sources[source.Name] = reader
	var defs []*tabledef.Table
	selected := readCatalog(ctx, reader)
	for name, def := range selected.tables {
		if m.spec.Reads(def.Topic) {
			defs, c.uncaptured[def] = append(defs, def), selected.uncaptured[name] != nil
		}
	}
	return defs, selected.err
}

// mayRead reports whether a subscription may read a topic whose name is given by a source's template. It considers only
// the text before the first placeholder and after the last.
func mayRead(s *resource.Subscription, template string) bool {
	prefix, _, variable := strings.Cut(template, "{")
	if !variable {
		return s.Reads(template)
	}
	suffix := template[strings.LastIndex(template, "}")+1:]
	return slices.ContainsFunc(s.Patterns(), func(pattern string) bool {
		start, _, wildcard := strings.Cut(pattern, "*")
		end := pattern[strings.LastIndex(pattern, "*")+1:]
		return (strings.HasPrefix(start, prefix) || wildcard && strings.HasPrefix(prefix, start)) &&
			(strings.HasSuffix(end, suffix) || wildcard && strings.HasSuffix(suffix, end))
	})
}

func hasName(t *tabledef.Table, name string) bool { return name == t.Name || name == t.QualifiedName() }

// named returns the tables that have one of the given names, or all tables if there are no names.
func named(defs []*tabledef.Table, names []string) []*tabledef.Table {
	return slices.DeleteFunc(defs, func(t *tabledef.Table) bool {
		return len(names) > 0 && !slices.ContainsFunc(names, func(name string) bool { return hasName(t, name) })
	})
}

// checkSelection returns an error if there is no table to compare, or none with one of the given names.
func checkSelection(subscription string, defs []*tabledef.Table, names []string) error {
	for _, name := range names {
		if !slices.ContainsFunc(defs, func(t *tabledef.Table) bool { return hasName(t, name) }) {
			return errs.New(errs.NotFound, "subscription %s does not mirror a table named %.200q; use the name in the "+
				"source database, as table or schema.table", subscription, name).With("field", "tables")
		}
	}
	if len(defs) == 0 {
		return errs.New(errs.NotFound, "no source captures a table into the topics of subscription %s; check that the "+
			"source's tables setting matches a table, and that its topic matches the subscription's", subscription).With("field", "name")
	}
	return nil
}
