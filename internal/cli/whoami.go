package cli

import (
	"cmp"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
)

type whoamiCmd struct {
	remote `embed:""`
	output `embed:""`
}

func (c *whoamiCmd) Run(a *app) error {
	server, err := a.connectNoWait(c.remote)
	if err != nil {
		return err
	}
	defer server.Close()
	me, err := server.WhoAmI(a.ctx)
	if err != nil {
		return err
	}
	if c.json() {
		return a.printJSON(me)
	}
	until := "-"
	if !me.Until.IsZero() {
		until = me.Until.Local().Format(time.RFC3339)
	}
	if err := a.printDetails(c.output,
		"subject", cmp.Or(me.Subject, "anonymous"),
		"groups", joinOrDash(me.Groups),
		"credentials", cmp.Or(me.By, "-"),
		"expires", until,
		"rules", joinOrDash(me.Rules),
		"permissions", describeActions(me)); err != nil {
		return err
	}
	if me.Problem != "" {
		a.note("your credentials would be rejected in enforced mode: %s", me.Problem)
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
