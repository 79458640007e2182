package eventcmd

import (
	"context"
	"errors"
	"fmt"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/command"
)

// ReadCmd is "gesta read".
type ReadCmd struct {
	command.Remote     `embed:""`
	command.OutputFlag `embed:""`

	From        string `name:"from" xor:"start" placeholder:"POINT" help:"Starting point: start, end, N (a revision of a stream, or an offset with --shard), pos:TOKEN (resume after a position token), id:EVENTID, time:RFC3339, time:YYYY-MM-DD (00:00 UTC), or a relative time such as -2h (default: start, or end with --backwards)."`
	filterFlags `embed:""`
	ByTime      bool                  `name:"by-time" xor:"order" help:"Merge the partitions of a topic in order of recorded time. Cannot be combined with --follow."`
	Limit       command.PositiveCount `name:"limit" xor:"amount" placeholder:"N" help:"Maximum number of events to print."`
	Tail        command.PositiveCount `name:"tail" xor:"amount,start,direction,commits" placeholder:"N" help:"Print the last N events, oldest first."`
	Backwards   bool                  `name:"backwards" xor:"direction,endless,commits" help:"Read in reverse order, newest first."`
	Follow      bool                  `name:"follow" short:"f" xor:"endless,order" help:"Keep running and print new events as they are recorded."`
	Stale       bool                  `name:"stale" help:"Read from the connected node's own replica without contacting the leader. Works without a leader, but may miss the latest events."`
	CommitEnds  bool                  `name:"commit-ends" xor:"commits" help:"Mark the last matching event of each commit, in the COMMIT column or with the JSON attribute gestacommitend."`
	WithCaller  bool                  `name:"with-caller" help:"Show who wrote each event, in the CALLER column or the JSON attributes gestacaller and gestacallervia. An audit resource selects the topics that record callers."`
	Cursor      string                `name:"cursor" xor:"direction" placeholder:"NAME" help:"Resume from this cursor (unless --from is set) and advance it past the printed events. The cursor is created if it does not exist."`
	Shard       uint32                `name:"shard" placeholder:"N" help:"Read all events in shard N instead of a topic."`

	Target string `arg:"" optional:"" name:"topic[/key]" help:"Topic or stream to read, for example orders or orders/42."`
}

// Help returns the detailed help for gesta read.
func (ReadCmd) Help() string {
	return `With --query and without --follow, the command also prints the read's head to standard error. Pass it to
gesta append --after.

Examples:

    gesta read orders/42
    gesta read orders --from -2h --type OrderPlaced --type OrderPaid
    gesta read orders --tail 20 --follow
    gesta read orders --tag vip --where 'data.total > 100 && !has(data.coupon)'
    gesta read school --query type=Enrolled,tag=course:go --query tag=student:ann
    gesta read orders --from time:2026-01-01 -o json
    gesta read orders --cursor billing -o json
    gesta read --shard 1 --from 1000`
}

// Run executes the command.
func (c *ReadCmd) Run(a *command.App) error {
	if c.Tail > maxTail {
		return errs.New(errs.TooLarge, "--tail %d exceeds the fixed maximum of %d; use --from to read more events", c.Tail, maxTail).With("limit", "tail")
	}
	from, scope, err := c.scope()
	if err != nil {
		return err
	}
	server, err := a.Connect(c.Remote)
	if err != nil {
		return err
	}
	defer server.Close()
	r := &readRun{App: a, cmd: c, server: server, scope: scope, name: from.String()}
	r.printer = newEventPrinter(a.Env, c.OutputFlag, c.Shard > 0, r.spansShards)
	r.printer.commitEnds = c.CommitEnds
	r.printer.withCaller = c.WithCaller
	if c.Cursor != "" {
		if r.cursor, err = openCursorTracker(a, server, c.Cursor); err != nil {
			return err
		}
	}
	topic := from.Topic
	if c.Shard > 0 {
		topic = ""
	}
	r.spelling = c.checkSpelling(a, server, topic)
	err = r.run()
	if flushed := r.printer.flush(); err == nil {
		err = flushed
	}
	if c.Follow && errors.Is(err, context.Canceled) && a.Ctx.Err() != nil {
		return nil // Ctrl-C is the normal way to stop following
	}
	if client.CodeOf(err) == client.CodeNotFound && c.Target != "" {
		return a.TopicHint(server, from.Topic, err)
	}
	return err
}

// maxTail limits --tail, because the events are reversed in memory.
const maxTail = 100_000

// scope returns the stream, topic or shard to read, both as a name for messages and as a scope for the client.
func (c *ReadCmd) scope() (command.Target, client.Scope, error) {
	switch {
	case c.Shard > 0 && c.Target != "":
		return command.Target{}, client.Scope{}, errs.New(errs.Invalid, "cannot combine %s with --shard, which reads a whole shard; omit one of them", c.Target)
	case c.Shard > 0:
		return command.Target{Topic: fmt.Sprintf("shard %d", c.Shard)}, client.ShardScope(c.Shard), nil
	case c.Target == "":
		return command.Target{}, client.Scope{}, errs.New(errs.Invalid, "nothing to read; specify TOPIC, TOPIC/KEY or --shard N")
	}
	t, err := command.ParseTarget(c.Target)
	if err != nil || !t.Stream {
		return t, client.TopicScope(t.Topic), err
	}
	return t, client.StreamScope(t.Topic, t.Key), nil
}

func (c *ReadCmd) options() client.ReadOptions {
	return c.applyTo(client.ReadOptions{
		From: c.From, Backwards: c.Backwards, Follow: c.Follow, Stale: c.Stale, ByTime: c.ByTime, Limit: uint64(c.Limit), JSON: true,
		CommitEnds: c.CommitEnds,
	})
}
