package sim

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/claim"
)

// With Config.Claims, a few entities compete for a few unique values. Their commits claim, swap and release values, or
// record duplicates as a backfill does. The invariants are checked after every commit of the final log:
//
//   - The claim events record exactly the values that the commits stated.
//   - No entity acquires a value that another has, and no other entity has a value of an exclusive event.
//   - A rejected commit is not in the log, and would have created a duplicate at some time during its call.

const (
	memberTopic = "member"
	numMembers  = 6
	numValues   = 5 // for each constraint
)

// claimCall is one attempt to change the values of members.
type claimCall struct {
	values   holdings
	rejected bool
	// from is an offset that was applied before the call, and to the one that was applied at its rejection.
	from, to uint64
}

// holdings maps claim streams to their tags.
type holdings map[string][]string

// isShared reports whether a stream other than the given one has a tag.
func (h holdings) isShared(stream, tag string) bool {
	for other, tags := range h {
		if other != stream && slices.Contains(tags, tag) {
			return true
		}
	}
	return false
}

// after returns the holdings after a change, and reports whether that acquires a value which another entity has.
func (h holdings) after(change holdings) (next holdings, violates bool) {
	next = maps.Clone(h)
	maps.Copy(next, change)
	for stream, tags := range change {
		for _, tag := range tags {
			violates = violates || (!slices.Contains(h[stream], tag) && next.isShared(stream, tag))
		}
	}
	return next, violates
}

// changeClaims submits a random commit for up to three members.
func (w *simulation) changeClaims(n *node) error {
	if n.shard == nil {
		return nil
	}
	o := &claimCall{values: holdings{}}
	for _, other := range w.nodes {
		if other.shard != nil {
			o.from = max(o.from, other.shard.Status().LastOffset)
		}
	}
	commit := w.randomClaims(fmt.Sprint(len(w.claimCalls)), o.values)
	w.claimCalls = append(w.claimCalls, o)
	err := n.shard.Submit(&event.Call{Commit: commit, Deadline: w.now.Add(n.skew + 3*time.Second), Done: func(call *event.Call) {
		if event.IsNotUnique(call.Err) {
			o.rejected = true
			o.to = n.shard.Status().LastOffset
		}
	}})
	if err != nil {
		return w.handleCorruption(n, err)
	}
	return w.advance(n)
}

// randomClaims returns a commit whose events have an ID, and adds its values to values.
func (w *simulation) randomClaims(id string, values holdings) *event.Commit {
	commit := &event.Commit{RecreateTopics: [][]byte{[]byte(memberTopic)}}
	isBackfill := w.rng.IntN(6) == 0
	for _, member := range w.rng.Perm(numMembers)[:1+w.rng.IntN(3)] {
		a := event.Append{Topic: []byte(memberTopic), Key: fmt.Append(nil, "m", member), Claims: &event.Claims{}}
		e := eventwire.Event{ID: id, Type: "Changed", Data: fmt.Appendf(nil, `{"n":%d,"m":0}`, forms-1)}
		var tags []string
		for _, constraint := range []string{"a", "b"} {
			if w.rng.IntN(3) > 0 {
				tag := fmt.Sprint(constraint, w.rng.IntN(numValues))
				tags = append(tags, tag)
				a.Claims.Values = append(a.Claims.Values, event.Claim{Constraint: constraint, Tag: tag})
			}
		}
		if isBackfill {
			commit.Guards = append(commit.Guards, a)
			continue
		}
		if w.rng.IntN(8) == 0 {
			e.Type = event.Tombstone
			a.Claims, tags = nil, nil
		}
		values[claim.StreamKey(a.Topic, a.Key)] = tags
		a.Events = []event.Prepared{{ID: []byte(id), Type: []byte(e.Type), Bytes: eventwire.AppendEvent(nil, &e)}}
		commit.Streams = append(commit.Streams, a)
		commit.Bytes += len(a.Events[0].Bytes)
	}
	return commit
}

// checkClaims checks the invariants against the log.
func (w *simulation) checkClaims(events []finalEvent) error {
	byOffset := []holdings{{}} // after the commit of each event
	for len(events) > 0 {
		n := 1
		for n < len(events) && events[n].commit == events[0].commit {
			n++
		}
		next, err := w.checkClaimsOf(events[:n], byOffset[len(byOffset)-1])
		if err != nil {
			return fmt.Errorf("the commit at offset %d %w", events[0].offset, err)
		}
		byOffset = append(byOffset, slices.Repeat([]holdings{next}, n)...)
		events = events[n:]
	}
	for i, o := range w.claimCalls {
		if !o.rejected {
			continue
		}
		w.stats.RejectedClaims++
		isViolatedBy := func(h holdings) bool {
			_, violates := h.after(o.values)
			return violates
		}
		if o.to < o.from || !slices.ContainsFunc(byOffset[o.from:o.to+1], isViolatedBy) {
			return fmt.Errorf("claim %d of %v was rejected, but was free from offset %d to %d", i, o.values, o.from, o.to)
		}
	}
	return nil
}

// checkClaimsOf checks one commit, and returns the holdings after it.
func (w *simulation) checkClaimsOf(commit []finalEvent, before holdings) (holdings, error) {
	recorded := holdings{}
	for _, f := range commit {
		if f.topic == event.Unique {
			recorded[f.key] = f.tags
		}
	}
	next, violates := before.after(recorded)
	for _, f := range commit {
		if f.typ == claim.Exclusive && slices.ContainsFunc(f.tags, func(tag string) bool { return next.isShared(f.key, tag) }) {
			return nil, fmt.Errorf("marks %v as exclusive in %v", f.tags, next)
		}
	}
	if commit[0].topic != memberTopic {
		return next, nil
	}
	var i int
	if _, err := fmt.Sscan(commit[0].id, &i); err != nil {
		return nil, err
	}
	o := w.claimCalls[i]
	if violates || o.rejected {
		return nil, fmt.Errorf("claims %v after %v (reported as rejected: %v)", recorded, before, o.rejected)
	}
	want, _ := next.after(o.values)
	for stream, tags := range want {
		if !slices.Equal(tags, next[stream]) {
			return nil, fmt.Errorf("states %v, but records %v", o.values, recorded)
		}
	}
	w.stats.Claims++
	return next, nil
}
