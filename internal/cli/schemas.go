package cli

import (
	"strings"

	"github.com/gesta-db/gesta/client"
)

type schemasCmd struct {
	List     schemasListCmd     `cmd:"" name:"list" help:"List schemas and their violation counts."`
	Describe schemasDescribeCmd `cmd:"" name:"describe" help:"Show a schema's violations by field."`
	Check    schemasCheckCmd    `cmd:"" name:"check" help:"Validate stored events against their schema."`
	Draft    schemasDraftCmd    `cmd:"" name:"draft" help:"Generate schemas from the events in a topic."`
}

type schemasListCmd struct {
	remote `embed:""`
	output `embed:""`
}

type schemasDescribeCmd struct {
	remote `embed:""`
	output `embed:""`
	Name   string `arg:"" name:"name" help:"Schema name."`
}

// Help returns the detailed help for gesta schemas describe.
func (schemasDescribeCmd) Help() string {
	return "Violations are counted in memory by each shard's leader. The counts reset when that node stops."
}

func (c *schemasListCmd) Run(a *app) error {
	server, err := a.connect(c.remote)
	if err != nil {
		return err
	}
	defer server.Close()
	all, err := server.Schemas(a.ctx, "")
	if err != nil {
		return err
	}
	l := newListing(a, c.output, 0, "schemas", column{title: "schema", min: 12}, column{title: "topic"},
		column{title: "type"}, column{title: "mode"},
		column{title: "versions"}, column{title: "violations", right: true}, column{title: "rejected", right: true})
	for _, s := range all {
		written, refused := violationCounts(&s)
		name := s.Name
		if name == "" {
			name = "(none)"
		}
		if more, err := l.add(s, name, s.Topic, s.Type, s.Mode, versionsText(s.Versions), thousands(written),
			thousands(refused)); !more || err != nil {
			return err
		}
	}
	return l.end("", "no schemas found; create one with \"gesta apply FILE\"")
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
		texts = append(texts, number(uint64(n)))
	}
	return strings.Join(texts, ", ")
}

func (c *schemasDescribeCmd) Run(a *app) error {
	server, err := a.connect(c.remote)
	if err != nil {
		return err
	}
	defer server.Close()
	all, err := server.Schemas(a.ctx, c.Name)
	if err != nil {
		return err
	}
	l := newListing(a, c.output, 0, "fields", column{title: "version", right: true}, column{title: "field", min: 12},
		column{title: "written", right: true},
		column{title: "rejected", right: true}, column{title: "last"}, column{title: "rule"})
	for _, s := range all {
		for _, m := range s.Misfits {
			more, err := l.add(m, number(uint64(m.Version)), m.Field, thousands(m.Written), thousands(m.Refused),
				m.LastPosition, m.Rule)
			if !more || err != nil {
				return err
			}
		}
	}
	return l.end("", "no schema violations recorded by the current leaders")
}
