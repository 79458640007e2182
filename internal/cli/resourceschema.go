package cli

import (
	"fmt"

	"github.com/gesta-db/gesta/internal/resource"
)

type schemaCmd struct {
	remote `embed:""`
	Kind   string `arg:"" name:"kind" optional:"" help:"Resource kind: topic, subscription, source, schema, access, issuer or backup. Omit it for a schema that covers all kinds."`
}

// Help returns the detailed help for gesta schema.
func (schemaCmd) Help() string {
	return `The schema describes the resources of this program's version, so no server is needed. To get the schema of a server's version
instead, pass --addr.`
}

func (c *schemaCmd) Run(a *app) error {
	schema, err := c.schema(a)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(a.Out, "%s\n", schema)
	return err
}

func (c *schemaCmd) schema(a *app) ([]byte, error) {
	if !a.addrGiven {
		return resource.Schema(c.Kind)
	}
	server, err := a.connect(c.remote)
	if err != nil {
		return nil, err
	}
	defer server.Close()
	return server.ResourceSchema(a.ctx, c.Kind)
}
