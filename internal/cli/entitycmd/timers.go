package entitycmd

import (
	"context"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
)

// TimersCmd is "gesta timers".
type TimersCmd struct {
	List    timersListCmd    `cmd:"" name:"list" help:"List an entity's pending timers, or all timers that are due soon."`
	Fire    timersFireCmd    `cmd:"" name:"fire" help:"Fire a pending timer immediately, even if timers are paused."`
	Cancel  timersCancelCmd  `cmd:"" name:"cancel" help:"Cancel one pending timer, or all that match. The entities that set them are not notified."`
	Pause   timersPauseCmd   `cmd:"" name:"pause" help:"Stop all timers of the cluster from firing."`
	Resume  timersResumeCmd  `cmd:"" name:"resume" help:"Resume timers after a pause, a recovery, a restore or a clock jump. Overdue timers then fire."`
	Advance timersAdvanceCmd `cmd:"" name:"advance" help:"Move the test clock of gesta dev forward, and fire the timers that become due."`
}

// senderFilter provides the arguments of the commands that list timers and actions.
type senderFilter struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
	Limit              uint32 `name:"limit" placeholder:"N" help:"Maximum number of results (default 1,000, at most 10,000)."`
	Sender             string `arg:"" name:"sender" optional:"" help:"Sending entity as KIND/KEY, or KIND for all entities of a kind. Omit it to include every kind that you may read."`
}

// parseSender returns the kind and key of KIND/KEY, KIND or the empty string.
func parseSender(text string) (command.Target, error) {
	switch {
	case text == "":
		return command.Target{}, nil
	case strings.Contains(text, "/"):
		return parseEntity(text)
	}
	return command.ParseTarget(text)
}

type timersListCmd struct {
	DueWithin    *time.Duration `name:"due-within" placeholder:"DURATION" help:"List only the timers that are due within this time, such as 1h or 7d, including overdue ones. Required unless you specify KIND/KEY."`
	senderFilter `embed:""`
}

// Help returns the detailed help for gesta timers list.
func (timersListCmd) Help() string {
	return `Timers are ordered by due time. The JSON output includes their payloads.

Examples:

    gesta timers list order/o-1
    gesta timers list --due-within 1h
    gesta timers list order --due-within 0s`
}

func (c *timersListCmd) Run(a *command.App) error {
	t, err := parseSender(c.Sender)
	if err != nil {
		return err
	}
	if t.Key == "" && c.DueWithin == nil {
		return errs.New(errs.Invalid, "specify an entity as KIND/KEY, or a period such as --due-within 1h")
	}
	return withClient(a, c.Remote, func(s *client.Client) error {
		list, err := s.Timers(a.Ctx, client.TimerQuery{Kind: t.Topic, Key: t.Key, DueWithin: c.DueWithin, Limit: c.Limit})
		if err != nil {
			return err
		}
		return c.print(a, &list)
	})
}

func (c *timersListCmd) print(a *command.App, list *client.TimerList) error {
	l := command.NewListing(a, c.OutputFlag, uint64(len(list.Timers)), "timers", display.Column{Title: "sender", Min: 12}, display.Column{Title: "name"}, display.Column{Title: "due"},
		display.Column{Title: "in", Right: true}, display.Column{Title: "command"}, display.Column{Title: "target", Min: 12})
	for _, t := range list.Timers {
		in := t.Due.Sub(list.Now).Round(time.Second).String()
		if _, err := l.Add(t, t.Kind+"/"+t.Key, t.Name, display.TimeText(t.Due), in, t.Command.Name, t.Command.Kind+"/"+t.Command.Key); err != nil {
			return err
		}
	}
	if err := l.End("", "no pending timers found"); err != nil {
		return err
	}
	if list.Truncated {
		a.Note("more timers not shown; use a higher --limit, or narrow the selection")
	}
	if list.Paused != "" {
		a.Note("timers are paused: %s; run \"gesta timers resume\" to continue", list.Paused)
	}
	return nil
}

// withClient connects to a server and runs call.
func withClient(a *command.App, r command.Remote, call func(*client.Client) error) error {
	server, err := a.Connect(r)
	if err != nil {
		return err
	}
	defer server.Close()
	return call(server)
}

type timersFireCmd struct {
	command.Remote `embed:""`
	Sender         string `arg:"" name:"sender" help:"Entity that set the timer, as KIND/KEY."`
	Name           string `arg:"" name:"name" help:"Timer name, as shown by gesta timers list."`
}

func (c *timersFireCmd) Run(a *command.App) error {
	return changeOne(a, c.Remote, "fired timer", c.Sender, c.Name, (*client.Client).FireTimer)
}

// changeOne connects, applies call to the timer or action with the given name, and prints the confirmation.
func changeOne(a *command.App, r command.Remote, done, sender, name string, call func(s *client.Client, ctx context.Context, kind, key, name string) error) error {
	t, err := parseEntity(sender)
	if err != nil {
		return err
	}
	if err := withClient(a, r, func(s *client.Client) error { return call(s, a.Ctx, t.Topic, t.Key, name) }); err != nil {
		return err
	}
	a.Note("%s %s of %s", done, display.EscapeForTerminal(name), display.EscapeForTerminal(t.String()))
	return nil
}

// bulkFlags provides the flags of the commands that end one timer or action, or all that match.
type bulkFlags struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
	All                bool   `name:"all" help:"Select all that match, instead of one."`
	Yes                bool   `name:"yes" help:"Confirm. Without this flag, --all only reports how many match."`
	Command            string `name:"command" placeholder:"NAME" help:"With --all, select only those that send this command."`
}

// checkOne validates a command line without --all. filtered reports whether it has a filter other than --command.
func (f *bulkFlags) checkOne(argument, value string, filtered bool) error {
	switch {
	case filtered || f.Command != "":
		return errs.New(errs.Invalid, "filters require --all")
	case value == "":
		return errs.New(errs.Invalid, "specify KIND/KEY and %s, or use --all", argument)
	}
	return nil
}

// report prints the result of a command with --all, which has applied or would apply verb to n objects.
func (f *bulkFlags) report(a *command.App, verb string, n uint64, noun string, result any) error {
	switch {
	case !f.Yes && n > 0:
		return errs.New(errs.Invalid, "%s would be %s; add --yes to confirm", display.Count(n, noun), verb)
	case f.JSON():
		return a.PrintJSON(result)
	}
	a.Note("%s %s", verb, display.Count(n, noun))
	return nil
}

type timersCancelCmd struct {
	bulkFlags `embed:""`
	DueWithin *time.Duration `name:"due-within" placeholder:"DURATION" help:"With --all, select only the timers that are due within this time, including overdue ones."`
	Sender    string         `arg:"" name:"sender" help:"Entity that set the timer, as KIND/KEY. With --all, KIND selects all entities of a kind."`
	Name      string         `arg:"" name:"name" optional:"" help:"Timer name, as shown by gesta timers list. With --all, omit it to select every name."`
}

// Help returns the detailed help for gesta timers cancel.
func (timersCancelCmd) Help() string {
	return `With --all, the timers are canceled one by one. If the command is interrupted, run it again.

Examples:

    gesta timers cancel order/o-1 deadline
    gesta timers cancel order deadline --all --yes
    gesta timers cancel order --all --command Remind --due-within 0s --yes`
}

func (c *timersCancelCmd) Run(a *command.App) error {
	if !c.All {
		if err := c.checkOne("the timer's name", c.Name, c.DueWithin != nil); err != nil {
			return err
		}
		return changeOne(a, c.Remote, "canceled timer", c.Sender, c.Name, (*client.Client).CancelTimer)
	}
	t, err := parseSender(c.Sender)
	if err != nil {
		return err
	}
	return withClient(a, c.Remote, func(s *client.Client) error {
		n, err := s.CancelTimers(a.Ctx, client.TimerFilter{Kind: t.Topic, Key: t.Key, Name: c.Name, Command: c.Command, DueWithin: c.DueWithin}, !c.Yes)
		if err != nil {
			return err
		}
		return c.report(a, "canceled", n, "timer", map[string]uint64{"canceled": n})
	})
}

type timersPauseCmd struct {
	command.Remote `embed:""`
}

// Help returns the detailed help for gesta timers pause.
func (timersPauseCmd) Help() string {
	return `Entities can still set and cancel timers, and commands that have already been sent are still delivered. To stop those, use
"gesta subscriptions pause @actions.KIND".`
}

func (c *timersPauseCmd) Run(a *command.App) error {
	if err := withClient(a, c.Remote, func(s *client.Client) error { return s.PauseTimers(a.Ctx) }); err != nil {
		return err
	}
	a.Note("paused timers")
	return nil
}

type timersResumeCmd struct {
	command.Remote `embed:""`
}

func (c *timersResumeCmd) Run(a *command.App) error {
	if err := withClient(a, c.Remote, func(s *client.Client) error { return s.ResumeTimers(a.Ctx) }); err != nil {
		return err
	}
	a.Note("resumed timers")
	return nil
}

type timersAdvanceCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
	Duration           time.Duration `arg:"" name:"duration" help:"Time to add to the clock, such as 15m or 21d."`
}

// Help returns the detailed help for gesta timers advance.
func (timersAdvanceCmd) Help() string {
	return `The clock steps from one due time to the next, and the command returns when the resulting commands have been decided. It
affects timers and the time that handlers see. It cannot be moved back. The command waits for up to a minute. Servers without a
test clock, which "gesta dev" enables, refuse it.`
}

func (c *timersAdvanceCmd) Run(a *command.App) error {
	return withClient(a, c.Remote, func(s *client.Client) error {
		stop := a.ExplainWait(func(ctx context.Context) string {
			return command.MissingHandlers(ctx, s, targetKinds(ctx, s))
		})
		now, err := s.AdvanceTime(a.Ctx, c.Duration)
		stop()
		switch {
		case err != nil:
			return err
		case c.JSON():
			return a.PrintJSON(map[string]time.Time{"now": now})
		}
		a.Note("advanced the clock by %s to %s", c.Duration, display.TimeText(now))
		return nil
	})
}

// targetKinds returns the kinds of the entities to which actions are being delivered. It returns none after an error.
func targetKinds(ctx context.Context, s *client.Client) (kinds []string) {
	pending, _ := s.PendingActions(ctx, client.ActionQuery{})
	for _, action := range pending.Actions {
		if action.State == "pending" || action.State == "retrying" {
			kinds = append(kinds, action.Command.Kind)
		}
	}
	return kinds
}
