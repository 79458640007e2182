package actionadmin

import (
	"context"
	"errors"
	"math"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/action/outbox"
	"github.com/gesta-db/gesta/internal/action/timers"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/action"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/internal/subscription"
)

// CommandFinder finds the commands that pending timers and undelivered actions use. It reads each of them once after the
// node starts, and keeps only a range of offsets for each command name. It looks up whether a timer or an action is
// pending only for the names that a caller asks about, and never again once it has ended. It is safe for concurrent use.
type CommandFinder struct {
	o       Options
	busy    chan struct{} // full during a search
	indexes map[shardTopic]*commandIndex
}

// shardTopic identifies the timers or the outbox of one shard.
type shardTopic struct {
	shard uint32
	topic string
}

// NewCommandFinder returns a CommandFinder for the server's cluster.
func (s *Server) NewCommandFinder() *CommandFinder {
	return &CommandFinder{o: s.o, busy: make(chan struct{}, 1), indexes: map[shardTopic]*commandIndex{}}
}

// Pending returns the sorted names of a kind's commands for which wanted returns true, and that a pending timer or an
// undelivered action sends or names as on_failure. A canceled call keeps its progress.
func (f *CommandFinder) Pending(ctx context.Context, kind string, wanted func(command string) bool) ([]string, error) {
	var names []string
	err := f.eachIndex(ctx, kind, func(x *commandIndex, log actionLog) error {
		found, err := x.search(ctx, log, func(u commandUse) bool {
			return u.kind == kind && wanted(u.command) && !slices.Contains(names, u.command)
		})
		names = append(names, found...)
		return err
	})
	if err != nil {
		return nil, err
	}
	slices.Sort(names)
	return names, nil
}

// eachIndex calls search for the timers and the outbox of each shard, unless the kind cannot receive actions.
func (f *CommandFinder) eachIndex(ctx context.Context, kind string, search func(*commandIndex, actionLog) error) error {
	if _, enabled := f.o.Meta.Resource(resource.KindSubscription, action.SubscriptionName(kind)); !enabled {
		return nil
	}
	select {
	case f.busy <- struct{}{}:
		defer func() { <-f.busy }()
	case <-ctx.Done():
		return ctx.Err()
	}
	for _, shard := range f.o.Router.Shards() {
		log, err := f.o.Router.Shard(shard)
		if err != nil {
			return err
		}
		checkpoints, err := f.o.Subscriptions.ActionCheckpoints(ctx, shard, log)
		if err != nil {
			return err
		}
		set, sent := &storedActions{log: log, shard: shard, topic: event.Timers}, &storedActions{log, shard, event.Outbox, f.o.Outbox, checkpoints}
		for _, stored := range []*storedActions{set, sent} {
			at := shardTopic{shard, stored.topic}
			if f.indexes[at] == nil {
				f.indexes[at] = &commandIndex{scanned: stored.endedUpTo(), spans: map[commandUse]*offsetSpan{}}
			}
			if err := search(f.indexes[at], stored); err != nil {
				return err
			}
		}
	}
	return nil
}

// errStop ends actionLog.read without an error.
var errStop = errors.New("stop reading")

// actionLog is a sequence of timers or actions, each of which is pending until it ends permanently.
type actionLog interface {
	// read calls visit for the entries after an offset, in order, until it returns an error. errStop is not returned.
	read(ctx context.Context, after uint64, visit func(*outbox.Entry) error) error
	// pending returns the entries that have not ended.
	pending(ctx context.Context, entries []*outbox.Entry) ([]*outbox.Entry, error)
}

// commandUse is a command name of an entity kind.
type commandUse struct{ kind, command string }

// usesOf returns the command that an action sends and the one that reports its failure, which may have no name.
func usesOf(e *outbox.Entry) [2]commandUse {
	return [2]commandUse{{e.To.Kind, e.Command}, {e.From.Kind, e.OnFailure}}
}

// offsetSpan is the inclusive range of offsets outside which no pending entry uses a command.
type offsetSpan struct{ first, last uint64 }

// commandIndex locates the uses of each command in an actionLog, up to the offset scanned.
type commandIndex struct {
	scanned uint64
	spans   map[commandUse]*offsetSpan
}

const (
	// maxIndexedCommands limits a commandIndex. Further names are not reported.
	maxIndexedCommands = 16 << 10
	// lookupBatch is the number of entries that are checked at once.
	lookupBatch = 256
)

// update adds the new entries of log to the index.
func (x *commandIndex) update(ctx context.Context, log actionLog) error {
	return log.read(ctx, x.scanned, func(e *outbox.Entry) error {
		for _, u := range usesOf(e) {
			if span := x.spans[u]; span != nil {
				span.last = max(span.last, e.Offset)
			} else if u.command != "" && len(x.spans) < maxIndexedCommands {
				x.spans[commandUse{strings.Clone(u.kind), strings.Clone(u.command)}] = &offsetSpan{e.Offset, e.Offset}
			}
		}
		x.scanned = max(x.scanned, e.Offset)
		return nil
	})
}

// search returns the wanted commands that a pending entry uses. It stops at the first such entry for each, and removes
// the entries before that from the command's span.
func (x *commandIndex) search(ctx context.Context, log actionLog, wanted func(commandUse) bool) (found []string, err error) {
	if err := x.update(ctx, log); err != nil {
		return nil, err
	}
	open, first := map[commandUse]*offsetSpan{}, uint64(math.MaxUint64)
	for u, span := range x.spans {
		if wanted(u) {
			open[u], first = span, min(first, span.first)
		}
	}
	if len(open) == 0 {
		return nil, nil
	}
	var batch []*outbox.Entry
	// check resolves the batch, which holds the candidates up to an offset.
	check := func(upTo uint64) error {
		pending, err := log.pending(ctx, batch)
		if batch = batch[:0]; err != nil {
			return err
		}
		for _, e := range pending {
			for _, u := range usesOf(e) {
				if span := open[u]; span != nil {
					span.first, found = e.Offset, append(found, u.command)
					delete(open, u)
				}
			}
		}
		for u, span := range open {
			if span.first = max(span.first, upTo+1); span.first > span.last {
				delete(open, u)
				delete(x.spans, u)
			}
		}
		return nil
	}
	read := 0
	err = log.read(ctx, first-1, func(e *outbox.Entry) error {
		for _, u := range usesOf(e) {
			if span := open[u]; span != nil && e.Offset >= span.first {
				batch = append(batch, e)
				break
			}
		}
		if read++; read%lookupBatch != 0 {
			return nil
		}
		if err := check(e.Offset); err != nil || len(open) > 0 {
			return err
		}
		return errStop
	})
	if err == nil {
		err = check(x.scanned)
	}
	return found, err
}

// storedActions is the actionLog of a shard's timers or, if the last two fields are set, of its outbox.
type storedActions struct {
	log         *router.Shard
	shard       uint32
	topic       string
	outbox      *outbox.Outbox
	checkpoints map[string]subscription.Checkpoint // by target kind
}

// endedUpTo returns an offset up to which no entry is pending.
func (s *storedActions) endedUpTo() uint64 {
	var offsets []uint64
	for _, c := range s.checkpoints {
		offsets = append(offsets, c.Position.Offset)
		for _, h := range c.Holds {
			offsets = append(offsets, max(h.Offset, 1)-1)
		}
	}
	if len(offsets) == 0 {
		return 0
	}
	return slices.Min(offsets)
}

// read implements actionLog.
func (s *storedActions) read(ctx context.Context, after uint64, visit func(*outbox.Entry) error) error {
	spec := event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(s.topic)}
	if s.topic == event.Timers {
		spec.Types = [][]byte{[]byte(action.Set)}
	}
	_, at, err := s.log.Head(ctx, spec.Topic, nil) // waits until the replica is current
	if err != nil {
		return err
	}
	if after > 0 {
		at.Offset = min(after, at.Offset)
		spec.From = event.Point{Kind: event.AtPosition, Position: at}
	}
	for b, err := range logscan.Resume(ctx, s.log.Read, spec) { // pending entries are never trimmed
		if err != nil {
			return err
		}
		for v, err := range logscan.EventsOf(b) {
			if err != nil {
				return err
			}
			if v.Offset <= after || string(v.Type) == event.Tombstone {
				continue
			}
			after = v.Offset
			e, err := outbox.Read(s.shard, &v.Clone().View)
			if err != nil {
				continue // it never reaches a handler
			}
			err = visit(e)
			if errors.Is(err, errStop) {
				return nil
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// pending implements actionLog.
func (s *storedActions) pending(ctx context.Context, entries []*outbox.Entry) (pending []*outbox.Entry, err error) {
	if s.topic == event.Timers {
		return s.pendingTimers(ctx, entries)
	}
	for _, e := range entries {
		c := s.checkpoints[e.To.Kind]
		if h, held := c.Holds[subscription.HoldKey{Topic: event.Outbox, Key: e.Stream}]; e.Offset <= c.Position.Offset && (!held || e.Sequence.Revision < h.Revision) {
			continue
		}
		done, err := s.outbox.Done(ctx, e)
		if err != nil {
			return nil, err
		}
		if !done {
			pending = append(pending, e)
		}
	}
	return pending, nil
}

// pendingTimers returns the timers that are the newest event of their stream, and whose senders still exist.
func (s *storedActions) pendingTimers(ctx context.Context, entries []*outbox.Entry) (pending []*outbox.Entry, err error) {
	if len(entries) == 0 {
		return nil, nil
	}
	heads := make([]*event.Lookup, len(entries))
	for i, e := range entries {
		heads[i] = &event.Lookup{Topic: []byte(event.Timers), Key: []byte(e.Stream)}
	}
	if err := s.log.Lookup(ctx, heads); err != nil {
		return nil, err
	}
	var newest []*timers.Timer
	for i, e := range entries {
		if heads[i].Head == e.Sequence.Revision {
			newest = append(newest, &timers.Timer{Action: &e.Action, Offset: e.Offset})
		}
	}
	live, err := timers.Live(ctx, s.log, newest)
	for _, t := range live {
		pending = append(pending, &outbox.Entry{Action: *t.Action, Offset: t.Offset})
	}
	return pending, err
}
