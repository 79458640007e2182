package resourcecmd

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/text/yamltext"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
	"github.com/gesta-db/gesta/internal/resource"
)

// GetCmd is "gesta get".
type GetCmd struct {
	command.Remote `embed:""`
	Output         string `name:"output" short:"o" enum:"auto,table,json,yaml" default:"auto" placeholder:"table|json|yaml" help:"Output format: table, json for one object per line, or yaml for definitions that gesta apply accepts. The default is a table for a list, and yaml for a single resource."`
	Kind           string `arg:"" name:"kind" optional:"" help:"Resource kind: topic, view, unique, subscription, source, schema, descriptors, ownership, access, audit, issuer or backup. Omit it to list all resources."`
	Name           string `arg:"" name:"name" optional:"" help:"Name of a resource to print as YAML, in the format that gesta apply accepts."`
}

// Help returns the detailed help for gesta get.
func (GetCmd) Help() string {
	return `With -o yaml, the output can be applied to this or another cluster. References to secrets remain references. A password that was written
inline is printed as ***, which only a cluster that already stores that password accepts.

Examples:

    gesta get subscription
    gesta get -o yaml > resources.yaml`
}

// Run executes the command.
func (c *GetCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	format := command.OutputFlag{Output: c.Output}
	if c.Name != "" {
		r, err := server.Resource(a.Ctx, c.Kind, c.Name)
		if err != nil {
			return err
		}
		if format.JSON() {
			return a.PrintJSON(r)
		}
		return yamltext.WriteResource(a.Out, r.Kind, r.Name, r.Spec)
	}
	all, _, err := server.Resources(a.Ctx, c.Kind)
	if err != nil {
		return err
	}
	if c.Output == "yaml" {
		return exportResources(a, all)
	}
	l := command.NewListing(a, format, 0, "resources", display.Column{Title: "kind"}, display.Column{Title: "name", Min: 12}, display.Column{Title: "version", Right: true},
		display.Column{Title: "applied"}, display.Column{Title: "by"}, display.Column{Title: "state"})
	for _, r := range all {
		state := ""
		if r.Paused {
			state = "paused"
		}
		if more, err := l.Add(r, r.Kind, r.Name, display.Number(r.Change), display.TimeText(r.Time), r.Actor, state); !more || err != nil {
			return err
		}
	}
	return l.End("", "no resources found; create them with \"gesta apply FILE\"")
}

// exportResources prints resources as YAML documents, ordered by kind and name, except that a topic follows the one
// that it is colocated with. It notes what the documents omit.
func exportResources(a *command.App, all []client.Resource) error {
	kinds, depths := resource.Kinds(), colocationDepths(all)
	slices.SortFunc(all, func(x, y client.Resource) int {
		order := slices.Index(kinds, x.Kind) - slices.Index(kinds, y.Kind)
		if order == 0 && x.Kind == resource.KindTopic {
			order = depths[x.Name] - depths[y.Name]
		}
		return cmp.Or(order, cmp.Compare(x.Name, y.Name))
	})
	for i, r := range all {
		if i > 0 {
			if _, err := a.Out.Write([]byte("---\n")); err != nil {
				return err
			}
		}
		if err := yamltext.WriteResource(a.Out, r.Kind, r.Name, r.Spec); err != nil {
			return err
		}
		if d, err := resource.FromSpec(r.Kind, r.Name, r.Spec); err == nil {
			if _, redacted := d.RestoreSecrets(nil); len(redacted) > 0 {
				a.Note("%s %s: %s is redacted; replace %s before you apply it to another cluster",
					r.Kind, r.Name, redacted[0].Field, resource.Redacted)
			}
		}
		if r.Paused {
			a.Note("%s %s: it is paused, which is not part of its definition", r.Kind, r.Name)
		}
	}
	return nil
}

// colocationDepths returns the length of the chain of colocate references that starts at each topic.
func colocationDepths(all []client.Resource) map[string]int {
	targets := map[string]string{}
	for _, r := range all {
		var topic struct {
			Colocate string `json:"colocate"`
		}
		if r.Kind == resource.KindTopic && json.Unmarshal(r.Spec, &topic) == nil && topic.Colocate != "" {
			targets[r.Name] = topic.Colocate
		}
	}
	depths := map[string]int{}
	for name, target := range targets {
		// Existing topics on the same shards can refer to each other, so the chain may be a cycle.
		for ; target != "" && depths[name] < len(targets); target = targets[target] {
			depths[name]++
		}
	}
	return depths
}
