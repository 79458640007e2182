package resourcecmd

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
	"github.com/gesta-db/gesta/internal/resource"
)

// SubscriptionsCmd is "gesta subscriptions".
type SubscriptionsCmd struct {
	List     subscriptionsListCmd     `cmd:"" name:"list" help:"List subscriptions with their state and lag."`
	Describe subscriptionsDescribeCmd `cmd:"" name:"describe" help:"Show a subscription's checkpoint, errors and parked events (dead letters)."`
	Pause    subscriptionsPauseCmd    `cmd:"" name:"pause" help:"Pause delivery."`
	Resume   subscriptionsResumeCmd   `cmd:"" name:"resume" help:"Resume a paused subscription, or one that stopped on an error."`
	Restart  subscriptionsRestartCmd  `cmd:"" name:"restart" help:"Move a subscription's checkpoint (reset its offsets) and deliver events from there."`
	Rebuild  subscriptionsRebuildCmd  `cmd:"" name:"rebuild" help:"Rebuild a projection (read model) while its table stays in use."`
	Skip     subscriptionsSkipCmd     `cmd:"" name:"skip" help:"Skip one failing event, identified by its stream and revision or by --lane."`
	Replay   subscriptionsReplayCmd   `cmd:"" name:"replay" help:"Redeliver parked events from the dead-letter queue."`
	Wait     subscriptionsWaitCmd     `cmd:"" name:"wait" help:"Wait until a subscription has processed a position (read-your-writes)."`
	Verify   subscriptionsVerifyCmd   `cmd:"" name:"verify" help:"Compare a mirror's tables with the source database, and list the rows that differ."`
}

// laneFlag provides --lane, which selects one lane of a subscription.
type laneFlag struct {
	Lane *uint32 `name:"lane" placeholder:"N" help:"Limit the command to this lane (a unit of parallel delivery, numbered from 0). By default, it applies to all lanes."`
}

// selects reports whether the flag selects the given lane. Without the flag, every lane is selected.
func (l laneFlag) selects(number uint32) bool { return l.Lane == nil || *l.Lane == number }

type subscriptionsListCmd struct {
	laneFlag           `embed:""`
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
}

// namedSubscription provides the connection flags and the name argument of the commands for one subscription.
type namedSubscription struct {
	command.Remote `embed:""`
	Name           string `arg:"" name:"name" help:"Subscription name."`
}

type subscriptionsDescribeCmd struct {
	laneFlag           `embed:""`
	command.OutputFlag `embed:""`
	namedSubscription  `embed:""`
}

type subscriptionsPauseCmd struct {
	laneFlag          `embed:""`
	namedSubscription `embed:""`
}

type subscriptionsResumeCmd struct {
	laneFlag          `embed:""`
	WithPolicy        bool `name:"with-policy" help:"Start applying the subscription's on_error policy. Needed only for a subscription created by gesta import-journal, which ignores its policy and retries failed events indefinitely until you pass this flag."`
	FromFork          bool `name:"from-fork" help:"Continue a subscription in the state ahead from the point at which a recovery or restore forked the log. Its target keeps the data of the lost events. To remove that data from a table, use gesta subscriptions rebuild instead."`
	namedSubscription `embed:""`
}

type subscriptionsRestartCmd struct {
	From              string  `name:"from" default:"start" placeholder:"POINT" help:"Position to restart from, in any format that gesta read --from accepts (default start)."`
	Shard             *uint32 `name:"shard" placeholder:"N" help:"Move the checkpoint only for this shard (default: all shards that the subscription reads)."`
	laneFlag          `embed:""`
	Emptied           bool `name:"emptied" help:"Confirm that you have paused the subscription and then emptied the tables that it writes. Required to rewind a subscription that runs custom SQL (statements), which would otherwise apply events twice."`
	Yes               bool `name:"yes" help:"Confirm the restart. Without this flag, the command only reports how many events would be redelivered. A subscription to entities executes their commands again. Undelivered and parked events before the new position are skipped."`
	namedSubscription `embed:""`
}

type subscriptionsRebuildCmd struct {
	DryRun            bool `name:"dry-run" xor:"how" help:"Check whether a rebuild is possible and report what it requires, without starting it."`
	Cancel            bool `name:"cancel" xor:"how" help:"Cancel the rebuild in progress."`
	Yes               bool `name:"yes" help:"Confirm the rebuild if events have expired. The data that they produced is then lost."`
	namedSubscription `embed:""`
}

// Help returns the detailed help for gesta subscriptions rebuild.
func (subscriptionsRebuildCmd) Help() string {
	return "Builds a new table while the current one continues to be updated. Once the new table has caught up, the differences are " +
		"applied to the current table atomically. The rebuild continues on the server if you interrupt this command."
}

type subscriptionsSkipCmd struct {
	Lane              *uint32 `name:"lane" placeholder:"N" help:"Skip the event that is failing in this lane, instead of naming a stream and revision. Lanes are numbered from 0. If several of the lane's events are failing, name one instead."`
	namedSubscription `embed:""`
	Stream            string `arg:"" name:"stream" optional:"" help:"Stream of the failing event as TOPIC/KEY, as shown by gesta subscriptions describe. Required unless --lane is set."`
	Revision          uint64 `arg:"" name:"revision" optional:"" help:"Revision of the failing event, as shown by gesta subscriptions describe. Required with a stream: if it is omitted or does not match, the command fails and skips nothing."`
}

type subscriptionsReplayCmd struct {
	namedSubscription `embed:""`
	Stream            string `arg:"" name:"stream" optional:"" help:"Stream whose parked events to replay, as TOPIC/KEY. Omit it to replay all parked events."`
}

type subscriptionsWaitCmd struct {
	namedSubscription `embed:""`
	Position          string   `name:"position" placeholder:"TOKEN" help:"Position to wait for, as a token returned by an append or a read (default: the current end of the log)."`
	Streams           []string `name:"stream" sep:"none" placeholder:"TOPIC/KEY" help:"Wait only for this stream, such as that of the write which returned the position, so that other parked streams do not fail the wait. Repeatable."`
}

// Help returns the detailed help for gesta subscriptions wait.
func (subscriptionsWaitCmd) Help() string {
	return `--timeout limits the entire wait (default 10s). If the subscription has not processed the position by then, the command
fails and the subscription keeps running. To wait for a large backlog, pass a longer limit, such as --timeout 10m.`
}

// withClient connects, runs call, and prints the confirmation unless done is empty.
func (c namedSubscription) withClient(a *command.App, done string, call func(*client.Client) error) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	if err := call(server); err != nil {
		return err
	}
	if done != "" {
		a.Note("%s %s", done, c.Name)
	}
	return nil
}

func (c *subscriptionsListCmd) Run(a *command.App) error {
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	lanes, err := server.SubscriptionLanes(a.Ctx, "")
	if err != nil {
		return err
	}
	l := command.NewListing(a, c.OutputFlag, 0, "subscriptions", display.Column{Title: "subscription", Min: 12}, display.Column{Title: "shard", Right: true},
		display.Column{Title: "lane", Right: true}, display.Column{Title: "state"}, display.Column{Title: "lag", Right: true}, display.Column{Title: "events/s", Right: true}, display.Column{Title: "blocked", Right: true}, display.Column{Title: "reason"})
	for _, s := range lanes {
		if !c.selects(s.Lane) {
			continue
		}
		reason, _, _ := strings.Cut(s.Reason, "\n")
		more, err := l.Add(s, s.Subscription, display.Number(uint64(s.Shard)), display.Number(uint64(s.Lane)), s.State,
			laneLag(s), display.PerSecond(s.Rate), display.Number(uint64(len(s.Held))), reason)
		if !more || err != nil {
			return err
		}
	}
	return l.End("", "no subscriptions found; create one with \"gesta apply FILE\"")
}

func (c *subscriptionsDescribeCmd) Run(a *command.App) error {
	return c.withClient(a, "", func(server *client.Client) error {
		lanes, err := server.SubscriptionLanes(a.Ctx, c.Name)
		if err != nil {
			return err
		}
		lanes = slices.DeleteFunc(lanes, func(l client.SubscriptionLane) bool { return !c.selects(l.Lane) })
		if len(lanes) == 0 && c.Lane != nil {
			return errs.New(errs.NotFound, "subscription %s has no lane %d; omit --lane to see all lanes", c.Name, *c.Lane)
		}
		if c.JSON() {
			return a.PrintJSON(lanes)
		}
		for _, s := range lanes {
			if err := describeLane(a, c.OutputFlag, s); err != nil {
				return err
			}
		}
		return nil
	})
}

// filterErrorsText describes the events for which the filter could not be evaluated: their count, their types and the
// last error.
func filterErrorsText(s client.SubscriptionLane) string {
	if s.Unanswered == 0 {
		return "0"
	}
	return fmt.Sprintf("%s (%s); last error: %s", display.Thousands(s.Unanswered), strings.Join(s.UnansweredTypes, ", "), s.LastUnanswered)
}

// suspendedPolicyText explains that the on_error policy is suspended. It returns "" if the policy is active.
func suspendedPolicyText(s client.SubscriptionLane) string {
	if !s.PolicyHeld {
		return ""
	}
	return "suspended: failed events are retried indefinitely until you run \"gesta subscriptions resume " + s.Subscription + " --with-policy\""
}

// describeLane prints the status of one lane of a subscription, followed by its blocked streams.
func describeLane(a *command.App, o command.OutputFlag, s client.SubscriptionLane) error {
	head := max(s.Head, s.Offset) // a checkpoint also passes internal events, which Head excludes
	details := []string{"subscription", s.Subscription, "shard", display.Number(uint64(s.Shard)), "lane", display.Number(uint64(s.Lane)), "state", s.State,
		"reason", s.Reason, "offset", display.Thousands(s.Offset), "head", display.Thousands(head), "lag", laneLag(s), "waiting since", display.TimeText(s.WaitingSince),
		"delivered", display.Thousands(s.Delivered), "failures", display.Thousands(s.Failures), "skipped", display.Thousands(s.Skipped),
		"events/s", display.PerSecond(s.Rate), "filter errors", filterErrorsText(s), "last error", s.LastError}
	if policy := suspendedPolicyText(s); policy != "" {
		details = append(details, "on_error", policy)
	}
	err := a.PrintDetails(command.OutputFlag{}, append(details, "position", s.Position)...) // never truncated: a reason ends with its remedy
	if err != nil || len(s.Held) == 0 {
		return err
	}
	t := display.NewTable(a.Out, o.Width(a.Env), display.Column{Title: "blocked", Min: 12}, display.Column{Title: "revision", Right: true}, display.Column{Title: "attempts", Right: true},
		display.Column{Title: "since"}, display.Column{Title: "next retry"}, display.Column{Title: "reason"})
	for _, h := range s.Held {
		next := display.TimeText(h.Next)
		if h.Parked {
			next = "parked"
		}
		if err := t.Row(h.Topic+"/"+h.Key, display.Number(h.Revision), display.Number(uint64(h.Tries)), display.TimeText(h.Since), next, h.Reason); err != nil {
			return err
		}
	}
	return t.Flush()
}

func (c *subscriptionsPauseCmd) Run(a *command.App) error {
	return c.withClient(a, "paused", func(s *client.Client) error {
		if c.Lane != nil {
			return s.PauseLane(a.Ctx, c.Name, *c.Lane)
		}
		return s.PauseSubscription(a.Ctx, c.Name)
	})
}

func (c *subscriptionsResumeCmd) Run(a *command.App) error {
	return c.withClient(a, "", func(s *client.Client) error {
		if err := c.resume(a, s); err != nil {
			return err
		}
		lanes, _ := s.SubscriptionLanes(a.Ctx, c.Name) // the caller may lack the observe permission
		if i := slices.IndexFunc(lanes, func(l client.SubscriptionLane) bool { return l.State == "ahead" && c.selects(l.Lane) }); i >= 0 {
			a.Note("%s is no longer paused, but cannot deliver events: %s", c.Name, lanes[i].Reason)
		} else {
			a.Note("resumed %s", c.Name)
		}
		return nil
	})
}

// resume makes the call that the flags select.
func (c *subscriptionsResumeCmd) resume(a *command.App, s *client.Client) error {
	switch {
	case c.FromFork && (c.WithPolicy || c.Lane != nil):
		return errs.New(errs.Invalid, "--from-fork cannot be combined with --with-policy or --lane")
	case c.WithPolicy && c.Lane != nil:
		return errs.New(errs.Invalid, "--with-policy applies to the whole subscription and cannot be combined with --lane")
	case c.FromFork:
		return s.ResumeFromFork(a.Ctx, c.Name)
	case c.WithPolicy:
		return s.ResumeWithPolicy(a.Ctx, c.Name)
	case c.Lane != nil:
		return s.ResumeLane(a.Ctx, c.Name, *c.Lane)
	}
	return s.ResumeSubscription(a.Ctx, c.Name)
}

func (c *subscriptionsRestartCmd) Run(a *command.App) error {
	return c.withClient(a, "", func(s *client.Client) error {
		n, err := s.RestartSubscription(a.Ctx, c.Name, client.SubscriptionRestart{From: c.From, Shard: c.Shard, DryRun: !c.Yes, Emptied: c.Emptied, Lane: c.Lane})
		if err != nil {
			return err
		}
		if !c.Yes {
			var spec []byte // stays empty if the caller may not read the definition
			if r, err := s.Resource(a.Ctx, resource.KindSubscription, c.Name); err == nil {
				spec = r.Spec
			}
			return errs.New(errs.Invalid, "up to %s would be redelivered%s; add --yes to confirm",
				display.Count(n, "event"), repeatedCommands(spec))
		}
		a.Note("restarted %s: up to %s to deliver", c.Name, display.Count(n, "event"))
		return nil
	})
}

// repeatedCommands returns the clause that warns that a restart repeats commands, or "" if the subscription's
// definition shows that it sends none.
func repeatedCommands(spec []byte) string {
	body, err := resource.Parse(resource.KindSubscription, spec)
	if err != nil {
		return ", and any commands that they send to entities would be executed again"
	}
	if to := body.(*resource.Subscription).To; to != nil && to.Entity != nil {
		return ", and their commands to " + to.Entity.Kind + " entities would be executed again"
	}
	return ""
}

func (c *subscriptionsRebuildCmd) Run(a *command.App) error {
	if c.Cancel {
		return c.withClient(a, "canceled the rebuild of", func(s *client.Client) error { return s.CancelRebuild(a.Ctx, c.Name) })
	}
	return c.withClient(a, "", func(s *client.Client) error {
		plan, err := s.RebuildSubscription(a.Ctx, c.Name, true)
		if err != nil {
			return err
		}
		for _, note := range plan.Notes {
			a.Note("%s", note)
		}
		if c.DryRun {
			a.Note("%s can be rebuilt from up to %s", c.Name, display.Count(plan.Events, "event"))
			return nil
		}
		if c.Yes {
			plan, err = s.ForceRebuildSubscription(a.Ctx, c.Name)
		} else {
			plan, err = s.RebuildSubscription(a.Ctx, c.Name, false)
		}
		if err != nil {
			return err
		}
		a.Note("rebuilding %s from up to %s; run \"gesta subscriptions describe %s\" to see the progress", c.Name, display.Count(plan.Events, "event"), plan.Name)
		switch err := waitForRebuild(a, s, plan.Name); {
		case client.CodeOf(err) == client.CodeForbidden:
			a.Note("not waiting, because viewing the progress requires the observe permission; the rebuild continues on the server")
		case err != nil:
			return err
		default:
			a.Note("rebuilt %s", c.Name)
		}
		return nil
	})
}

// rebuildInterval is how often the progress of a rebuild is polled.
const rebuildInterval = 250 * time.Millisecond

// waitForRebuild waits until a rebuild's temporary subscription no longer exists. It prints each new reason why the
// rebuild is blocked.
func waitForRebuild(a *command.App, s *client.Client, name string) error {
	lastReason := ""
	for tick := time.NewTicker(rebuildInterval); ; {
		lanes, err := s.SubscriptionLanes(a.Ctx, name)
		if client.CodeOf(err) == client.CodeNotFound {
			return nil
		} else if err != nil {
			return err
		}
		for _, l := range lanes {
			reason := l.Reason
			if len(l.Held) > 0 {
				reason = fmt.Sprintf("%s/%s is blocked at revision %d: %s", l.Held[0].Topic, l.Held[0].Key, l.Held[0].Revision, l.Held[0].Reason)
			}
			if reason != "" && reason != lastReason {
				a.Note("%s: %s", name, reason)
				lastReason = reason
			}
		}
		select {
		case <-tick.C:
		case <-a.Ctx.Done():
			return a.Ctx.Err()
		}
	}
}

func (c *subscriptionsSkipCmd) Run(a *command.App) error {
	topic, key, _ := strings.Cut(c.Stream, "/")
	return c.withClient(a, "skipped an event of", func(s *client.Client) error {
		switch {
		case (c.Lane != nil) == (c.Revision > 0 || c.Stream != ""):
			return errs.New(errs.Invalid, "specify either TOPIC/KEY and a revision, or --lane to skip the failing event in that lane")
		case c.Lane != nil:
			return s.SkipFailing(a.Ctx, c.Name, *c.Lane)
		}
		return s.SkipEvent(a.Ctx, c.Name, topic, key, c.Revision)
	})
}

func (c *subscriptionsReplayCmd) Run(a *command.App) error {
	topic, key, _ := strings.Cut(c.Stream, "/")
	return c.withClient(a, "replaying", func(s *client.Client) error { return s.ReplaySubscription(a.Ctx, c.Name, topic, key) })
}

func (c *subscriptionsWaitCmd) Run(a *command.App) error {
	streams := make([]client.StreamID, len(c.Streams))
	for i, stream := range c.Streams {
		streams[i].Topic, streams[i].Key, _ = strings.Cut(stream, "/")
	}
	return c.withClient(a, "", func(s *client.Client) error {
		defer a.ExplainWait(func(ctx context.Context) string { return retryCause(ctx, s, c.Name) })()
		return s.WaitForWrite(a.Ctx, c.Name, c.Position, streams...)
	})
}

// retryCause returns the cause for command.App.ExplainWait if a lane of a subscription is retrying, as it does while it
// needs a handler. Otherwise, it returns "".
func retryCause(ctx context.Context, s *client.Client, name string) string {
	lanes, _ := s.SubscriptionLanes(ctx, name)
	for _, lane := range lanes {
		if lane.State == "retrying" {
			return "subscription " + name + ", which is retrying: " + lane.Reason
		}
	}
	return ""
}

// laneLag formats a lane's lag. The server does not count the events of blocked streams, each of which has at least one.
func laneLag(s client.SubscriptionLane) string {
	if s.LagUnknown || len(s.Held) == 0 {
		return lagCount(s.Lag, s.LagUnknown)
	}
	return display.Thousands(s.Lag+uint64(len(s.Held))) + "+"
}

// lagCount formats a lag in events or bytes.
func lagCount(n uint64, unknown bool) string {
	if unknown {
		return display.UnknownLag
	}
	return display.Thousands(n)
}
