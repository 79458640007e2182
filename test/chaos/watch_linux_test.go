package chaos

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/client"
)

// seenEvent is an event as a reader received it.
type seenEvent struct {
	shard            uint32
	offset, revision uint64
	topic, key, id   string
	recorded         time.Time
}

func toSeenEvent(shard uint32, e *client.Recorded) seenEvent {
	return seenEvent{shard: shard, offset: e.Offset, revision: e.Revision, topic: e.Topic, key: e.Key, id: e.ID, recorded: e.RecordedTime}
}

// watcher follows one shard, or the partitioned topic, for a whole round.
type watcher struct {
	name     string
	allAddrs bool   // whether it has the addresses of all nodes
	shard    uint32 // 0 for the partitioned topic
	from     string // the position to resume from
	events   map[uint32][]seenEvent
	err      error
	restarts int // number of times the read was restarted

	lastArrival time.Time // when the latest event arrived
	longest     time.Duration
}

// watch starts a watcher on a shard from the round's first event, or on the partitioned topic if shard is 0. The
// watcher resumes at its position whenever the read is interrupted.
func (r *round) watch(ctx context.Context, name string, shard uint32, addrs ...string) {
	c := r.c.dial(addrs...)
	w := &watcher{name: fmt.Sprintf("shard %d at %s", shard, name), allAddrs: len(addrs) > 1, shard: shard, events: map[uint32][]seenEvent{}, lastArrival: time.Now()}
	scope := client.ShardScope(shard)
	if w.from = strconv.FormatUint(r.first[shard], 10); shard == 0 {
		w.name, w.from, scope = partitionedTopic+" at "+name, r.c.partitionedPos, client.TopicScope(partitionedTopic)
	}
	r.watchers = append(r.watchers, w)
	r.watching.Go(func() {
		for ctx.Err() == nil && w.err == nil {
			reader := c.Read(ctx, scope, client.ReadOptions{From: w.from, Follow: true})
			w.follow(r, reader)
			if token := reader.Position(); token != "" {
				w.from = "pos:" + token
			}
			_ = reader.Close()
			w.restarts++
		}
	})
}

// follow records events until the read ends.
func (w *watcher) follow(r *round, reader *client.Reader) {
	for {
		e, err := reader.Next()
		if err != nil {
			if code := client.CodeOf(err); err == io.EOF || code != client.CodeUnavailable && code != client.CodeNoLeader {
				w.err = fmt.Errorf("the read ended: %w", err)
			}
			return
		}
		f := toSeenEvent(reader.Shard(), e)
		if w.err = w.checkNext(r, f); w.err != nil {
			return
		}
		r.mu.Lock()
		w.events[f.shard] = append(w.events[f.shard], f)
		now := time.Now()
		w.longest, w.lastArrival = max(w.longest, now.Sub(w.lastArrival)), now
		r.mu.Unlock()
	}
}

// checkNext returns an error if f is out of sequence, which indicates a gap or a duplicate.
func (w *watcher) checkNext(r *round, f seenEvent) error {
	seen := w.events[f.shard]
	switch {
	case w.shard != 0:
		if due := r.first[w.shard] + uint64(len(seen)); f.offset != due || f.shard != w.shard {
			return fmt.Errorf("got offset %d of shard %d, want offset %d of shard %d", f.offset, f.shard, due, w.shard)
		}
	case len(seen) > 0 && f.offset <= seen[len(seen)-1].offset:
		return fmt.Errorf("got offset %d of shard %d after %d", f.offset, f.shard, seen[len(seen)-1].offset)
	}
	return nil
}

// wanted returns the events that the watcher must have seen by the end of the round.
func (w *watcher) wanted(all map[uint32][]seenEvent) map[uint32][]seenEvent {
	if w.shard != 0 {
		return map[uint32][]seenEvent{w.shard: all[w.shard]}
	}
	of := map[uint32][]seenEvent{}
	for shard, events := range all {
		for _, f := range events {
			if f.topic == partitionedTopic {
				of[shard] = append(of[shard], f)
			}
		}
	}
	return of
}

// laggingShard returns a shard for which the watcher is still missing events, or 0 if there is none.
func (w *watcher) laggingShard(r *round, wanted map[uint32][]seenEvent) uint32 {
	r.mu.Lock()
	defer r.mu.Unlock()
	for shard, events := range wanted {
		if len(w.events[shard]) < len(events) && w.err == nil {
			return shard
		}
	}
	return 0
}
