package entitycmd

import (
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
	Cancel  timersCancelCmd  `cmd:"" name:"cancel" help:"Cancel a pending timer. The entity that set it is not notified."`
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

// sender returns the selected kind and key. Either may be empty.
func (f senderFilter) sender() (command.Target, error) {
	switch {
	case f.Sender == "":
		return command.Target{}, nil
	case strings.Contains(f.Sender, "/"):
		return parseEntity(f.Sender)
	}
	return command.ParseTarget(f.Sender)
}

type timersListCmd struct {
	DueWithin    *time.Duration `name:"due-within" placeholder:"DURATION" help:"List only the timers that are due within this time, such as 1h, including overdue ones. Required unless you specify KIND/KEY."`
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
	t, err := c.sender()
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

// namedTimer provides the connection flags and the arguments of the commands for one timer.
type namedTimer struct {
	command.Remote `embed:""`
	Sender         string `arg:"" name:"sender" help:"Entity that set the timer, as KIND/KEY."`
	Name           string `arg:"" name:"name" help:"Timer name, as shown by gesta timers list."`
}

// change connects, applies call to the timer, and prints the confirmation.
func (c namedTimer) change(a *command.App, done string, call func(s *client.Client, sender command.Target) error) error {
	t, err := parseEntity(c.Sender)
	if err != nil {
		return err
	}
	if err := withClient(a, c.Remote, func(s *client.Client) error { return call(s, t) }); err != nil {
		return err
	}
	a.Note("%s timer %s of %s", done, display.EscapeForTerminal(c.Name), display.EscapeForTerminal(t.String()))
	return nil
}

type timersFireCmd struct {
	namedTimer `embed:""`
}

func (c *timersFireCmd) Run(a *command.App) error {
	return c.change(a, "fired", func(s *client.Client, t command.Target) error { return s.FireTimer(a.Ctx, t.Topic, t.Key, c.Name) })
}

type timersCancelCmd struct {
	namedTimer `embed:""`
}

func (c *timersCancelCmd) Run(a *command.App) error {
	return c.change(a, "canceled", func(s *client.Client, t command.Target) error { return s.CancelTimer(a.Ctx, t.Topic, t.Key, c.Name) })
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
	Duration           time.Duration `arg:"" name:"duration" help:"Time to add to the clock, such as 15m or 48h."`
}

// Help returns the detailed help for gesta timers advance.
func (timersAdvanceCmd) Help() string {
	return `The clock steps from one due time to the next, and the command returns when the resulting commands have been decided. It
affects timers and the time that handlers see. It cannot be moved back. The command waits for up to a minute. Servers without a
test clock, which "gesta dev" enables, refuse it.`
}

func (c *timersAdvanceCmd) Run(a *command.App) error {
	return withClient(a, c.Remote, func(s *client.Client) error {
		now, err := s.AdvanceTime(a.Ctx, c.Duration)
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
