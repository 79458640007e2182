package cli

import (
	"cmp"
	"encoding/json"
	"strings"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/text/usertext"
)

type entitiesListCmd struct {
	remote `embed:""`
	output `embed:""`
	Prefix string `name:"prefix" placeholder:"PREFIX" help:"List only kinds whose name starts with this prefix."`
}

// Help returns the detailed help for gesta entities list.
func (entitiesListCmd) Help() string {
	return `Prints one row for each kind and handler process, on all nodes. With -o json, it prints one object for each kind. A kind is listed
while a handler is attached for it. To list the entities of a kind, use gesta streams list KIND.

Example:

    gesta entities list`
}

// Run lists the entity kinds and their handlers.
func (c *entitiesListCmd) Run(a *app) error {
	server, err := a.connect(c.remote)
	if err != nil {
		return err
	}
	defer server.Close()
	kinds, unreachable, err := server.Kinds(a.ctx, c.Prefix)
	if err != nil {
		return err
	}
	if err := c.print(a, kinds); err != nil {
		return err
	}
	switch {
	case len(kinds) > 0:
	case c.Prefix != "":
		a.note("no entity kinds found with prefix %s", usertext.ShellWord(c.Prefix))
	default:
		a.note("no entity kinds found; a kind is listed while a handler is attached for it")
	}
	if len(unreachable) > 0 {
		a.note("the list may be incomplete; these nodes did not report their handlers: %s", strings.Join(unreachable, ", "))
	}
	return nil
}

func (c *entitiesListCmd) print(a *app, kinds []client.ServedKind) error {
	if c.json() {
		lines := newJSONLines(a.Env)
		for _, k := range kinds {
			encoded, err := json.Marshal(k)
			if err != nil {
				return err
			}
			if err := lines.write(encoded); err != nil {
				return err
			}
		}
		return lines.flush()
	}
	t := newTable(a.Out, c.width(a.Env), column{title: "kind"}, column{title: "service"}, column{title: "process", min: 12},
		column{title: "build", min: 8}, column{title: "node"}, column{title: "state"}, column{title: "commands", min: 20})
	for _, k := range kinds {
		for _, h := range k.Handlers {
			commands := cmp.Or(strings.Join(h.Commands, ", "), "(any)")
			if err := t.row(k.Name, h.Service, h.Process, cmp.Or(h.Build, "-"), h.Node, h.State, commands); err != nil {
				return err
			}
		}
	}
	return t.flush()
}
