package cli

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
)

type schemasCheckCmd struct {
	remote `embed:""`
	output `embed:""`
	Name   string `arg:"" name:"name" help:"Schema name."`
}

// Help returns the detailed help for gesta schemas check.
func (schemasCheckCmd) Help() string {
	return "Validates every stored event of the schema's event type. The command fails if any event violates the schema."
}

func (c *schemasCheckCmd) Run(a *app) error {
	server, err := a.connect(c.remote)
	if err != nil {
		return err
	}
	defer server.Close()
	p := startProgress(a.Env, "checking", "events")
	events, violations, from := uint64(0), []client.SchemaViolation(nil), ""
	for more := true; more && err == nil; more = from != "" {
		var n uint64
		var found []client.SchemaViolation
		n, found, from, err = server.CheckSchema(a.ctx, c.Name, from)
		events, violations = events+n, mergeViolations(violations, found)
		p.set(int64(events), -1)
	}
	p.finish()
	if err != nil {
		return err
	}
	return c.print(a, events, violations)
}

// mergeViolations merges the violations from one page of events into the accumulated list.
func mergeViolations(all, more []client.SchemaViolation) []client.SchemaViolation {
	for _, m := range more {
		i := slices.IndexFunc(all, func(a client.SchemaViolation) bool {
			return a.Version == m.Version &&
				a.Field == m.Field
		})
		if i < 0 {
			all = append(all, m)
			continue
		}
		all[i].Written += m.Written
	}
	return all
}

// print lists the violations, most frequent first, and returns an Invalid error if there are any. events is the number
// of events that were checked.
func (c *schemasCheckCmd) print(a *app, events uint64, violations []client.SchemaViolation) error {
	if len(violations) == 0 {
		a.note("checked %s: no schema violations", count(events, "event"))
		return nil
	}
	slices.SortStableFunc(violations, func(a, b client.SchemaViolation) int { return cmp.Compare(b.Written, a.Written) })
	l := newListing(a, c.output, 0, "fields", column{title: "version", right: true}, column{title: "field", min: 12},
		column{title: "events", right: true},
		column{title: "first"}, column{title: "rule"})
	violating := uint64(0)
	for _, m := range violations {
		violating += m.Written
		first := fmt.Sprintf("%s revision %d", m.FirstKey, m.FirstRevision)
		if more, err := l.add(m, number(uint64(m.Version)), m.Field, thousands(m.Written), first, m.Rule); !more ||
			err != nil {
			return err
		}
	}
	if err := l.end("", ""); err != nil {
		return err
	}
	return errs.New(errs.Invalid, "checked %s: %s failed validation against schema %s", count(events, "event"), thousands(violating), c.Name)
}
