package entitycmd

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/text/usertext"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
)

type entitiesListCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
	Prefix             string `name:"prefix" placeholder:"PREFIX" help:"List only kinds whose name starts with this prefix."`
}

// Help returns the detailed help for gesta entities list.
func (entitiesListCmd) Help() string {
	return `Prints one row for each kind and handler process, on all nodes. With -o json, it prints one object for each kind. A kind is listed
while a handler is attached for it. To list the entities of a kind, use gesta streams list KIND.

The version is that of the states that the handler writes, followed by the others that it reads. The JSON output also has its event
versions. A note names the events that prevent a rollback to an attached build.

Example:

    gesta entities list`
}

// Run lists the entity kinds and their handlers.
func (c *entitiesListCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	kinds, unreachable, err := server.Kinds(a.Ctx, c.Prefix)
	if err != nil {
		return err
	}
	if err := c.print(a, kinds); err != nil {
		return err
	}
	for _, k := range kinds {
		for _, limit := range k.RollbackLimits {
			a.Note("a rollback of %s is limited: %s", k.Name, limit)
		}
		if len(k.RollbackLimits) > 0 {
			a.Note("once an entity has such data, the queries of a build that cannot read it may omit its rows")
		}
	}
	switch {
	case len(kinds) > 0:
	case c.Prefix != "":
		a.Note("no entity kinds found with prefix %s", usertext.ShellWord(c.Prefix))
	default:
		a.Note("no entity kinds found; a kind is listed while a handler is attached for it")
	}
	if len(unreachable) > 0 {
		a.Note("the list may be incomplete; these nodes did not report their handlers: %s", strings.Join(unreachable, ", "))
	}
	return nil
}

func (c *entitiesListCmd) print(a *command.App, kinds []client.ServedKind) error {
	if c.JSON() {
		lines := command.NewJSONLines(a.Env)
		for _, k := range kinds {
			encoded, err := json.Marshal(k)
			if err != nil {
				return err
			}
			if err := lines.Write(encoded); err != nil {
				return err
			}
		}
		return lines.Flush()
	}
	t := display.NewTable(a.Out, c.Width(a.Env), display.Column{Title: "kind"}, display.Column{Title: "service"}, display.Column{Title: "process", Min: 12},
		display.Column{Title: "build", Min: 8}, display.Column{Title: "version"},
		display.Column{Title: "node"}, display.Column{Title: "state"}, display.Column{Title: "commands", Min: 20})
	for _, k := range kinds {
		for _, h := range k.Handlers {
			commands := cmp.Or(strings.Join(h.Commands, ", "), "(any)")
			if err := t.Row(k.Name, h.Service, h.Process, cmp.Or(h.Build, "-"), formatStateVersions(h), h.Node, h.State, commands); err != nil {
				return err
			}
		}
	}
	return t.Flush()
}

// formatStateVersions returns the state version that a handler writes and the others that it reads, as in 3,1,2.
func formatStateVersions(h client.AttachedHandler) string {
	if h.StateVersion == nil {
		return "-"
	}
	versions := []string{fmt.Sprint(*h.StateVersion)}
	for _, v := range h.StateReads {
		versions = append(versions, fmt.Sprint(v))
	}
	return strings.Join(versions, ",")
}
