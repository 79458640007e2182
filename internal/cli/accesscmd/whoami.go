package accesscmd

import (
	"cmp"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/command"
)

// WhoamiCmd is "gesta whoami".
type WhoamiCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
}

// Run executes the command.
func (c *WhoamiCmd) Run(a *command.App) error {
	server, err := a.ConnectNoWait(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	me, err := server.WhoAmI(a.Ctx)
	if err != nil {
		return err
	}
	if c.JSON() {
		return a.PrintJSON(me)
	}
	until := "-"
	if !me.Until.IsZero() {
		until = me.Until.Local().Format(time.RFC3339)
	}
	if err := a.PrintDetails(c.OutputFlag,
		"subject", cmp.Or(me.Subject, "anonymous"),
		"groups", joinOrDash(me.Groups),
		"credentials", cmp.Or(me.By, "-"),
		"expires", until,
		"rules", joinOrDash(me.Rules),
		"permissions", describeActions(me)); err != nil {
		return err
	}
	if me.Problem != "" {
		a.Note("your credentials would be rejected in enforced mode: %s", me.Problem)
	}
	return nil
}

// joinOrDash joins names with commas, and returns a dash for an empty list.
func joinOrDash(all []string) string { return cmp.Or(strings.Join(all, ", "), "-") }

// describeActions describes the actions that the caller may perform.
func describeActions(me client.Self) string {
	if !me.Closed {
		return "everything (permissive mode); in enforced mode: " + cmp.Or(strings.Join(me.Actions, ", "), "nothing")
	}
	return cmp.Or(strings.Join(me.Actions, ", "), "nothing")
}
