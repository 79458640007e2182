package entitycmd

import (
	"strings"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
)

// ActionsCmd is "gesta actions".
type ActionsCmd struct {
	List    actionsListCmd    `cmd:"" name:"list" help:"List the commands that entities have sent and that have no outcome yet."`
	Abandon actionsAbandonCmd `cmd:"" name:"abandon" help:"Give up on one undelivered command, or all that match, so that the commands behind them are delivered."`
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

Replaying an action that is parked with action_hops starts a new chain. The JSON output includes the payloads.`
}

func (c *actionsListCmd) Run(a *command.App) error {
	t, err := parseSender(c.Sender)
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
	bulkFlags `embed:""`
	To        string `name:"to" placeholder:"KIND" help:"With --all, select only the actions to entities of this kind."`
	Parked    bool   `name:"parked" help:"With --all, select only parked actions. Those that they block are then delivered."`
	Sender    string `arg:"" name:"sender" help:"Entity that sent the command, as KIND/KEY. With --all, KIND selects all entities of a kind."`
	ID        string `arg:"" name:"id" optional:"" help:"Action ID, as shown by gesta actions list. Omit it with --all."`
}

// Help returns the detailed help for gesta actions abandon.
func (actionsAbandonCmd) Help() string {
	return `This is final: the target can no longer accept the command. If the action names an on_failure command, the sender receives it.
The actions from a sender to a target can be abandoned only in order, oldest first.

Without --parked, --all includes the actions that are merely waiting for their turn. If the command is interrupted, run it again.

Examples:

    gesta actions abandon order/o-1 5f0c2a7e9b1d4c3a8e6f7a2b1c0d9e8f
    gesta actions abandon order --all --parked --yes
    gesta actions abandon order --all --to coupon --command Redeem --yes`
}

func (c *actionsAbandonCmd) Run(a *command.App) error {
	if !c.All {
		if err := c.checkOne("the action's ID", c.ID, c.To != "" || c.Parked); err != nil {
			return err
		}
		return changeOne(a, c.Remote, "abandoned action", c.Sender, c.ID, (*client.Client).AbandonAction)
	}
	if c.ID != "" {
		return errs.New(errs.Invalid, "specify either an action's ID or --all")
	}
	t, err := parseSender(c.Sender)
	if err != nil {
		return err
	}
	return withClient(a, c.Remote, func(s *client.Client) error {
		r, err := s.AbandonActions(a.Ctx, client.ActionFilter{Kind: t.Topic, Key: t.Key, TargetKind: c.To, Command: c.Command, Parked: c.Parked}, !c.Yes)
		if err != nil {
			return err
		}
		if r.Skipped > 0 {
			a.Note("skipping %s behind earlier actions that do not match", display.Count(r.Skipped, "matching action"))
		}
		return c.report(a, "abandoned", r.Abandoned, "action", r)
	})
}
