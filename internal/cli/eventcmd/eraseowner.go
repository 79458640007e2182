package eventcmd

import (
	"strings"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/base/text/usertext"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
)

// parseOwner splits the value of --owner. The flag is a list so that a second one is refused instead of replacing the first.
func parseOwner(flags []string, hasStreams bool) (ownership, owner string, err error) {
	if hasStreams || len(flags) > 1 {
		return "", "", errs.New(errs.Invalid, "--owner cannot be combined with streams, events or another owner; "+
			"run a separate command for each")
	}
	ownership, owner, _ = strings.Cut(flags[0], "/")
	if ownership == "" || owner == "" {
		return "", "", errs.New(errs.Invalid, "--owner is %.80q; use OWNERSHIP/ID, for example user/u-17", flags[0])
	}
	return ownership, owner, nil
}

// eraseOwner implements gesta erase --owner.
func (c *EraseCmd) eraseOwner(a *command.App) error {
	ownership, owner, err := parseOwner(c.Owner, len(c.Stream)+len(c.Event) > 0 || c.File != "")
	if err != nil {
		return err
	}
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	e, err := server.EraseOwner(a.Ctx, ownership, owner, client.EraseOwnerOptions{Now: c.Now, DryRun: !c.Yes})
	if err != nil {
		return err
	}
	if err := printOwnerErasure(a, c.OutputFlag, &e); err != nil {
		return err
	}
	sum := totalsOf(&e)
	if sum.Events+sum.Streams == 0 && e.State != "requested" && !e.MustRepeat {
		a.Note("no retained event names this owner; check the ID")
	} else if !c.Yes {
		return errs.New(errs.Invalid, "%s in %s would be permanently erased from every disk; add --yes to confirm",
			display.Count(sum.Events, "event"), display.Count(sum.Streams, "stream"))
	}
	if c.Yes && e.State != "erased" {
		a.Note(`run "gesta erasures --owner %s" to track progress`, usertext.ShellWord(c.Owner[0]))
	}
	if e.State == "removed" { // a source that must catch up is not a failure of this request
		return nil
	}
	return checkCompletable(&e)
}

// showOwner implements gesta erasures --owner.
func (c *ErasuresCmd) showOwner(a *command.App) error {
	ownership, owner, err := parseOwner(c.Owner, len(c.Stream) > 0)
	if err != nil {
		return err
	}
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	for {
		e, err := server.OwnerErasure(a.Ctx, ownership, owner)
		if err != nil {
			return err
		}
		if !c.Wait || e.State == "erased" || e.MustRepeat {
			if err := printOwnerErasure(a, c.OutputFlag, &e); err != nil || !c.Wait {
				return err
			}
			return checkCompletable(&e)
		}
		if err := retry.Sleep(a.Ctx, erasurePollInterval); err != nil {
			return err
		}
	}
}

func checkCompletable(e *client.OwnerErasure) error {
	if !e.MustRepeat {
		return nil
	}
	return errs.New(errs.Conflict, "the erasure is incomplete; correct the cause that the receipt names, and run "+
		`"gesta erase --owner %s --yes" again`, usertext.ShellWord(e.Ownership+"/"+e.Owner))
}

func totalsOf(e *client.OwnerErasure) (sum client.OwnerErasureTopic) {
	for _, t := range e.Topics {
		sum.Streams += t.Streams
		sum.Events += t.Events
		sum.SharedStreams += t.SharedStreams
		sum.RevealingKeys += t.RevealingKeys
	}
	return sum
}

func printOwnerErasure(a *command.App, o command.OutputFlag, e *client.OwnerErasure) error {
	if o.JSON() {
		return a.PrintJSON(e)
	}
	columns := []display.Column{{Title: "topic"}, {Title: "streams", Right: true}, {Title: "events", Right: true}}
	l := command.NewListing(a, o, uint64(len(e.Topics)), "topics", columns...)
	for _, t := range e.Topics {
		if _, err := l.Add(t, t.Topic, display.Thousands(t.Streams), display.Thousands(t.Events)); err != nil {
			return err
		}
	}
	if err := l.End("", ""); err != nil {
		return err
	}
	if e.State != "" {
		details := []string{"state", e.State, "requested", display.TimeText(e.Requested)}
		if e.Caller.Subject != "" {
			details = append(details, "caller", e.Caller.Subject)
		}
		if err := a.PrintDetails(o, details...); err != nil {
			return err
		}
	}
	sum := totalsOf(e)
	if sum.SharedStreams > 0 {
		a.Note("streams that also have other owners, and are erased entirely: %s", display.Thousands(sum.SharedStreams))
	}
	if sum.RevealingKeys > 0 {
		a.Note("other keys that contain the owner's ID, and are kept: %s", display.Thousands(sum.RevealingKeys))
	}
	noteRemainingCopies(a, []client.Erasure{{Holders: e.Holders, Warnings: e.Warnings}})
	return nil
}
