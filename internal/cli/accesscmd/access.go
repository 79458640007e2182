package accesscmd

import (
	"fmt"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
	"github.com/gesta-db/gesta/internal/resource"
)

// AccessCmd is "gesta access".
type AccessCmd struct {
	Status  accessStatusCmd  `cmd:"" name:"status" help:"Show the access control mode, and the recent requests that were denied or that enforced mode would deny."`
	Enable  accessEnableCmd  `cmd:"" name:"enable" help:"Enforce access control: deny every request that no rule allows."`
	Disable accessDisableCmd `cmd:"" name:"disable" help:"Switch to permissive mode: stop enforcing access rules."`
	Check   accessCheckCmd   `cmd:"" name:"check" help:"Check whether a subject has a permission, and show the rule that grants it."`
	Block   accessBlockCmd   `cmd:"" name:"block" help:"Block a subject immediately, overriding all rules. Has no effect on requests in permissive mode."`
	Unblock accessUnblockCmd `cmd:"" name:"unblock" help:"Unblock a subject."`
}

// sinceFlag selects how far back to look for denied requests.
type sinceFlag struct {
	Since string `name:"since" placeholder:"DURATION" help:"How far back to look for denied requests, for example 10m (default 1d)."`
}

// duration returns the value of --since, or 0 if it was not given.
func (s sinceFlag) duration() (time.Duration, error) {
	if s.Since == "" {
		return 0, nil
	}
	d, err := resource.ParseDuration(s.Since)
	if err != nil || d == 0 {
		return 0, invalidFlag("since", "is %.40q; it must be a duration such as 10m or 1d", s.Since)
	}
	return time.Duration(d), nil
}

// invalidFlag returns an error about the value of a flag. The message starts with the flag's name.
func invalidFlag(name, format string, args ...any) error {
	return errs.New(errs.Invalid, "--"+name+" "+format, args...).With("field", name)
}

type accessStatusCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
	sinceFlag          `embed:""`
}

type accessEnableCmd struct {
	command.Remote `embed:""`
	sinceFlag      `embed:""`
	Force          bool `name:"force" help:"Enable enforcement even if current clients would be denied or another safety check fails. A cluster still needs mutual TLS between its nodes."`
}

// Help returns the detailed help for gesta access enable.
func (accessEnableCmd) Help() string {
	return `Switches the cluster to enforced mode. As a safety check, the command fails and lists the reasons if the rules would deny a recent
request (see --since), if no token, certificate or user has the admin permission, or if a node is unreachable or cannot authenticate
to its peers.
Run "gesta access disable" to return to permissive mode.`
}

type accessDisableCmd struct {
	command.Remote `embed:""`
}

type accessCheckCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
	Group              []string `name:"group" placeholder:"GROUP" help:"Group that the subject belongs to, as group:ISSUER/NAME. Repeatable."`
	Subject            string   `arg:"" name:"subject" help:"Subject to check: token:NAME, cert:NAME, user:ISSUER/NAME, group:ISSUER/NAME or anyone."`
	Action             string   `arg:"" name:"action" help:"Permission to check: read, append, execute (send commands to entities), serve (attach a handler), consume (from a subscription), operate (control nodes, shards, sources and subscriptions), observe (view status), erase, manage_views, query or admin."`
	Topic              string   `arg:"" name:"topic" optional:"" help:"Name of the topic, entity kind, subscription or view to check. For operate, use subscription/NAME, source/NAME or topic/NAME if the name is ambiguous. Omit it to check whether the subject has the permission for every one of them."`
}

type accessBlockCmd struct {
	command.Remote `embed:""`
	Subject        string `arg:"" name:"subject" help:"Subject to block: token:NAME, cert:NAME, user:ISSUER/NAME or group:ISSUER/NAME."`
}

type accessUnblockCmd struct {
	command.Remote `embed:""`
	Subject        string `arg:"" name:"subject" help:"Blocked subject, as shown by gesta access status."`
}

func (c *accessStatusCmd) Run(a *command.App) error {
	length, err := c.duration()
	if err != nil {
		return err
	}
	server, err := a.ConnectNoWait(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	s, err := server.Access(a.Ctx, length)
	if err != nil {
		return err
	}
	if c.JSON() {
		return a.PrintJSON(s)
	}
	if err := a.PrintDetails(c.OutputFlag, "access", accessText(&s), "blocked", blockedText(s.Blocks)); err != nil {
		return err
	}
	for _, w := range s.Warnings {
		if _, err := fmt.Fprintf(a.Out, "warning: %s\n  remedy: %s\n", display.EscapeForTerminal(w.Message), display.EscapeForTerminal(w.Remedy)); err != nil {
			return err
		}
	}
	before := "cannot be enabled yet: "
	if s.Closed {
		before = "problem: "
	}
	for _, o := range s.Obstacles {
		a.Note("%s%s", before, o)
	}
	noteUnresponsive(a, s.SilentNodes, "may have recorded more denied requests")
	return listDenials(a, c.OutputFlag, &s)
}

// accessText describes the access control mode.
func accessText(s *client.AccessStatus) string {
	text := "permissive: access rules are not enforced"
	if s.Closed {
		text = "enforced: requests that no rule allows are denied"
	}
	if !s.Changed.IsZero() {
		text += " (since " + display.TimeText(s.Changed) + ")"
	}
	return text
}

// blockedText lists the blocked subjects.
func blockedText(all []client.Block) string {
	var names []string
	for _, b := range all {
		names = append(names, b.Subject)
	}
	if len(names) == 0 {
		return "none"
	}
	return strings.Join(names, ", ")
}

// listDenials prints the requests that were denied, or would be denied in enforced mode.
func listDenials(a *command.App, o command.OutputFlag, s *client.AccessStatus) error {
	if len(s.Refusals) == 0 {
		a.Note("no denied requests: the rules allow all recent requests")
		return nil
	}
	title := "would be denied"
	if s.Closed {
		title = "denied"
	}
	l := command.NewListing(a, o, 0, "callers", display.Column{Title: title, Min: 12}, display.Column{Title: "address"}, display.Column{Title: "client"}, display.Column{Title: "action"},
		display.Column{Title: "topic"}, display.Column{Title: "count", Right: true}, display.Column{Title: "last"}, display.Column{Title: "reason"})
	for _, r := range s.Refusals {
		who := r.Subject
		if who == "" {
			who = "(anonymous)"
		}
		if more, err := l.Add(r, who, r.Address, r.Program, r.Action, r.Topic, display.Thousands(r.Count), display.TimeText(r.Last), r.Reason); !more || err != nil {
			return err
		}
	}
	if s.MoreRefusals > 0 {
		a.Note("%s more denied requests are not listed because the nodes' buffers are full", display.Thousands(s.MoreRefusals))
	}
	return l.End("", "")
}

func (c *accessEnableCmd) Run(a *command.App) error {
	length, err := c.duration()
	if err != nil {
		return err
	}
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	silent, err := server.EnableAccessControl(a.Ctx, length, c.Force)
	if err != nil {
		return err
	}
	a.Note("access control is enabled: requests that no rule allows are denied; run gesta access disable to undo this")
	noteUnresponsive(a, silent, "remain in permissive mode until they receive the update")
	return nil
}

func (c *accessDisableCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	silent, err := server.DisableAccessControl(a.Ctx)
	if err != nil {
		return err
	}
	a.Note("access control is disabled: access rules are no longer enforced")
	noteUnresponsive(a, silent, "remain in enforced mode until they receive the update")
	return nil
}

func (c *accessCheckCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	p, err := server.CheckAccess(a.Ctx, c.Subject, c.Action, c.Topic, c.Group...)
	if err != nil {
		return err
	}
	if c.JSON() {
		return a.PrintJSON(p)
	}
	answer := "no"
	if p.Allowed {
		answer = "yes"
	}
	if !p.Closed {
		a.Note("the cluster is in permissive mode and allows all requests; this result applies once access control is enabled")
	}
	return a.PrintDetails(c.OutputFlag, answer, p.By)
}

func (c *accessBlockCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	silent, err := server.BlockSubject(a.Ctx, c.Subject)
	if err != nil {
		return err
	}
	a.Note("blocked %s", c.Subject)
	noteUnresponsive(a, silent, "may accept the subject until they receive the update")
	return nil
}

func (c *accessUnblockCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	if err := server.UnblockSubject(a.Ctx, c.Subject); err != nil {
		return err
	}
	a.Note("unblocked %s", c.Subject)
	return nil
}
