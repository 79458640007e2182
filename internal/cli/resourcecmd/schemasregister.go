package resourcecmd

import (
	"encoding/json"
	"errors"
	"path/filepath"
	"strings"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/resource"
)

type schemasRegisterCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
	Force              bool   `name:"force" help:"Replace the registered set even if a message is missing or has changed incompatibly."`
	Topic              string `arg:"" name:"topic" help:"Topic or entity kind."`
	File               string `arg:"" name:"file" help:"A descriptor set, as from \"buf build -o app.binpb\", or a .proto file."`
}

// Help returns the detailed help for gesta schemas register.
func (schemasRegisterCmd) Help() string {
	return `The topic's Protobuf events and states then appear as JSON in reads, views, SQL and sinks. This command applies a resource of
the kind descriptors. Run it again whenever the messages change; the topic's views are then rebuilt.

Example:

    gesta schemas register chief-of-state app.binpb`
}

func (c *schemasRegisterCmd) Run(a *command.App) error {
	field := "descriptors"
	if strings.EqualFold(filepath.Ext(c.File), ".proto") {
		field = "proto"
	}
	file, err := filepath.Abs(c.File) // so that imports are also found above the working directory
	if err != nil {
		return err
	}
	text, err := json.Marshal(map[string]string{"kind": resource.KindDescriptors, "name": c.Topic, field: "@" + filepath.Base(file)})
	if err != nil {
		return err
	}
	apply := ApplyCmd{Remote: c.Remote, OutputFlag: c.OutputFlag, Force: c.Force}
	name := file + " (descriptors)"
	if err := apply.apply(a, []client.Declarations{{Name: name, Text: text}}); err != nil {
		return withoutLocation(err, name+":1: ")
	}
	return nil
}

// withoutLocation removes a location in the generated resource, which the user has not seen, from an error and its hints.
func withoutLocation(err error, location string) error {
	var hinted command.HintedError
	if errors.As(err, &hinted) {
		for i, line := range hinted.Lines {
			hinted.Lines[i] = strings.ReplaceAll(line, location, "")
		}
	}
	code, message := command.CodeOf(err)
	if !strings.Contains(message, location) {
		return err
	}
	return command.WithHint(errs.New(code, "%s", strings.ReplaceAll(message, location, "")), hinted.Lines...)
}
