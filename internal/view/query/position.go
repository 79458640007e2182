package query

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/router"
)

// A statement reads each shard at one position: that of its views or, without any, the shard's end at its first use.
//
// Topics are in the meta group, whose log is unrelated to those of the shards. However, a topic is created before its
// first event, so metadata that is read after a position was fixed has every topic with events up to that position. A
// statement that relies on the absence of a topic therefore fixes the positions of all shards first.

// leaderTimeout is how long a query waits for a leader, as a read does.
const leaderTimeout = 5 * time.Second

// shardEnd is the position up to which a statement reads a shard.
type shardEnd struct {
	position.Position
	log *router.Shard
	// local means that this node has the replica, which has reached the position. Another node's may not have.
	local bool
}

// foundEnd is the result of findEnd. Its error fails only a statement that reads the shard.
type foundEnd struct {
	shardEnd
	err error
}

// endOf returns the position up to which the statement reads a shard.
func (x *execution) endOf(shard uint32) (shardEnd, error) {
	if end, ok := x.events.ends[shard]; ok {
		return end, nil
	}
	found, ok := x.events.allEnds[shard]
	switch {
	case x.events.allEnds == nil:
		defer x.pause()()
		found.shardEnd, found.err = x.findEnd(shard)
	case !ok: // the shard is newer than the statement, which sees none of its events
		return shardEnd{}, nil
	}
	if found.err != nil {
		return shardEnd{}, found.err
	}
	if x.events.ends == nil {
		x.events.ends = map[uint32]shardEnd{}
	}
	x.events.ends[shard] = found.shardEnd
	return found.shardEnd, nil
}

// findEnd determines a shard's position, with the query's consistency. It is safe for concurrent use.
func (x *execution) findEnd(shard uint32) (end shardEnd, err error) {
	if end.log, err = x.Log.Shard(shard); err != nil {
		return end, err
	}
	end.local = end.log.IsLocal()
	if x.at != nil {
		return x.pastEnd(end, shard)
	}
	spec := event.ReadSpec{Scope: event.ScopeAll, Shard: shard, Stale: x.stale || x.after != nil, ReportEnd: true}
	var ofViews position.Position
	hasViews := false
	if x.snapshot != nil && x.snapshot.Aligned {
		ofViews, hasViews = x.snapshot.Position.In(shard)
	}
	after, mustWait := x.after.In(shard)
	if hasViews && ofViews.Offset > 0 && !x.stale { // the views have met the query's consistency already
		after = ofViews
		mustWait = true
	}
	if mustWait {
		if err := x.waitForPosition(end.log, after); err != nil {
			return end, err
		}
		spec.Stale = end.local
	}
	spec.From = event.Point{Kind: event.End}
	reader, err := end.log.Read(x.ctx, spec)
	if err != nil {
		return end, err
	}
	defer reader.Close()
	b, err := reader.Next(x.ctx)
	end.Position = b.Position
	if hasViews {
		end.Offset = min(end.Offset, ofViews.Offset)
	}
	return end, err
}

// waitForPosition validates a position, and waits until a replica has reached it.
func (x *execution) waitForPosition(log *router.Shard, p position.Position) error {
	from := event.Point{Kind: event.AtPosition, Position: p}
	reader, err := log.Read(x.ctx, event.ReadSpec{Scope: event.ScopeAll, Shard: p.Shard, From: from, Stale: true})
	switch code := errs.CodeOf(err); {
	case err == nil:
		reader.Close()
	case code == errs.Invalid:
		return errs.As(err).With("field", "after")
	case code != errs.Trimmed:
		return err
	}
	return nil
}

// prepareMetadata makes sure that this node knows all topics and shards in which a selection has events.
func (x *execution) prepareMetadata(s *selection) error {
	_, known := x.Topic(s.topic)
	switch {
	case known:
	case x.after == nil || s.topic != nil:
		return x.fixTopics(leaderTimeout)
	case s.key != nil:
		_ = x.fixTopics(refreshTimeout) // after must work without a quorum
	}
	return nil
}

// fixTopics fixes the positions of all shards, and then brings the metadata up to date. Afterward, a topic that this node
// does not know has no events for the statement.
func (x *execution) fixTopics(timeout time.Duration) error {
	if x.events.allEnds != nil {
		return x.events.refreshErr
	}
	all := map[uint32]foundEnd{}
	for shard, end := range x.events.ends {
		all[shard] = foundEnd{shardEnd: end}
	}
	unfixed := func() []uint32 {
		return slices.DeleteFunc(slices.Clone(x.Log.Shards()), func(shard uint32) bool {
			_, fixed := all[shard]
			return fixed
		})
	}
	for {
		shards := unfixed()
		for i, end := range x.findEnds(shards) {
			all[shards[i]] = end
		}
		x.events.refreshErr = x.refresh(timeout)
		if len(unfixed()) == 0 {
			break
		}
	}
	x.events.allEnds = all
	return x.events.refreshErr
}

// findEnds calls findEnd for several shards concurrently.
func (x *execution) findEnds(shards []uint32) []foundEnd {
	defer x.pause()()
	found := make([]foundEnd, len(shards))
	var finders sync.WaitGroup
	for i, shard := range shards {
		finders.Go(func() { found[i].shardEnd, found[i].err = x.findEnd(shard) })
	}
	finders.Wait()
	return found
}

// refresh waits for the topics and shards that were created through other nodes, unless the query is stale.
func (x *execution) refresh(timeout time.Duration) error {
	if x.stale {
		return nil
	}
	defer x.pause()()
	ctx, cancel := context.WithTimeout(x.ctx, timeout)
	defer cancel()
	return x.Meta.Refresh(ctx)
}

// checkMissingTopics returns errRestart if a view is empty because its topic did not exist, but the statement's other
// tables may include the commit that created it.
func (x *execution) checkMissingTopics() (err error) {
	if x.snapshot == nil || len(x.snapshot.MissingTopics) == 0 || x.stale {
		return nil
	}
	switch {
	case !x.follow && strings.Contains(strings.ToLower(x.sql), eventsName): // statement.events misses some joins by name
		err = x.fixTopics(leaderTimeout)
	case len(x.snapshot.Position) > 0:
		err = x.refresh(leaderTimeout)
	}
	for _, topic := range x.snapshot.MissingTopics {
		if _, exists := x.Topic([]byte(topic)); exists {
			return errRestart
		}
	}
	return err
}
