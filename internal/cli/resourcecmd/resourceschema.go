package resourcecmd

import (
	"fmt"

	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/resource"
)

// SchemaCmd is "gesta schema".
type SchemaCmd struct {
	command.Remote `embed:""`
	Kind           string `arg:"" name:"kind" optional:"" help:"Resource kind: topic, view, unique, subscription, source, schema, descriptors, ownership, access, audit, issuer or backup. Omit it for a schema that covers all kinds."`
}

// Help returns the detailed help for gesta schema.
func (SchemaCmd) Help() string {
	return `The schema describes the resources of this program's version, so no server is needed. To get the schema of a server's version
instead, pass --addr.`
}

// Run executes the command.
func (c *SchemaCmd) Run(a *command.App) error {
	schema, err := c.schema(a)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(a.Out, "%s\n", schema)
	return err
}

func (c *SchemaCmd) schema(a *command.App) ([]byte, error) {
	if !a.AddrGiven {
		return resource.Schema(c.Kind)
	}
	server, err := a.Connect(c.Remote)
	if err != nil {
		return nil, err
	}
	defer server.Close()
	return server.ResourceSchema(a.Ctx, c.Kind)
}
