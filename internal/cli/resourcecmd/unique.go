package resourcecmd

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
)

// UniqueCmd is "gesta unique".
type UniqueCmd struct {
	List     uniqueListCmd     `cmd:"" name:"list" help:"List unique constraints with their state."`
	Describe uniqueDescribeCmd `cmd:"" name:"describe" help:"Show a constraint's state, and the keys of the entities that violate it."`
	Wait     uniqueWaitCmd     `cmd:"" name:"wait" help:"Wait until a constraint is valid, and fail if existing entities prevent that. --timeout limits the wait."`
}

type uniqueListCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
}

// namedConstraint provides the connection flags and the name argument of the commands for one constraint.
type namedConstraint struct {
	command.Remote `embed:""`
	Name           string `arg:"" name:"name" help:"Constraint name."`
}

type uniqueDescribeCmd struct {
	command.OutputFlag `embed:""`
	namedConstraint    `embed:""`
}

type uniqueWaitCmd struct {
	namedConstraint `embed:""`
}

func (c *uniqueListCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	all, err := server.Constraints(a.Ctx, "")
	if err != nil {
		return err
	}
	l := command.NewListing(a, c.OutputFlag, 0, "constraints", display.Column{Title: "constraint", Min: 12},
		display.Column{Title: "topic"}, display.Column{Title: "state"}, display.Column{Title: "reason", Min: 12})
	for _, s := range all {
		more, err := l.Add(s, s.Name, s.Topic, s.State, cmp.Or(s.Reason, strings.Join(s.Warnings, "; ")))
		if !more || err != nil {
			return err
		}
	}
	return l.End("", `no unique constraints found; create one with "gesta apply FILE"`)
}

// status returns the status of the constraint.
func (c *namedConstraint) status(a *command.App, server *client.Client) (client.ConstraintStatus, error) {
	all, err := server.Constraints(a.Ctx, c.Name)
	if err != nil {
		return client.ConstraintStatus{}, err
	}
	if len(all) != 1 || all[0].Name != c.Name {
		return client.ConstraintStatus{}, errs.New(errs.NotFound, "unique constraint %q not found", c.Name)
	}
	return all[0], nil
}

func (c *uniqueDescribeCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	s, err := c.status(a, server)
	if err != nil {
		return err
	}
	if c.JSON() {
		return a.PrintJSON(s)
	}
	details := []string{"constraint", s.Name, "topic", s.Topic, "state", s.State}
	if s.Reason != "" {
		details = append(details, "reason", s.Reason)
	}
	for _, warning := range s.Warnings {
		details = append(details, "warning", warning)
	}
	if s.State == "building" {
		details = append(details, "checked", display.Thousands(s.CheckedEntities), "failed", display.Thousands(s.FailedEntities))
	}
	if len(s.FailedKeys) > 0 {
		details = append(details, "failed keys", strings.Join(s.FailedKeys, ", "))
	}
	for _, keys := range s.Duplicates {
		details = append(details, "duplicates", strings.Join(keys, ", "))
	}
	return a.PrintDetails(command.OutputFlag{}, details...) // keys and reasons are never truncated
}

const constraintPollInterval = 100 * time.Millisecond

func (c *uniqueWaitCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	defer a.ExplainWait(func(ctx context.Context) string {
		all, _ := server.Constraints(ctx, c.Name)
		if len(all) != 1 || all[0].State != "building" {
			return ""
		}
		return command.MissingHandlers(ctx, server, []string{all[0].Topic})
	})()
	for deadline := time.Now().Add(c.Timeout); ; {
		s, err := c.status(a, server)
		state := strings.TrimSuffix(s.State+": "+s.Reason, ": ")
		switch {
		case err != nil || s.State == "valid":
			return err
		case s.State == "violated" || s.FailedEntities > 0:
			return command.WithHint(errs.New(errs.Conflict, "unique constraint %s is %s", c.Name, state),
				"to list the entities, run: gesta unique describe "+c.Name+c.Flags(a))
		case time.Now().After(deadline):
			return command.WithHint(errs.New(errs.Unavailable, "after %s, unique constraint %s is %s", c.Timeout, c.Name, state),
				"to wait longer, pass a larger limit, such as --timeout 10m")
		}
		if err := retry.Sleep(a.Ctx, constraintPollInterval); err != nil {
			return err
		}
	}
}
