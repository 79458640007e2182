package resourcecmd

import (
	"encoding/json"
	"errors"
	"path/filepath"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/errs/errfield"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/resource"
)

type schemasRegisterCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
	Force              bool     `name:"force" help:"Replace the registered set even if a message is missing or has changed incompatibly."`
	Topic              string   `arg:"" name:"topic" help:"Topic or entity kind."`
	Files              []string `arg:"" name:"file" sep:"none" help:"Descriptor sets, as from \"buf build -o app.binpb\", or .proto files."`
}

// Help returns the detailed help for gesta schemas register.
func (schemasRegisterCmd) Help() string {
	return `The topic's Protobuf events and states then appear as JSON in reads, views, SQL and sinks. This command applies a resource of
the kind descriptors. Run it again whenever the messages change; the topic's views are then rebuilt. Each run replaces the
registered messages, so list all files together.

Examples:

    gesta schemas register chief-of-state app.binpb
    gesta schemas register chief-of-state events.proto state.proto`
}

func (c *schemasRegisterCmd) Run(a *command.App) error {
	file, err := filepath.Abs(c.Files[0]) // so that imports are also found above the working directory
	if err != nil {
		return err
	}
	spec := map[string]any{"kind": resource.KindDescriptors, "name": c.Topic}
	switch {
	case len(c.Files) > 1:
		spec["descriptors"], err = mergeDescriptors(a.Ctx, c.Files)
	case isProtoFile(file):
		spec["proto"] = "@" + filepath.Base(file)
	default:
		spec["descriptors"] = "@" + filepath.Base(file)
	}
	if err != nil {
		return err
	}
	text, err := json.Marshal(spec)
	if err != nil {
		return err
	}
	apply := ApplyCmd{Remote: c.Remote, OutputFlag: c.OutputFlag, Force: c.Force}
	name := file + " (descriptors)"
	err = apply.apply(a, []client.Declarations{{Name: name, Text: text}})
	if remote, ok := errors.AsType[*client.Error](err); ok && remote.Details["file"] == name {
		// The user has not seen the generated resource, so a location in it would not help.
		message := errfield.Unlocated(&errs.Error{Message: remote.Message, Details: remote.Details})
		err = &client.Error{Code: remote.Code, Message: message}
	}
	return splitProblems(err)
}
