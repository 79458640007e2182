package eventcmd

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	"google.golang.org/grpc/metadata"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
)

// readRun holds the state of one run of gesta read.
type readRun struct {
	*command.App
	cmd     *ReadCmd
	server  *client.Client
	scope   client.Scope
	name    string
	printer *eventPrinter
	cursor  *cursorTracker // nil without --cursor

	spelling *spellingCheck
}

// spansShards reports whether the read covers several shards, in which case offsets are shown with their shard.
func (r *readRun) spansShards() bool {
	if r.cmd.Shard > 0 || strings.Contains(r.cmd.Target, "/") {
		return false
	}
	t, err := r.server.Topic(r.Ctx, r.cmd.Target)
	return err == nil && len(t.Partitions) > 1
}

// run prints the selected events, and follows new ones if --follow was given.
func (r *readRun) run() error {
	o := r.cmd.options()
	if r.cursor != nil && o.From == "" && r.cursor.at != "" {
		o.From = "pos:" + r.cursor.at
	}
	if r.cmd.Tail > 0 {
		newest, err := r.tail()
		if err != nil || !r.cmd.Follow {
			return err
		}
		o.From = newest
	}
	if !o.Follow {
		return r.page(o)
	}
	if r.cursor != nil && o.From == "end" {
		if err := r.saveEndPosition(&o); err != nil {
			return err
		}
	}
	return r.follow(o)
}

// saveEndPosition saves the current end of the log in the cursor before following starts. A follower that exits without
// receiving an event then still resumes from this position.
func (r *readRun) saveEndPosition(o *client.ReadOptions) error {
	events := r.server.Read(r.Ctx, r.scope, client.ReadOptions{From: "end"})
	defer events.Close()
	_, err := events.Next()
	switch {
	case client.CodeOf(err) == client.CodeNotFound:
		return nil // the topic does not exist yet, so the follower will see all of it
	case !errors.Is(err, io.EOF):
		return err
	case events.Position() != "":
		o.From = "pos:" + events.Position()
	}
	return r.saveCursor(events)
}

// page reads to the end or to the limit. A table in a terminal stops after one page, with a note on how to continue.
func (r *readRun) page(o client.ReadOptions) error {
	paged := o.Limit == 0 && !r.cmd.JSON() && r.cmd.Truncates(r.Env)
	if paged {
		o.Limit = display.PageRows + 1
	}
	events := r.server.Read(r.Ctx, r.scope, o)
	defer events.Close()
	defer noteUnmigrated(r.App, events)
	var last, head string // the position and the head at the end of the page
	for n := 0; ; n++ {
		if paged && n == display.PageRows {
			last, head = events.Position(), r.headNote(events)
		}
		if r.cursor.due() {
			if err := r.saveCursor(events); err != nil {
				return err
			}
		}
		e, err := events.Next()
		switch {
		case errors.Is(err, io.EOF):
			if n == 0 {
				r.Note("%s", r.emptyMessage(o))
				r.spelling.explainEmptyResult()
			}
			return command.JoinErrors(r.noteLast(r.headNote(events)), r.saveCursor(events))
		case err != nil:
			return command.JoinErrors(err, r.saveCursor(events))
		case paged && n == display.PageRows:
			return command.JoinErrors(command.JoinErrors(r.noteMore(last), r.noteLast(head)), r.cursor.move(r.App, last))
		}
		if n == 0 {
			r.noteGap(events)
		}
		if err := r.printer.write(e, events.Shard()); err != nil {
			return err
		}
	}
}

// emptyMessage explains why a read returned no events: there are none at all, none after the starting point, or none
// that match the filter.
func (r *readRun) emptyMessage(o client.ReadOptions) string {
	filter, newer := r.cmd.filterFlags.String(), strings.HasPrefix(o.From, "pos:") && !o.Backwards
	switch {
	case o.From == "end" && !o.Backwards:
		return r.name + ": no events after the end; use --follow to wait for new events"
	case filter != "" && r.hasAny(client.ReadOptions{From: o.From, Backwards: o.Backwards}) && newer:
		return "none of the newer events in " + r.name + " matches " + filter
	case filter != "" && r.hasAny(client.ReadOptions{From: o.From, Backwards: o.Backwards}):
		return "no events in " + r.name + " match " + filter
	case newer:
		return "no newer events in " + r.name
	case o.From != "" && r.hasAny(client.ReadOptions{}):
		return "no events in " + r.name + " in the range starting at " + o.From
	}
	return "no events in " + r.name
}

// hasAny reports whether a read with the given options returns at least one event.
func (r *readRun) hasAny(o client.ReadOptions) bool {
	o.Limit, o.Stale = 1, true
	events := r.server.Read(r.Ctx, r.scope, o)
	defer events.Close()
	_, err := events.Next()
	return err == nil
}

// saveCursor flushes the output and moves the cursor, if there is one, past the printed events.
func (r *readRun) saveCursor(events *client.Reader) error {
	if r.cursor == nil {
		return nil
	}
	if err := r.printer.flush(); err != nil {
		return err
	}
	return r.cursor.move(r.App, events.Position())
}

// noteGap warns if the events at the requested start position have been deleted.
func (r *readRun) noteGap(events *client.Reader) {
	if first := events.Resolved(); first > 0 {
		r.Note("the events at the start position have been deleted; resuming at offset %d", first)
	}
}

// noteMore explains how to continue after a full page. last is the position at the end of the page.
func (r *readRun) noteMore(last string) error {
	return r.noteLast("… more events not shown; use --from pos:" + last + " to continue, --limit N, --tail N for the latest, or -o json for all")
}

// noteLast prints a note, unless it is empty, after the events.
func (r *readRun) noteLast(note string) error {
	err := r.printer.flush()
	if err == nil && note != "" {
		r.Note("%s", note)
	}
	return err
}

// headNote returns the note that reports the head of a read with --query, and "" for other reads.
func (r *readRun) headNote(events *client.Reader) string {
	if len(r.cmd.Query) == 0 || r.cmd.Follow {
		return ""
	}
	head, err := events.Head()
	if err != nil {
		return err.Error()
	}
	return "head: " + head
}

// follow prints events as they arrive. It waits through server outages, indefinitely unless --timeout was given.
func (r *readRun) follow(o client.ReadOptions) error {
	ctx, cancel := context.WithCancelCause(r.Ctx)
	defer cancel(nil)
	wait := &outageTimer{timeout: r.cmd.Timeout, cancel: cancel}
	if r.TimeoutGiven {
		r.OnUnreachable, o.OnLive = wait.begin, wait.end
		// A failover could start the timer, which must not run while the node is reachable.
		ctx = metadata.AppendToOutgoingContext(ctx, eventwire.Failover, "false")
	}
	events := r.server.Read(ctx, r.scope, o)
	defer events.Close()
	defer noteUnmigrated(r.App, events)
	for first := true; ; first = false {
		e, err := events.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if cause := context.Cause(ctx); err != nil && cause != nil && r.Ctx.Err() == nil {
			err = cause
		}
		if err == nil {
			wait.end() // the outage is over, even if the read has not caught up
		}
		if err == nil && first {
			r.noteGap(events)
		}
		if err == nil {
			err = r.printer.write(e, events.Shard())
		}
		if err == nil {
			err = r.printer.flush()
		}
		if err == nil && r.cursor.due() {
			err = r.saveCursor(events)
		}
		if err != nil {
			return command.JoinErrors(err, r.saveCursor(events))
		}
	}
}

// tail prints the latest events, oldest first, and returns the starting point just after the last one.
func (r *readRun) tail() (string, error) {
	newest, err := r.last(uint64(r.cmd.Tail))
	if r.cmd.Follow && client.CodeOf(err) == client.CodeNotFound {
		return "start", nil // the follower waits for the topic to be created
	}
	if err != nil {
		return "", err
	}
	if len(newest.events) == 0 {
		if !r.cmd.Follow {
			r.Note("%s", r.emptyMessage(client.ReadOptions{Backwards: true}))
		}
		r.spelling.explainEmptyResult()
		return "start", r.noteLast(newest.head)
	}
	slices.Reverse(newest.events)
	for _, e := range newest.events {
		if err := r.printer.write(e.Recorded, e.shard); err != nil {
			return "", err
		}
	}
	return newest.after, r.noteLast(newest.head)
}

// tailResult holds events that were read backward, and the starting point just after the latest of them.
type tailResult struct {
	events []shardEvent
	after  string
	head   string // see headNote
}

// shardEvent is an event together with the shard to which its offset refers.
type shardEvent struct {
	*client.Recorded
	shard uint32
}

// last reads the latest n events, newest first.
func (r *readRun) last(n uint64) (tailResult, error) {
	o := r.cmd.options()
	o.Backwards, o.Follow, o.Limit, o.ByTime = true, false, n, true
	reader := r.server.Read(r.Ctx, r.scope, o)
	defer reader.Close()
	defer noteUnmigrated(r.App, reader)
	var t tailResult
	for {
		e, err := reader.Next()
		if errors.Is(err, io.EOF) {
			t.head = r.headNote(reader)
			return t, nil
		}
		if err != nil {
			return t, err
		}
		if len(t.events) == 0 {
			if t.after, err = pointAfter(reader.Position(), reader.Shard(), e.Offset); err != nil {
				return t, err
			}
		}
		t.events = append(t.events, shardEvent{e, reader.Shard()})
	}
}

// pointAfter converts a position from a backward read into the starting point just after the latest event, in the same
// history. In the event's shard, the position lies before the event, so its offset is replaced. In the other shards, it
// is already at the end.
func pointAfter(token string, shard uint32, offset uint64) (string, error) {
	list, err := position.ParseList(token)
	if err != nil {
		return "", errs.New(errs.Internal, "cannot parse the position returned by the server: %w", err)
	}
	for i := range list {
		if list[i].Shard == shard {
			list[i].Offset = offset
		}
	}
	return "pos:" + list.String(), nil
}
