package eventcmd

import (
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/base/text/usertext"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
)

// EraseCmd is "gesta erase".
type EraseCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
	File               string   `name:"file" short:"f" placeholder:"FILE" help:"File that lists the streams to erase, one per line; - reads standard input."`
	Event              []string `name:"event" sep:"none" placeholder:"ID" help:"Erase only the event with this ID. Repeatable. The latest event of a stream cannot be erased this way, because it records the stream's revision; append another event first."`
	Owner              []string `name:"owner" sep:"none" placeholder:"OWNERSHIP/ID" help:"Erase every stream that a resource of kind ownership assigns to this owner, for example user/u-17."`
	Now                bool     `name:"now" help:"Rewrite the log files without waiting for the deduplication window to pass. A shard with many small segments still batches rewrites, for up to an hour. If a producer then retries the append of an erased event, the event is written again, so make sure that no producer is still retrying."`
	Yes                bool     `name:"yes" help:"Confirm the deletion. Without this flag, the command only reports what would be deleted."`
	Stream             []string `arg:"" name:"stream" optional:"" help:"Stream as TOPIC/KEY, for example customers/ann. With --event, TOPIC selects the events without a key."`
}

// Help returns the detailed help for gesta erase.
func (EraseCmd) Help() string {
	return `Permanently deletes the streams' events, replies, snapshots, command IDs and tags, for example to honor a data subject's right to be
forgotten. The data is unreadable as soon as the command returns. The log files that contain it are rewritten when the event IDs leave
the deduplication window or after one day, whichever comes first. Until then, the events stay on disk so that a producer's late retry
is recognized as a duplicate and does not write an erased event again.
Use "gesta erasures" to track progress and to see where copies may remain.

The erasure is passed on to subscriptions and derived topics, even if the events have already expired. Stream names are not erased.
You can append to an erased stream again; the new events follow a tombstone event of type gesta.deleted.

Examples:

    gesta erase customers/ann --yes
    gesta erase --owner user/u-17 --yes
    gesta erase -f leaving.txt --yes
    gesta erase orders/42 --event 5f3c --yes
    gesta erase journal --event 9b1e --yes`
}

// ErasuresCmd is "gesta erasures".
type ErasuresCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
	Wait               bool     `name:"wait" help:"Wait until the events have been removed from the files of every cluster member."`
	Owner              []string `name:"owner" sep:"none" placeholder:"OWNERSHIP/ID" help:"Show the receipt for all streams of this owner, for example user/u-17."`
	Stream             []string `arg:"" name:"stream" optional:"" help:"Stream as TOPIC/KEY, or TOPIC for all erasures in a topic."`
}

type streamsDeleteCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`
	Yes                bool   `name:"yes" help:"Confirm the deletion. Without this flag, the command only reports what would be deleted."`
	Stream             string `arg:"" name:"stream" help:"Stream as TOPIC/KEY, for example customers/ann."`
}

// Help returns the detailed help for gesta streams delete.
func (streamsDeleteCmd) Help() string {
	return `Deletion is permanent. You can append to the stream again: the new events follow a tombstone event of type gesta.deleted, and revision
numbers continue. To guarantee that the events are removed from every disk by a deadline, use "gesta erase".`
}

func (c *streamsDeleteCmd) Run(a *command.App) error {
	t, err := command.ParseTarget(c.Stream)
	if err != nil {
		return err
	}
	if !t.Stream {
		return errs.New(errs.Invalid, "%s is a topic, not a stream; use TOPIC/KEY, or delete the topic with gesta topics delete", t)
	}
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	e, err := server.DeleteStream(a.Ctx, t.Topic, t.Key, !c.Yes)
	if err != nil {
		return a.TopicHint(server, t.Topic, err)
	}
	if !c.JSON() {
		noteDiscardedActions(a, []client.Erasure{e})
		noteRemainingCopies(a, []client.Erasure{e})
	}
	if !c.Yes && !e.Before {
		return errs.New(errs.Invalid, "%s would be permanently deleted; add --yes to confirm", deletionPreview(&e))
	}
	if c.JSON() {
		return a.PrintJSON(e)
	}
	if e.Before {
		a.Note("nothing to delete in %s: %s already deleted at %s", t, display.Count(e.Events, "event"), display.TimeText(e.Requested))
		return nil
	}
	a.Note("deleted %s: %s", t, deletionResult(&e))
	return nil
}

// deletionPreview describes the events that would be deleted.
func deletionPreview(e *client.Erasure) string {
	if e.Events == 0 {
		return "0 events of " + display.EscapeForTerminal(e.Topic+"/"+e.Key)
	}
	return display.Count(e.Events, "event") + " of " + display.EscapeForTerminal(e.Topic+"/"+e.Key) + ", recorded since " + display.TimeText(e.Since) + ","
}

// deletionResult describes the events that were deleted.
func deletionResult(e *client.Erasure) string {
	if e.State == "requested" {
		return display.Count(e.Events, "event") + " pending removal"
	}
	return display.Count(e.Events, "event") + " removed"
}

// Run executes the command.
func (c *EraseCmd) Run(a *command.App) error {
	if len(c.Owner) > 0 {
		return c.eraseOwner(a)
	}
	streams, err := c.streams(a)
	if err != nil {
		return err
	}
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	all, err := c.erase(a, server, streams, !c.Yes)
	if err != nil {
		return err
	}
	if err := printErasures(a, c.OutputFlag, all); err != nil {
		return err
	}
	noteDiscardedActions(a, all)
	noteRemainingCopies(a, all)
	noteMissing(a, all)
	some := slices.DeleteFunc(all, isMissing)
	if len(some) == 0 {
		return nil
	}
	example := usertext.ShellWord(some[0].Topic + "/" + some[0].Key)
	asked := slices.DeleteFunc(slices.Clone(some), func(e client.Erasure) bool { return e.Before })
	if before := len(some) - len(asked); before > 0 {
		a.Note("%d of %d streams were already erased", before, len(all))
	}
	if len(asked) > 0 {
		if err := c.printSummary(a, asked); err != nil {
			return err
		}
	}
	a.Note(`run "gesta erasures %s" to track progress and see where copies may remain`, example)
	return nil
}

// printSummary reports how many events were erased, and when the log files will be rewritten. Without --yes, it returns
// an error that describes what would be erased.
func (c *EraseCmd) printSummary(a *command.App, all []client.Erasure) error {
	n, due := uint64(0), time.Time{}
	for _, e := range all {
		if n += e.Events; e.Due.After(due) {
			due = e.Due
		}
	}
	if expired := slices.DeleteFunc(slices.Clone(all), func(e client.Erasure) bool { return e.Events > 0 }); len(expired) > 0 {
		a.Note("%s had no events left, for example %s; they may have expired, so the erasure applies to their copies in subscriptions and derived topics",
			display.Count(uint64(len(expired)), "stream"), display.EscapeForTerminal(expired[0].Topic+"/"+expired[0].Key))
	}
	if !c.Yes {
		return errs.New(errs.Invalid, "%s in %s would be permanently erased from every disk; add --yes to confirm", display.Count(n, "event"), display.Count(streamCount(all), "stream"))
	}
	a.Note("erased %s; stream names are kept", display.Count(n, "event"))
	switch {
	case c.Now:
		a.Note("log files will be rewritten now, or within an hour if the shard batches its rewrites; " +
			"a late retry of an erased append would be written again")
	case !due.IsZero():
		a.Note("log files will be rewritten by %s; use --now to rewrite them sooner", display.TimeText(due))
	}
	return nil
}

// streamCount returns the number of streams that the receipts in all cover. all must not be empty. A request erases
// either whole streams, with one receipt each, or individual events of a single stream.
func streamCount(all []client.Erasure) uint64 {
	if all[0].EventID != "" {
		return 1
	}
	return uint64(len(all))
}

// isMissing reports whether a stream had nothing to erase. A stream whose events may have expired has a deadline.
func isMissing(e client.Erasure) bool { return e.Events == 0 && e.Due.IsZero() }

// noteMissing warns about streams that had nothing to erase, because their names may be misspelled.
func noteMissing(a *command.App, all []client.Erasure) {
	missing := slices.DeleteFunc(slices.Clone(all), func(e client.Erasure) bool { return !isMissing(e) })
	if len(missing) > 0 {
		a.Note("%s of %d had nothing to erase, for example %s; check the stream names", display.Count(uint64(len(missing)), "stream"), len(all), display.EscapeForTerminal(missing[0].Topic+"/"+missing[0].Key))
	}
}

// streams returns the sorted, deduplicated streams named by the arguments and the file.
func (c *EraseCmd) streams(a *command.App) (all []command.Target, err error) {
	for _, name := range c.Stream {
		t, err := command.ParseTarget(name)
		if err == nil && !t.Stream && len(c.Event) == 0 {
			err = errs.New(errs.Invalid, "%s is a topic, not a stream; use TOPIC/KEY, add --event for events without a key, or delete the topic with gesta topics delete --with-events", t)
		}
		if err != nil {
			return nil, err
		}
		all = append(all, t)
	}
	if c.File != "" {
		listed, err := readStreams(a, c.File)
		if err != nil {
			return nil, err
		}
		all = append(all, listed...)
	}
	switch {
	case len(all) == 0:
		return nil, errs.New(errs.Invalid, "no streams specified; pass TOPIC/KEY, or -f with a file of stream names")
	case len(c.Event) > 0 && len(all) > 1:
		return nil, errs.New(errs.Invalid, "--event requires exactly one stream, got %d", len(all))
	}
	slices.SortFunc(all, func(a, b command.Target) int { return strings.Compare(a.String(), b.String()) })
	return slices.Compact(all), nil
}

// eraseBatchSize is the maximum number of streams per erase request.
const eraseBatchSize = 1_000

// erase erases the streams, which must be sorted, in batches. With dry, it only reports what would be erased.
func (c *EraseCmd) erase(a *command.App, server *client.Client, streams []command.Target, dry bool) (all []client.Erasure, err error) {
	o := client.EraseOptions{Events: c.Event, Now: c.Now, DryRun: dry}
	for len(streams) > 0 {
		n := 1
		for n < min(len(streams), eraseBatchSize) && streams[n].Topic == streams[0].Topic {
			n++
		}
		keys := make([]string, n)
		for i := range keys {
			keys[i] = streams[i].Key
		}
		some, err := server.Erase(a.Ctx, streams[0].Topic, keys, o)
		if err != nil {
			if len(all) > 0 && !dry {
				a.Note("erased %s before the failure; run the same command again to continue", display.Count(uint64(len(all)), "stream"))
			}
			return nil, a.TopicHint(server, streams[0].Topic, err)
		}
		all, streams = append(all, some...), streams[n:]
	}
	return all, nil
}

func printErasures(a *command.App, o command.OutputFlag, all []client.Erasure) error {
	l := command.NewListing(a, o, uint64(len(all)), "erasures", erasureColumns()...)
	for _, e := range all {
		if more, err := l.Add(e, erasureRow(&e)...); !more || err != nil {
			return err
		}
	}
	return l.End("", "")
}

// erasureColumns returns the columns of the table that lists erasures.
func erasureColumns() []display.Column {
	return []display.Column{{Title: "stream", Min: 16}, {Title: "events", Right: true}, {Title: "since"}, {Title: "state"}, {Title: "files"}}
}

func erasureRow(e *client.Erasure) []string {
	name := e.Topic + "/" + e.Key
	if e.EventID != "" {
		name += " " + e.EventID
	}
	return []string{name, display.Thousands(e.Events), display.TimeText(e.Since), e.State, display.TimeText(e.Due)}
}

// erasurePollInterval is how often gesta erasures --wait checks progress.
const erasurePollInterval = time.Second

// Run executes the command.
func (c *ErasuresCmd) Run(a *command.App) error {
	if len(c.Owner) > 0 {
		return c.showOwner(a)
	}
	if len(c.Stream) == 0 {
		return errs.New(errs.Invalid, "no streams specified; pass TOPIC/KEY, TOPIC or --owner")
	}
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	for {
		all, err := c.receipts(a, server)
		if err != nil {
			return err
		}
		if !c.Wait || !slices.ContainsFunc(all, func(e client.Erasure) bool { return e.State != "erased" }) {
			return c.print(a, all)
		}
		if err := retry.Sleep(a.Ctx, erasurePollInterval); err != nil {
			return err
		}
	}
}

// receipts returns the erasure receipts for the streams and topics named on the command line.
func (c *ErasuresCmd) receipts(a *command.App, server *client.Client) (all []client.Erasure, err error) {
	for _, name := range c.Stream {
		t, err := command.ParseTarget(name)
		if err != nil {
			return nil, err
		}
		var keys []string
		if t.Stream {
			keys = []string{t.Key}
		}
		n := len(all)
		for e, err := range server.Erasures(a.Ctx, t.Topic, keys...) {
			if err != nil {
				return nil, a.TopicHint(server, t.Topic, err)
			}
			all = append(all, e)
		}
		if len(all) == n && t.Stream {
			return nil, errs.New(errs.NotFound, "no erasures or deletions found for %s", t)
		}
	}
	return all, nil
}

// print prints the erasure receipts, followed by the places where copies of the data may remain.
func (c *ErasuresCmd) print(a *command.App, all []client.Erasure) error {
	if len(all) == 0 {
		a.Note("no erasures or deletions found")
		return nil
	}
	if err := printErasures(a, c.OutputFlag, all); err != nil || c.JSON() {
		return err
	}
	noteDiscardedActions(a, all)
	noteRemainingCopies(a, all)
	return nil
}

// noteDiscardedActions reports the pending timers and undelivered actions that the erasures discard, if there are any.
func noteDiscardedActions(a *command.App, all []client.Erasure) {
	var n uint64
	for _, e := range all {
		n += e.UndeliveredActions
	}
	noteDiscardedCount(a, n)
}

// noteDiscardedCount reports that a deletion discards n pending timers and undelivered actions, unless n is 0.
func noteDiscardedCount(a *command.App, n uint64) {
	if n > 0 {
		a.Note("pending timers and undelivered actions that are discarded with the events: %s", display.Thousands(n))
	}
}

// noteRemainingCopies prints each warning, and each place where a copy of the erased data may remain.
func noteRemainingCopies(a *command.App, all []client.Erasure) {
	printed := map[client.ErasureHolder]bool{}
	warned := map[string]bool{}
	for _, e := range all {
		for _, warning := range slices.Concat(e.Warnings, []string{e.Warning}) {
			if warning != "" && !warned[warning] {
				warned[warning] = true
				a.Note("warning: %s", display.EscapeForTerminal(warning))
			}
		}
		for _, h := range e.Holders {
			if !printed[h] {
				printed[h] = true
				a.Note("%s %s: %s", strings.ReplaceAll(h.Kind, "_", " "), display.EscapeForTerminal(h.Name), display.EscapeForTerminal(h.Reason))
			}
		}
	}
}
