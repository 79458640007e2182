package entitycmd

import (
	"strings"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
)

// ActionsCmd is "gesta actions".
type ActionsCmd struct {
	List    actionsListCmd    `cmd:"" name:"list" help:"List the commands that entities have sent and that have no outcome yet."`
	Abandon actionsAbandonCmd `cmd:"" name:"abandon" help:"Give up on an undelivered command, so that the commands behind it are delivered."`
}

type actionsListCmd struct {
	senderFilter `embed:""`
}

// Help returns the detailed help for gesta actions list.
func (actionsListCmd) Help() string {
	return `Actions are listed oldest first, in one of these states:

    pending     waiting for its first attempt, or for a handler
    retrying    has failed and will be retried
    parked      is not retried until you run "gesta subscriptions replay @actions.KIND" with the target's kind
    blocked     is behind a failing action from the same sender to the same target

The JSON output includes the payloads.`
}

func (c *actionsListCmd) Run(a *command.App) error {
	t, err := c.sender()
	if err != nil {
		return err
	}
	return withClient(a, c.Remote, func(s *client.Client) error {
		list, err := s.PendingActions(a.Ctx, client.ActionQuery{Kind: t.Topic, Key: t.Key, Limit: c.Limit})
		if err != nil {
			return err
		}
		return c.print(a, &list)
	})
}

func (c *actionsListCmd) print(a *command.App, list *client.ActionList) error {
	l := command.NewListing(a, c.OutputFlag, uint64(len(list.Actions)), "actions", display.Column{Title: "sender", Min: 12}, display.Column{Title: "id"}, display.Column{Title: "command"},
		display.Column{Title: "target", Min: 12}, display.Column{Title: "state"}, display.Column{Title: "sent"}, display.Column{Title: "reason", Min: 10})
	for _, p := range list.Actions {
		reason, _, _ := strings.Cut(p.Reason, "\n")
		if _, err := l.Add(p, p.Kind+"/"+p.Key, p.ID, p.Command.Name, p.Command.Kind+"/"+p.Command.Key, p.State, display.TimeText(p.Created), reason); err != nil {
			return err
		}
	}
	if err := l.End("", "no undelivered actions found"); err != nil {
		return err
	}
	if list.Truncated {
		a.Note("more actions not shown; use a higher --limit, or specify a sender")
	}
	return nil
}

type actionsAbandonCmd struct {
	command.Remote `embed:""`
	Sender         string `arg:"" name:"sender" help:"Entity that sent the command, as KIND/KEY."`
	ID             string `arg:"" name:"id" help:"Action ID, as shown by gesta actions list."`
}

// Help returns the detailed help for gesta actions abandon.
func (actionsAbandonCmd) Help() string {
	return `This is final: the target can no longer accept the command. If the action names an on_failure command, the sender receives it.
Only the oldest undelivered action from a sender to a target can be abandoned.`
}

func (c *actionsAbandonCmd) Run(a *command.App) error {
	t, err := parseEntity(c.Sender)
	if err != nil {
		return err
	}
	if err := withClient(a, c.Remote, func(s *client.Client) error { return s.AbandonAction(a.Ctx, t.Topic, t.Key, c.ID) }); err != nil {
		return err
	}
	a.Note("abandoned action %s of %s", display.EscapeForTerminal(c.ID), display.EscapeForTerminal(t.String()))
	return nil
}
