package cli

import (
	"strings"

	"github.com/gesta-db/gesta/client"
)

type actionsCmd struct {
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

func (c *actionsListCmd) Run(a *app) error {
	t, err := c.sender()
	if err != nil {
		return err
	}
	return a.withClient(c.remote, func(s *client.Client) error {
		list, err := s.PendingActions(a.ctx, client.ActionQuery{Kind: t.topic, Key: t.key, Limit: c.Limit})
		if err != nil {
			return err
		}
		return c.print(a, &list)
	})
}

func (c *actionsListCmd) print(a *app, list *client.ActionList) error {
	l := newListing(a, c.output, uint64(len(list.Actions)), "actions", column{title: "sender", min: 12}, column{title: "id"}, column{title: "command"},
		column{title: "target", min: 12}, column{title: "state"}, column{title: "sent"}, column{title: "reason", min: 10})
	for _, p := range list.Actions {
		reason, _, _ := strings.Cut(p.Reason, "\n")
		if _, err := l.add(p, p.Kind+"/"+p.Key, p.ID, p.Command.Name, p.Command.Kind+"/"+p.Command.Key, p.State, timeText(p.Created), reason); err != nil {
			return err
		}
	}
	if err := l.end("", "no undelivered actions found"); err != nil {
		return err
	}
	if list.Truncated {
		a.note("more actions not shown; use a higher --limit, or specify a sender")
	}
	return nil
}

type actionsAbandonCmd struct {
	remote `embed:""`
	Sender string `arg:"" name:"sender" help:"Entity that sent the command, as KIND/KEY."`
	ID     string `arg:"" name:"id" help:"Action ID, as shown by gesta actions list."`
}

// Help returns the detailed help for gesta actions abandon.
func (actionsAbandonCmd) Help() string {
	return `This is final: the target can no longer accept the command. If the action names an on_failure command, the sender receives it.
Only the oldest undelivered action from a sender to a target can be abandoned.`
}

func (c *actionsAbandonCmd) Run(a *app) error {
	t, err := parseEntity(c.Sender)
	if err != nil {
		return err
	}
	if err := a.withClient(c.remote, func(s *client.Client) error { return s.AbandonAction(a.ctx, t.topic, t.key, c.ID) }); err != nil {
		return err
	}
	a.note("abandoned action %s of %s", visible(c.ID), visible(t.String()))
	return nil
}
