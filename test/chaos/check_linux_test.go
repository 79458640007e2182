package chaos

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/gesta-db/gesta/client"
)

// check verifies the responses that clients received against the contents of every node, which it returns by shard.
func (r *round) check() map[uint32][]seenEvent {
	r.t.Helper()
	byShard := r.readAllNodes()
	if r.t.Failed() {
		return byShard
	}
	var events []seenEvent
	for _, shard := range r.c.shards {
		r.checkSequence(shard, byShard[shard])
		events = append(events, byShard[shard]...)
	}
	r.checkOutcomes(events)
	r.checkLinearizable(events)
	r.checkWatchers(byShard)
	n := r.counts()
	if n[acked] == 0 || n[conflict] == 0 {
		r.t.Errorf("the round tested nothing: %v", n)
	}
	r.t.Logf("%d events;%s slowest call %v; outcomes %v", len(events), r.summary, r.slowest(), n)
	return byShard
}

// readAllNodes returns the round's events by shard, and checks that all nodes have the same events.
func (r *round) readAllNodes() map[uint32][]seenEvent {
	r.t.Helper()
	all := map[uint32][]seenEvent{}
	for _, shard := range r.c.shards {
		want := ""
		for i, n := range r.c.nodes {
			got, digest, err := r.read(n, shard)
			switch {
			case err != nil:
				r.t.Errorf("read shard %d from %s: %v", shard, n.name, err)
			case i == 0:
				all[shard], want = got, digest
			case digest != want:
				r.t.Errorf("%s and %s have different events in shard %d: %s", r.c.nodes[0].name, n.name, shard, firstDifference(all[shard], got))
			}
		}
	}
	return all
}

// read returns the round's events in a shard from one node, waiting for the node to catch up if necessary.
func (r *round) read(n *node, shard uint32) (events []seenEvent, digest string, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), readyTimeout)
	defer cancel()
	reader := r.c.dial(n.addr()).Read(ctx, client.ShardScope(shard), client.ReadOptions{From: strconv.FormatUint(r.first[shard], 10), Follow: true})
	defer reader.Close()
	sum := sha256.New()
	for len(events) == 0 || events[len(events)-1].offset < r.last[shard] {
		e, err := reader.Next()
		if err != nil {
			return nil, "", fmt.Errorf("after %d events: %w", len(events), err)
		}
		events = append(events, toSeenEvent(shard, e))
		fmt.Fprintf(sum, "%+v\n", *e)
	}
	return events, hex.EncodeToString(sum.Sum(nil)), nil
}

func firstDifference(a, b []seenEvent) string {
	for i := range min(len(a), len(b)) {
		if a[i] != b[i] {
			return fmt.Sprintf("%+v and %+v", a[i], b[i])
		}
	}
	return fmt.Sprintf("%d and %d events, or other content", len(a), len(b))
}

// checkSequence checks that a shard's offsets and revisions have no gaps and that recorded times never decrease.
func (r *round) checkSequence(shard uint32, events []seenEvent) {
	r.t.Helper()
	revisions := map[string]uint64{}
	for i, f := range events {
		if due := r.first[shard] + uint64(i); f.offset != due {
			r.t.Errorf("event %s has offset %d in shard %d, want %d", f.id, f.offset, shard, due)
			return
		}
		if i > 0 && f.recorded.Before(events[i-1].recorded) {
			r.t.Errorf("event %s is recorded at %v, the one before it in shard %d at %v", f.id, f.recorded, shard, events[i-1].recorded)
			return
		}
		if !strings.HasPrefix(f.key, r.id("")) {
			continue // the stream is not specific to this round
		}
		if revisions[f.key]++; f.revision != revisions[f.key] {
			r.t.Errorf("event %s has revision %d of %s, want %d", f.id, f.revision, f.key, revisions[f.key])
			return
		}
	}
}

// checkOutcomes checks the outcome of every operation against the log.
func (r *round) checkOutcomes(events []seenEvent) {
	r.t.Helper()
	byID := map[string]seenEvent{}
	for _, f := range events {
		if was, duplicate := byID[f.id]; duplicate {
			r.t.Errorf("event %s is stored twice, at offsets %d and %d", f.id, was.offset, f.offset)
		}
		byID[f.id] = f
	}
	for _, o := range r.history {
		if o.unexpectedError() {
			r.t.Errorf("writer %d, at %v: %v", o.writer, o.returned, o.err)
		}
		if err := o.verify(byID); err != nil {
			r.t.Errorf("writer %d, from %v to %v, %d tries: %v", o.writer, o.invoked, o.returned, o.tries, err)
		}
	}
}

// verify returns an error if the log contradicts the response that the writer received.
func (o *op) verify(byID map[string]seenEvent) error {
	stored, ids := 0, 0
	for i, p := range o.parts {
		for k, id := range p.ids {
			ids++
			f, ok := byID[id]
			if ok {
				stored++
			}
			switch {
			case o.outcome == acked && !ok:
				return fmt.Errorf("%s was acknowledged as %+v but is lost", id, o.results[i])
			case o.outcome == acked && (f.topic != p.topic || f.key != p.key || f.revision != o.results[i].FirstRevision+uint64(k) || f.offset != o.results[i].FirstOffset+uint64(k)):
				return fmt.Errorf("%s was acknowledged as %+v but is stored as %+v", id, o.results[i], f)
			case (o.outcome == conflict || o.outcome == refused) && ok:
				return fmt.Errorf("the outcome was %s (revision %d of %s, expected %v; %v), but %s is stored: %+v", o.outcome, o.actual, o.key, p.expect, o.err, id, f)
			}
		}
	}
	if stored != 0 && stored != ids {
		return fmt.Errorf("%d of %d events of one commit are stored: %+v", stored, ids, o.parts)
	}
	return nil
}

// step is the input that an operation contributes to the model of one stream.
type step struct {
	kind   byte // 'a' for a written append, 'c' for a conflict, 'r' for a read
	expect client.Expect
	count  uint64
	first  uint64
	actual uint64
}

func expectationMet(e client.Expect, at uint64) bool {
	switch e.String() {
	case "any":
		return true
	case "none":
		return at == 0
	case "exists":
		return at > 0
	}
	return e == client.Revision(at)
}

// streamModel is the sequential specification of a stream: a revision that only appends advance.
var streamModel = porcupine.Model{
	Init: func() any { return uint64(0) },
	Step: func(state, input, _ any) (bool, any) {
		at, s := state.(uint64), input.(step)
		switch s.kind {
		case 'a':
			return expectationMet(s.expect, at) && s.first == at+1, at + s.count
		case 'c':
			return s.actual == at && !expectationMet(s.expect, at), at
		}
		return s.actual == at, at
	},
	DescribeOperation: func(input, _ any) string { return fmt.Sprintf("%+v", input) },
}

// checkLinearizable checks that the operations on each stream are linearizable.
func (r *round) checkLinearizable(events []seenEvent) {
	r.t.Helper()
	at := map[string]seenEvent{}
	for _, f := range events {
		at[f.id] = f
	}
	byKey := map[string][]porcupine.Operation{}
	for _, o := range r.history {
		for key, s := range o.steps(at) {
			end := int64(o.returned)
			if o.outcome == unknown {
				end = math.MaxInt64
			}
			byKey[key] = append(byKey[key], porcupine.Operation{ClientId: o.writer, Input: s, Call: int64(o.invoked), Return: end})
		}
	}
	for key, ops := range byKey {
		if got := porcupine.CheckOperationsTimeout(streamModel, ops, readyTimeout); got != porcupine.Ok {
			r.t.Errorf("stream %s is not linearizable (%v) over %d operations: %s", key, got, len(ops), staleOperations(ops))
		}
	}
}

// steps returns the operation's step for each stream. An append with an unknown outcome counts as written if it is in
// the log.
func (o *op) steps(at map[string]seenEvent) map[string]step {
	steps := map[string]step{}
	switch {
	case o.read:
		if o.outcome == acked {
			steps[o.key] = step{kind: 'r', actual: o.actual}
		}
		return steps
	case o.outcome == conflict:
		for _, p := range o.parts {
			if p.key == o.key {
				steps[p.key] = step{kind: 'c', expect: p.expect, actual: o.actual}
			}
		}
		return steps
	}
	for _, p := range o.parts {
		if f, ok := at[p.ids[0]]; ok {
			steps[p.key] = step{kind: 'a', expect: p.expect, count: uint64(len(p.ids)), first: f.revision}
		}
	}
	return steps
}

// staleOperations lists the operations that observed a stale revision, one that was superseded before they started.
func staleOperations(ops []porcupine.Operation) string {
	var b strings.Builder
	appends := slices.DeleteFunc(slices.Clone(ops), func(o porcupine.Operation) bool { return o.Input.(step).kind != 'a' })
	for _, o := range ops {
		s := o.Input.(step)
		if s.kind == 'a' {
			s.actual = s.first - 1
		}
		for _, a := range appends {
			w := a.Input.(step)
			if a.Return < o.Call && w.first > s.actual {
				fmt.Fprintf(&b, "\n%+v of writer %d [%v, %v] after %+v of %d [%v, %v]", s, o.ClientId, time.Duration(o.Call), time.Duration(o.Return), w, a.ClientId, time.Duration(a.Call), time.Duration(a.Return))
				break
			}
		}
		if b.Len() > 4000 {
			break
		}
	}
	return b.String()
}

// checkWatchers checks the events seen by the readers that followed the log during the round.
func (r *round) checkWatchers(all map[uint32][]seenEvent) {
	r.t.Helper()
	end, tick := time.Now().Add(healTimeout), time.NewTicker(5*time.Millisecond)
	defer tick.Stop()
	for _, w := range r.watchers {
		for wanted := w.wanted(all); w.laggingShard(r, wanted) != 0 && time.Now().Before(end); {
			<-tick.C
		}
	}
	r.unwatch()
	r.watching.Wait()
	for _, w := range r.watchers {
		for shard, events := range w.wanted(all) {
			seen := w.events[shard]
			switch {
			case w.err != nil && len(seen) < len(events):
				r.t.Errorf("reader of %s: %v", w.name, w.err)
			case len(seen) < len(events):
				r.t.Errorf("reader of %s has %d of %d events of shard %d, %v after the fault was removed", w.name, len(seen), len(events), shard, healTimeout)
			case !slices.Equal(seen[:len(events)], events):
				r.t.Errorf("reader of %s saw events that differ from the log: %s", w.name, firstDifference(seen, events))
			}
		}
	}
}

// checkDataDirs stops every node and runs gesta check on its data directory.
func (c *cluster) checkDataDirs() {
	c.t.Helper()
	for _, n := range c.nodes {
		n.stop()
	}
	for _, n := range c.nodes {
		if out, err := n.commandInNamespaces(binary(c.t, "gesta"), "check", n.data).CombinedOutput(); err != nil {
			c.t.Errorf("gesta check %s: %v\n%s", n.name, err, out)
		}
	}
}
