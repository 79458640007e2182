package cli

import (
	"fmt"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

type accessCmd struct {
	Status  accessStatusCmd  `cmd:"" help:"Show whether the cluster is closed, and whom the rules refuse, or would."`
	Close   accessCloseCmd   `cmd:"" help:"Have the rules hold: what none allows is refused from then on."`
	Open    accessOpenCmd    `cmd:"" help:"Let everybody do everything."`
	Check   accessCheckCmd   `cmd:"" help:"Ask whether somebody may do something, and which rule decides it."`
	Block   accessBlockCmd   `cmd:"" help:"Shut somebody out at once, whatever the rules say."`
	Unblock accessUnblockCmd `cmd:"" help:"End a block."`
}

// since is how far back refusals count.
type since struct {
	Since string `placeholder:"TIME" help:"How far back refusals count, such as 10m (default 1d)."`
}

func (s since) length() (time.Duration, error) {
	if s.Since == "" {
		return 0, nil
	}
	d, err := resource.ParseDuration(s.Since)
	if err != nil || d == 0 {
		return 0, refuseFlag("since", "is %.40q: write a duration, such as 10m or 1d", s.Since)
	}
	return time.Duration(d), nil
}

func refuseFlag(name, format string, args ...any) error {
	return errs.New(errs.Invalid, "--"+name+" "+format, args...).With("field", name)
}

type accessStatusCmd struct {
	remote `embed:""`
	output `embed:""`
	since  `embed:""`
}

type accessCloseCmd struct {
	remote `embed:""`
	since  `embed:""`
	Force  bool `help:"Close although somebody would be refused, or something else speaks against it."`
}

// Help is the long form of gesta access close --help.
func (accessCloseCmd) Help() string {
	return `It is refused, with the reasons, while callers use the cluster whom no rule allows that, while nobody but who can read a node's data folder
is admin, and while a node does not answer or cannot prove itself to the others. gesta access open undoes it.`
}

type accessOpenCmd struct {
	remote `embed:""`
}

type accessCheckCmd struct {
	remote  `embed:""`
	output  `embed:""`
	Group   []string `placeholder:"GROUP" help:"A group that the subject is in: group:ISSUER/NAME."`
	Subject string   `arg:"" name:"who" help:"token:NAME, cert:NAME, user:ISSUER/NAME, group:ISSUER/NAME or anyone."`
	Action  string   `arg:"" help:"read, append, execute, serve, consume, operate, observe or admin."`
	Topic   string   `arg:"" optional:"" help:"A topic, a kind of entities or a subscription; without it, all of them."`
}

type accessBlockCmd struct {
	remote  `embed:""`
	Subject string `arg:"" help:"token:NAME, cert:NAME, user:ISSUER/NAME or group:ISSUER/NAME."`
}

type accessUnblockCmd struct {
	remote  `embed:""`
	Subject string `arg:"" help:"Who is blocked, as gesta access status shows it."`
}

func (c *accessStatusCmd) Run(a *app) error {
	length, err := c.length()
	if err != nil {
		return err
	}
	server, err := a.look(c.remote)
	if err != nil {
		return err
	}
	defer server.Close()
	s, err := server.Access(a.ctx, length)
	if err != nil {
		return err
	}
	if c.json() {
		return a.printJSON(s)
	}
	if err := a.facts(c.output, "access", accessText(&s), "blocked", blockedText(s.Blocks)); err != nil {
		return err
	}
	for _, w := range s.Warnings {
		if _, err := fmt.Fprintf(a.Out, "warning: %s\n  remedy: %s\n", w.Message, w.Remedy); err != nil {
			return err
		}
	}
	before := "cannot be closed yet: "
	if s.Closed {
		before = "something is wrong: "
	}
	for _, o := range s.Obstacles {
		a.note("%s%s", before, o)
	}
	a.noteSilent(s.SilentNodes, "may know more refusals")
	return a.listRefusals(c.output, &s)
}

func accessText(s *client.AccessStatus) string {
	text := "open: everybody may do everything"
	if s.Closed {
		text = "closed: what no rule allows is refused"
	}
	if !s.Changed.IsZero() {
		text += " (since " + timeText(s.Changed) + ")"
	}
	return text
}

func blockedText(all []client.Block) string {
	var names []string
	for _, b := range all {
		names = append(names, b.Subject)
	}
	if len(names) == 0 {
		return "nobody"
	}
	return strings.Join(names, ", ")
}

func (a *app) listRefusals(o output, s *client.AccessStatus) error {
	if len(s.Refusals) == 0 {
		a.note("no refusals: the rules allow all that was asked for")
		return nil
	}
	title := "would be refused"
	if s.Closed {
		title = "refused"
	}
	l := newListing(a, o, 0, "callers", column{title: title, min: 12}, column{title: "address"}, column{title: "program"}, column{title: "action"},
		column{title: "topic"}, column{title: "times", right: true}, column{title: "last"}, column{title: "reason"})
	for _, r := range s.Refusals {
		who := r.Subject
		if who == "" {
			who = "(nobody known)"
		}
		if more, err := l.add(r, who, r.Address, r.Program, r.Action, r.Topic, thousands(r.Count), timeText(r.Last), r.Reason); !more || err != nil {
			return err
		}
	}
	if s.MoreRefusals > 0 {
		a.note("and %s more, which nodes have no room to remember", thousands(s.MoreRefusals))
	}
	return l.end("", "")
}

func (c *accessCloseCmd) Run(a *app) error {
	length, err := c.length()
	if err != nil {
		return err
	}
	server, err := a.connect(c.remote)
	if err != nil {
		return err
	}
	defer server.Close()
	silent, err := server.CloseAccess(a.ctx, length, c.Force)
	if err != nil {
		return err
	}
	a.note("the cluster is closed: what no rule allows is refused; gesta access open undoes it")
	a.noteSilent(silent, "stay open until they hear of that")
	return nil
}

func (c *accessOpenCmd) Run(a *app) error {
	server, err := a.connect(c.remote)
	if err != nil {
		return err
	}
	defer server.Close()
	silent, err := server.OpenAccess(a.ctx)
	if err != nil {
		return err
	}
	a.note("the cluster is open: everybody may do everything")
	a.noteSilent(silent, "stay closed until they hear of that")
	return nil
}

func (c *accessCheckCmd) Run(a *app) error {
	server, err := a.connect(c.remote)
	if err != nil {
		return err
	}
	defer server.Close()
	p, err := server.CheckAccess(a.ctx, c.Subject, c.Action, c.Topic, c.Group...)
	if err != nil {
		return err
	}
	if c.json() {
		return a.printJSON(p)
	}
	answer := "no"
	if p.Allowed {
		answer = "yes"
	}
	if !p.Closed {
		a.note("the cluster is open, where everybody may do everything; this is what holds once it is closed")
	}
	return a.facts(c.output, answer, p.By)
}

func (c *accessBlockCmd) Run(a *app) error {
	server, err := a.connect(c.remote)
	if err != nil {
		return err
	}
	defer server.Close()
	silent, err := server.BlockSubject(a.ctx, c.Subject)
	if err != nil {
		return err
	}
	a.note("blocked %s", c.Subject)
	a.noteSilent(silent, "may let it in until they hear of that")
	return nil
}

func (c *accessUnblockCmd) Run(a *app) error {
	server, err := a.connect(c.remote)
	if err != nil {
		return err
	}
	defer server.Close()
	if err := server.UnblockSubject(a.ctx, c.Subject); err != nil {
		return err
	}
	a.note("%s is not blocked any more", c.Subject)
	return nil
}
