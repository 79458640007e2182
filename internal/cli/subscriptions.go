package cli

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
)

type subscriptionsCmd struct {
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
	laneFlag `embed:""`
	remote   `embed:""`
	output   `embed:""`
}

// namedSubscription provides the connection flags and the name argument of the commands for one subscription.
type namedSubscription struct {
	remote `embed:""`
	Name   string `arg:"" name:"name" help:"Subscription name."`
}

type subscriptionsDescribeCmd struct {
	laneFlag          `embed:""`
	output            `embed:""`
	namedSubscription `embed:""`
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
	Yes               bool `name:"yes" help:"Confirm the restart. Without this flag, the command only reports how many events would be redelivered."`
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
	Position          string `name:"position" placeholder:"TOKEN" help:"Position to wait for, as a token returned by an append or a read (default: the current end of the log)."`
}

// Help returns the detailed help for gesta subscriptions wait.
func (subscriptionsWaitCmd) Help() string {
	return `--timeout limits the entire wait (default 10s). If the subscription has not processed the position by then, the command
fails and the subscription keeps running. To wait for a large backlog, pass a longer limit, such as --timeout 10m.`
}

// withClient connects, runs call, and prints the confirmation unless done is empty.
func (c namedSubscription) withClient(a *app, done string, call func(*client.Client) error) error {
	server, err := a.connect(c.remote)
	if err != nil {
		return err
	}
	defer server.Close()
	if err := call(server); err != nil {
		return err
	}
	if done != "" {
		a.note("%s %s", done, c.Name)
	}
	return nil
}

func (c *subscriptionsListCmd) Run(a *app) error {
	server, err := a.connect(c.remote)
	if err != nil {
		return err
	}
	defer server.Close()
	lanes, err := server.SubscriptionLanes(a.ctx, "")
	if err != nil {
		return err
	}
	l := newListing(a, c.output, 0, "subscriptions", column{title: "subscription", min: 12}, column{title: "shard", right: true},
		column{title: "lane", right: true}, column{title: "state"}, column{title: "lag", right: true}, column{title: "events/s", right: true}, column{title: "blocked", right: true}, column{title: "reason"})
	for _, s := range lanes {
		if !c.selects(s.Lane) {
			continue
		}
		reason, _, _ := strings.Cut(s.Reason, "\n")
		more, err := l.add(s, s.Subscription, number(uint64(s.Shard)), number(uint64(s.Lane)), s.State, thousands(s.Lag), perSecond(s.Rate), number(uint64(len(s.Held))), reason)
		if !more || err != nil {
			return err
		}
	}
	return l.end("", "no subscriptions found; create one with \"gesta apply FILE\"")
}

func (c *subscriptionsDescribeCmd) Run(a *app) error {
	return c.withClient(a, "", func(server *client.Client) error {
		lanes, err := server.SubscriptionLanes(a.ctx, c.Name)
		if err != nil {
			return err
		}
		lanes = slices.DeleteFunc(lanes, func(l client.SubscriptionLane) bool { return !c.selects(l.Lane) })
		if len(lanes) == 0 && c.Lane != nil {
			return errs.New(errs.NotFound, "subscription %s has no lane %d; omit --lane to see all lanes", c.Name, *c.Lane)
		}
		if c.json() {
			return a.printJSON(lanes)
		}
		for _, s := range lanes {
			if err := a.describeLane(c.output, s); err != nil {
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
	return fmt.Sprintf("%s (%s); last error: %s", thousands(s.Unanswered), strings.Join(s.UnansweredTypes, ", "), s.LastUnanswered)
}

// suspendedPolicyText explains that the on_error policy is suspended. It returns "" if the policy is active.
func suspendedPolicyText(s client.SubscriptionLane) string {
	if !s.PolicyHeld {
		return ""
	}
	return "suspended: failed events are retried indefinitely until you run \"gesta subscriptions resume " + s.Subscription + " --with-policy\""
}

// describeLane prints the status of one lane of a subscription, followed by its blocked streams.
func (a *app) describeLane(o output, s client.SubscriptionLane) error {
	head := max(s.Head, s.Offset) // a checkpoint also passes internal events, which Head excludes
	details := []string{"subscription", s.Subscription, "shard", number(uint64(s.Shard)), "lane", number(uint64(s.Lane)), "state", s.State,
		"reason", s.Reason, "offset", thousands(s.Offset), "head", thousands(head), "lag", thousands(s.Lag), "waiting since", timeText(s.WaitingSince),
		"delivered", thousands(s.Delivered), "failures", thousands(s.Failures), "skipped", thousands(s.Skipped),
		"events/s", perSecond(s.Rate), "filter errors", filterErrorsText(s), "last error", s.LastError}
	if policy := suspendedPolicyText(s); policy != "" {
		details = append(details, "on_error", policy)
	}
	err := a.printDetails(output{}, append(details, "position", s.Position)...) // never truncated: a reason ends with its remedy
	if err != nil || len(s.Held) == 0 {
		return err
	}
	t := newTable(a.Out, o.width(a.Env), column{title: "blocked", min: 12}, column{title: "revision", right: true}, column{title: "attempts", right: true},
		column{title: "since"}, column{title: "next retry"}, column{title: "reason"})
	for _, h := range s.Held {
		next := timeText(h.Next)
		if h.Parked {
			next = "parked"
		}
		if err := t.row(h.Topic+"/"+h.Key, number(h.Revision), number(uint64(h.Tries)), timeText(h.Since), next, h.Reason); err != nil {
			return err
		}
	}
	return t.flush()
}

func (c *subscriptionsPauseCmd) Run(a *app) error {
	return c.withClient(a, "paused", func(s *client.Client) error {
		if c.Lane != nil {
			return s.PauseLane(a.ctx, c.Name, *c.Lane)
		}
		return s.PauseSubscription(a.ctx, c.Name)
	})
}

func (c *subscriptionsResumeCmd) Run(a *app) error {
	return c.withClient(a, "", func(s *client.Client) error {
		if err := c.resume(a, s); err != nil {
			return err
		}
		lanes, _ := s.SubscriptionLanes(a.ctx, c.Name) // the caller may lack the observe permission
		if i := slices.IndexFunc(lanes, func(l client.SubscriptionLane) bool { return l.State == "ahead" && c.selects(l.Lane) }); i >= 0 {
			a.note("%s is no longer paused, but cannot deliver events: %s", c.Name, lanes[i].Reason)
		} else {
			a.note("resumed %s", c.Name)
		}
		return nil
	})
}

// resume makes the call that the flags select.
func (c *subscriptionsResumeCmd) resume(a *app, s *client.Client) error {
	switch {
	case c.FromFork && (c.WithPolicy || c.Lane != nil):
		return errs.New(errs.Invalid, "--from-fork cannot be combined with --with-policy or --lane")
	case c.WithPolicy && c.Lane != nil:
		return errs.New(errs.Invalid, "--with-policy applies to the whole subscription and cannot be combined with --lane")
	case c.FromFork:
		return s.ResumeFromFork(a.ctx, c.Name)
	case c.WithPolicy:
		return s.ResumeWithPolicy(a.ctx, c.Name)
	case c.Lane != nil:
		return s.ResumeLane(a.ctx, c.Name, *c.Lane)
	}
	return s.ResumeSubscription(a.ctx, c.Name)
}

func (c *subscriptionsRestartCmd) Run(a *app) error {
	return c.withClient(a, "", func(s *client.Client) error {
		n, err := s.RestartSubscription(a.ctx, c.Name, client.SubscriptionRestart{From: c.From, Shard: c.Shard, DryRun: !c.Yes, Emptied: c.Emptied, Lane: c.Lane})
		if err != nil {
			return err
		}
		if !c.Yes {
			return errs.New(errs.Invalid, "up to %s would be redelivered; add --yes to confirm", count(n, "event"))
		}
		a.note("restarted %s: up to %s to deliver", c.Name, count(n, "event"))
		return nil
	})
}

func (c *subscriptionsRebuildCmd) Run(a *app) error {
	if c.Cancel {
		return c.withClient(a, "canceled the rebuild of", func(s *client.Client) error { return s.CancelRebuild(a.ctx, c.Name) })
	}
	return c.withClient(a, "", func(s *client.Client) error {
		takes, err := s.RebuildSubscription(a.ctx, c.Name, true)
		if err != nil {
			return err
		}
		for _, note := range takes.Notes {
			a.note("%s", note)
		}
		if c.DryRun {
			a.note("%s can be rebuilt from up to %s", c.Name, count(takes.Events, "event"))
			return nil
		}
		if c.Yes {
			takes, err = s.ForceRebuildSubscription(a.ctx, c.Name)
		} else {
			takes, err = s.RebuildSubscription(a.ctx, c.Name, false)
		}
		if err != nil {
			return err
		}
		a.note("rebuilding %s from up to %s; run \"gesta subscriptions describe %s\" to see the progress", c.Name, count(takes.Events, "event"), takes.Name)
		switch err := a.waitForRebuild(s, takes.Name); {
		case client.CodeOf(err) == client.CodeForbidden:
			a.note("not waiting, because viewing the progress requires the observe permission; the rebuild continues on the server")
		case err != nil:
			return err
		default:
			a.note("rebuilt %s", c.Name)
		}
		return nil
	})
}

// rebuildInterval is how often the progress of a rebuild is polled.
const rebuildInterval = 250 * time.Millisecond

// waitForRebuild waits until a rebuild's temporary subscription no longer exists. It prints each new reason why the
// rebuild is blocked.
func (a *app) waitForRebuild(s *client.Client, name string) error {
	lastReason := ""
	for tick := time.NewTicker(rebuildInterval); ; {
		lanes, err := s.SubscriptionLanes(a.ctx, name)
		if client.CodeOf(err) == client.CodeNotFound {
			return nil
		} else if err != nil {
			return err
		}
		for _, l := range lanes {
			why := l.Reason
			if len(l.Held) > 0 {
				why = fmt.Sprintf("%s/%s is blocked at revision %d: %s", l.Held[0].Topic, l.Held[0].Key, l.Held[0].Revision, l.Held[0].Reason)
			}
			if why != "" && why != lastReason {
				a.note("%s: %s", name, why)
				lastReason = why
			}
		}
		select {
		case <-tick.C:
		case <-a.ctx.Done():
			return a.ctx.Err()
		}
	}
}

func (c *subscriptionsSkipCmd) Run(a *app) error {
	topic, key, _ := strings.Cut(c.Stream, "/")
	return c.withClient(a, "skipped an event of", func(s *client.Client) error {
		switch {
		case (c.Lane != nil) == (c.Revision > 0 || c.Stream != ""):
			return errs.New(errs.Invalid, "specify either TOPIC/KEY and a revision, or --lane to skip the failing event in that lane")
		case c.Lane != nil:
			return s.SkipFailing(a.ctx, c.Name, *c.Lane)
		}
		return s.SkipEvent(a.ctx, c.Name, topic, key, c.Revision)
	})
}

func (c *subscriptionsReplayCmd) Run(a *app) error {
	topic, key, _ := strings.Cut(c.Stream, "/")
	return c.withClient(a, "replaying", func(s *client.Client) error { return s.ReplaySubscription(a.ctx, c.Name, topic, key) })
}

func (c *subscriptionsWaitCmd) Run(a *app) error {
	return c.withClient(a, "", func(s *client.Client) error { return s.WaitForSubscription(a.ctx, c.Name, c.Position) })
}
