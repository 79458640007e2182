package cli

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/errs"
)

// reading is one run of gesta read.
type reading struct {
	*app
	cmd    *readCmd
	server *client.Client
	scope  client.Scope
	name   string
	sink   *eventSink
	mark   *bookmark // nil without --cursor
}

// spread tells whether what is read is on several shards, so that an offset alone says little.
func (r *reading) spread() bool {
	if r.cmd.Shard > 0 || strings.Contains(r.cmd.Target, "/") {
		return false
	}
	t, err := r.server.Topic(r.ctx, r.cmd.Target)
	return err == nil && len(t.Partitions) > 1
}

func (r *reading) run() error {
	o := r.cmd.options()
	if r.mark != nil && o.From == "" && r.mark.at != "" {
		o.From = "pos:" + r.mark.at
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
	if r.mark != nil && o.From == "end" {
		if err := r.markEnd(&o); err != nil {
			return err
		}
	}
	return r.follow(o)
}

// markEnd sets the cursor before the first event comes: a follower that is ended without one goes on from here all the
// same.
func (r *reading) markEnd(o *client.ReadOptions) error {
	events := r.server.Read(r.ctx, r.scope, client.ReadOptions{From: "end"})
	defer events.Close()
	_, err := events.Next()
	switch {
	case client.CodeOf(err) == client.CodeNotFound:
		return nil // the topic will be made, and the follower gets all of it
	case !errors.Is(err, io.EOF):
		return err
	case events.Position() != "":
		o.From = "pos:" + events.Position()
	}
	return r.keep(events)
}

// page reads to the end or the limit; a table on a terminal ends after a page, and says how to go on.
func (r *reading) page(o client.ReadOptions) error {
	paged := o.Limit == 0 && !r.cmd.json() && r.cmd.cutting(r.World)
	if paged {
		o.Limit = page + 1
	}
	events := r.server.Read(r.ctx, r.scope, o)
	defer events.Close()
	defer r.noteUnmigrated(events)
	var last string // where the page ends
	for n := 0; ; n++ {
		if paged && n == page {
			last = events.Position()
		}
		if r.mark.due() {
			if err := r.keep(events); err != nil {
				return err
			}
		}
		e, err := events.Next()
		switch {
		case errors.Is(err, io.EOF) && n == 0:
			r.note("%s", r.nothing(o))
			return r.keep(events)
		case errors.Is(err, io.EOF):
			return r.keep(events)
		case err != nil:
			return both(err, r.keep(events))
		case paged && n == page:
			return both(r.more(last), r.mark.move(r.app, last))
		}
		if n == 0 {
			r.noteGap(events)
		}
		if err := r.sink.write(e, events.Shard()); err != nil {
			return err
		}
	}
}

// nothing says why a read gave nothing: there is nothing, or nothing behind the starting point, or nothing that the
// filter lets through.
func (r *reading) nothing(o client.ReadOptions) string {
	filter, newer := r.cmd.filterFlags.String(), strings.HasPrefix(o.From, "pos:") && !o.Backwards
	switch {
	case o.From == "end" && !o.Backwards:
		return r.name + ": no events after the end; use --follow to wait for new events"
	case filter != "" && r.any(client.ReadOptions{From: o.From, Backwards: o.Backwards}) && newer:
		return "none of the newer events in " + r.name + " matches " + filter
	case filter != "" && r.any(client.ReadOptions{From: o.From, Backwards: o.Backwards}):
		return "no events in " + r.name + " match " + filter
	case newer:
		return "no newer events in " + r.name
	case o.From != "" && r.any(client.ReadOptions{}):
		return "no events in " + r.name + " in the range starting at " + o.From
	}
	return "no events in " + r.name
}

// any reports whether there is an event at all.
func (r *reading) any(o client.ReadOptions) bool {
	o.Limit, o.Stale = 1, true
	events := r.server.Read(r.ctx, r.scope, o)
	defer events.Close()
	_, err := events.Next()
	return err == nil
}

// keep moves the cursor, if there is one, behind what was printed.
func (r *reading) keep(events *client.Reader) error {
	if r.mark == nil {
		return nil
	}
	if err := r.sink.flush(); err != nil {
		return err
	}
	return r.mark.move(r.app, events.Position())
}

// noteGap says when the read does not begin where it was asked to.
func (r *reading) noteGap(events *client.Reader) {
	if first := events.Resolved(); first > 0 {
		r.note("the events at the start position have been deleted; resuming at offset %d", first)
	}
}

func (r *reading) more(last string) error {
	if err := r.sink.flush(); err != nil {
		return err
	}
	r.note("… more events not shown; use --from pos:%s to continue, --limit N, --tail N for the latest, or -o json for all", last)
	return nil
}

// follow hands on each event as it comes. It outlives its server, unless --timeout says how long it may be away.
func (r *reading) follow(o client.ReadOptions) error {
	ctx, giveUp := context.WithCancelCause(r.ctx)
	defer giveUp(nil)
	wait := &patience{most: r.cmd.Timeout, giveUp: giveUp}
	if r.limited {
		r.lost, o.OnLive = wait.begin, wait.end
	}
	events := r.server.Read(ctx, r.scope, o)
	defer events.Close()
	defer r.noteUnmigrated(events)
	for first := true; ; first = false {
		e, err := events.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if cause := context.Cause(ctx); err != nil && cause != nil && r.ctx.Err() == nil {
			err = cause
		}
		if err == nil {
			wait.end() // the server is back, however much there is to catch up with
		}
		if err == nil && first {
			r.noteGap(events)
		}
		if err == nil {
			err = r.sink.write(e, events.Shard())
		}
		if err == nil {
			err = r.sink.flush()
		}
		if err == nil && r.mark.due() {
			err = r.keep(events)
		}
		if err != nil {
			return both(err, r.keep(events))
		}
	}
}

// tail prints the last events, oldest first, and gives the point after the newest of them.
func (r *reading) tail() (string, error) {
	newest, err := r.last(uint64(r.cmd.Tail))
	if r.cmd.Follow && client.CodeOf(err) == client.CodeNotFound {
		return "start", nil // the follower waits for the topic
	}
	if err != nil {
		return "", err
	}
	if len(newest.events) == 0 {
		if !r.cmd.Follow {
			r.note("%s", r.nothing(client.ReadOptions{Backwards: true}))
		}
		return "start", nil
	}
	slices.Reverse(newest.events)
	for _, e := range newest.events {
		if err := r.sink.write(e.Recorded, e.shard); err != nil {
			return "", err
		}
	}
	return newest.after, r.sink.flush()
}

// tailed are events read backwards, and the point that continues forwards after the newest.
type tailed struct {
	events []placed
	after  string
}

// placed is an event and the shard that its offset is of.
type placed struct {
	*client.Recorded
	shard uint32
}

func (r *reading) last(n uint64) (tailed, error) {
	o := r.cmd.options()
	o.Backwards, o.Follow, o.Limit, o.ByTime = true, false, n, true
	reader := r.server.Read(r.ctx, r.scope, o)
	defer reader.Close()
	defer r.noteUnmigrated(reader)
	var t tailed
	for {
		e, err := reader.Next()
		if errors.Is(err, io.EOF) {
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
		t.events = append(t.events, placed{e, reader.Shard()})
	}
}

// pointAfter is the point after the newest event, of the history that a token is of. A token got while reading
// backwards is no such point itself in the event's shard: there it stands before the event. In all others it is at the
// newest.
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
