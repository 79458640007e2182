package resourcecmd

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
)

type schemasCheckCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
	Name               string `arg:"" name:"name" help:"Schema name."`
}

// Help returns the detailed help for gesta schemas check.
func (schemasCheckCmd) Help() string {
	return "Validates every stored event of the schema's event type. The command fails if any event violates the schema."
}

func (c *schemasCheckCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	p := command.StartProgress(a.Env, "checking", "events")
	events, violations, from := uint64(0), []client.SchemaViolation(nil), ""
	for more := true; more && err == nil; more = from != "" {
		var n uint64
		var found []client.SchemaViolation
		n, found, from, err = server.CheckSchema(a.Ctx, c.Name, from)
		events, violations = events+n, mergeViolations(violations, found)
		p.Set(int64(events), -1)
	}
	p.Finish()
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
func (c *schemasCheckCmd) print(a *command.App, events uint64, violations []client.SchemaViolation) error {
	if len(violations) == 0 {
		a.Note("checked %s: no schema violations", display.Count(events, "event"))
		return nil
	}
	slices.SortStableFunc(violations, func(a, b client.SchemaViolation) int { return cmp.Compare(b.Written, a.Written) })
	l := command.NewListing(a, c.OutputFlag, 0, "fields", display.Column{Title: "version", Right: true}, display.Column{Title: "field", Min: 12},
		display.Column{Title: "events", Right: true},
		display.Column{Title: "first"}, display.Column{Title: "rule"})
	violating := uint64(0)
	for _, m := range violations {
		violating += m.Written
		first := fmt.Sprintf("%s revision %d", m.FirstKey, m.FirstRevision)
		if more, err := l.Add(m, display.Number(uint64(m.Version)), m.Field, display.Thousands(m.Written), first, m.Rule); !more ||
			err != nil {
			return err
		}
	}
	if err := l.End("", ""); err != nil {
		return err
	}
	return errs.New(errs.Invalid, "checked %s: %s failed validation against schema %s", display.Count(events, "event"), display.Thousands(violating), c.Name)
}
