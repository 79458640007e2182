package resourcecmd

import (
	"strings"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
)

// SchemasCmd is "gesta schemas".
type SchemasCmd struct {
	List     schemasListCmd     `cmd:"" name:"list" help:"List schemas and their violation counts."`
	Describe schemasDescribeCmd `cmd:"" name:"describe" help:"Show a schema's violations by field."`
	Check    schemasCheckCmd    `cmd:"" name:"check" help:"Validate stored events against their schema."`
	Draft    schemasDraftCmd    `cmd:"" name:"draft" help:"Generate schemas from the events in a topic."`
	Register schemasRegisterCmd `cmd:"" name:"register" help:"Register the Protobuf descriptors of a topic's events and states."`
}

type schemasListCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
}

type schemasDescribeCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
	Name               string `arg:"" name:"name" help:"Schema name."`
}

// Help returns the detailed help for gesta schemas describe.
func (schemasDescribeCmd) Help() string {
	return "Violations are counted in memory by each shard's leader. The counts reset when that node stops."
}

func (c *schemasListCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	all, err := server.Schemas(a.Ctx, "")
	if err != nil {
		return err
	}
	l := command.NewListing(a, c.OutputFlag, 0, "schemas", display.Column{Title: "schema", Min: 12}, display.Column{Title: "topic"},
		display.Column{Title: "type"}, display.Column{Title: "mode"},
		display.Column{Title: "versions"}, display.Column{Title: "violations", Right: true}, display.Column{Title: "rejected", Right: true})
	for _, s := range all {
		written, refused := violationCounts(&s)
		name := s.Name
		if name == "" {
			name = "(none)"
		}
		if more, err := l.Add(s, name, s.Topic, s.Type, s.Mode, versionsText(s.Versions), display.Thousands(written),
			display.Thousands(refused)); !more || err != nil {
			return err
		}
	}
	return l.End("", `no schemas found; create one with "gesta apply FILE", or list descriptor sets with "gesta get descriptors"`)
}

// violationCounts returns the numbers of violating events that were written and that were rejected.
func violationCounts(s *client.SchemaStatus) (written, refused uint64) {
	for _, m := range s.Misfits {
		written, refused = written+m.Written, refused+m.Refused
	}
	return written, refused
}

func versionsText(all []uint32) string {
	var texts []string
	for _, n := range all {
		texts = append(texts, display.Number(uint64(n)))
	}
	return strings.Join(texts, ", ")
}

func (c *schemasDescribeCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	all, err := server.Schemas(a.Ctx, c.Name)
	if err != nil {
		return err
	}
	l := command.NewListing(a, c.OutputFlag, 0, "fields", display.Column{Title: "version", Right: true}, display.Column{Title: "field", Min: 12},
		display.Column{Title: "written", Right: true},
		display.Column{Title: "rejected", Right: true}, display.Column{Title: "last"}, display.Column{Title: "rule"})
	for _, s := range all {
		for _, m := range s.Misfits {
			more, err := l.Add(m, display.Number(uint64(m.Version)), m.Field, display.Thousands(m.Written), display.Thousands(m.Refused),
				m.LastPosition, m.Rule)
			if !more || err != nil {
				return err
			}
		}
	}
	return l.End("", "no schema violations recorded by the current leaders")
}
