package sim

import (
	"bytes"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/seglog"
)

// finalEvent is an event in the log at the end of a run.
type finalEvent struct {
	topic, key, id   string
	typ              string
	tags             []string
	data             []byte
	entry            uint64
	offset, revision uint64
	commit           int
}

// check verifies all invariants on a finished run.
func (w *simulation) check() error {
	same := w.sameLogs
	if w.cfg.Removals {
		same = w.checkRemovals
	}
	if err := same(); err != nil {
		return err
	}
	events, err := w.finalEvents()
	if err != nil {
		return err
	}
	if err := checkSchemas(events); err != nil {
		return err
	}
	if err := w.checkOutcomes(events); err != nil {
		return err
	}
	if err := w.checkConditions(events); err != nil {
		return err
	}
	if err := w.checkClaims(events); err != nil {
		return err
	}
	if err := w.linearizable(events); err != nil {
		return err
	}
	if w.cfg.Removals {
		return nil
	}
	return w.checkIndexes(events)
}

// sameLogs compares the members' logs entry by entry.
func (w *simulation) sameLogs() error {
	first := w.finalNodes()[0].shard
	last := first.Status().Applied
	want, err := first.Entries(1, last+1)
	if err != nil {
		return err
	}
	for _, n := range w.finalNodes()[1:] {
		got, err := n.shard.Entries(1, last+1)
		if err != nil {
			return err
		}
		for i := range want {
			if want[i].Term != got[i].Term || !bytes.Equal(want[i].Data, got[i].Data) {
				return fmt.Errorf("entry %d differs between nodes %d and %d", i+1, w.finalNodes()[0].id, n.id)
			}
		}
	}
	return nil
}

// committed returns all entries that were ever committed, including events that were removed later.
func (w *simulation) committed() ([]replica.Entry, error) {
	last := w.finalNodes()[0].shard.Status().Applied
	if !w.cfg.Removals {
		return w.finalNodes()[0].shard.Entries(1, last+1)
	}
	var all []replica.Entry
	for i := uint64(1); i <= last; i++ {
		all = append(all, w.seen[i])
	}
	return all, nil
}

// finalEvents decodes the log independently of the shard code and checks that offsets and revisions have no gaps.
func (w *simulation) finalEvents() ([]finalEvent, error) {
	es, err := w.committed()
	if err != nil {
		return nil, err
	}
	var all []finalEvent
	revisions := map[string]uint64{}
	commit := 0
	for _, e := range es {
		if e.Type != seglog.TypeRecords {
			continue
		}
		walk := seglog.WalkRecords(e.Data)
		for walk.Next() {
			if event.Kind(walk.Kind()).Base() != event.KindEvent {
				continue
			}
			var r eventwire.Recorded
			if err := eventwire.DecodeRecorded(walk.Payload(), &r); err != nil {
				return nil, err
			}
			if r.Offset != uint64(len(all))+1 {
				return nil, fmt.Errorf("offset %d follows %d", r.Offset, len(all))
			}
			if r.Begins && revisions[r.Key] == 0 {
				revisions[r.Key] = r.Revision - 1
			}
			if revisions[r.Key]++; r.Revision != revisions[r.Key] {
				return nil, fmt.Errorf("stream %s has revision %d, want %d", r.Key, r.Revision, revisions[r.Key])
			}
			all = append(all, finalEvent{topic: r.Topic, data: r.Data, key: r.Key, id: r.ID, typ: r.Type, tags: r.Tags, entry: e.Index, offset: r.Offset, revision: r.Revision, commit: commit})
			if event.Kind(walk.Kind()).EndsCommit() {
				commit++
			}
		}
		if walk.Err() != nil {
			return nil, walk.Err()
		}
	}
	return all, nil
}

// checkOutcomes checks each client's result against the log.
func (w *simulation) checkOutcomes(events []finalEvent) error {
	byID := map[string][]finalEvent{}
	for _, f := range events {
		byID[f.key+"/"+f.id] = append(byID[f.key+"/"+f.id], f)
	}
	for _, o := range w.history {
		if o.read || !o.done {
			continue
		}
		for i, id := range o.ids {
			fs := byID[o.key+"/"+id]
			switch {
			case o.acked:
				if err := o.verify(i, fs); err != nil {
					return fmt.Errorf("%s/%s: %w", o.key, id, err)
				}
			case o.conflict && !o.duplicate && len(fs) > 0:
				return fmt.Errorf("%s/%s was rejected with a conflict but is in the log at revision %d", o.key, id, fs[0].revision)
			}
			if o.rejected && !o.duplicate && len(fs) > 0 {
				return fmt.Errorf("%s/%s was rejected on every attempt but is in the log at revision %d", o.key, id, fs[0].revision)
			}
			for k := 1; k < len(fs); k++ {
				if fs[k].offset-fs[k-1].offset < uint64(simLimits().IDWindowEvents)/2 {
					return fmt.Errorf("%s/%s was written twice within the deduplication window, at offsets %d and %d", o.key, id, fs[k-1].offset, fs[k].offset)
				}
			}
		}
	}
	return nil
}

func (o *op) verify(i int, fs []finalEvent) error {
	for _, f := range fs {
		if f.revision == o.outcome.FirstRevision+uint64(i) && f.offset == o.outcome.FirstOffset+uint64(i) {
			return nil
		}
	}
	return fmt.Errorf("acknowledged at revision %d, offset %d; the log has %v", o.outcome.FirstRevision+uint64(i), o.outcome.FirstOffset+uint64(i), fs)
}

// linearizable uses porcupine to check each stream's history for linearizability.
func (w *simulation) linearizable(events []finalEvent) error {
	byKey := map[string][]Operation{}
	for _, o := range w.history {
		s, ok := o.step(events)
		if !ok {
			continue
		}
		s.Client, s.Invoked, s.Returned = o.client, o.invoked, o.returned
		if !o.done {
			s.Returned = math.MaxInt64
		}
		byKey[o.key] = append(byKey[o.key], s)
	}
	for _, key := range slices.Sorted(maps.Keys(byKey)) {
		if err := Linearizable(byKey[key]); err != nil {
			return fmt.Errorf("stream %s: %w:\n%s", key, err, w.operations(key))
		}
	}
	return nil
}

// operations formats the client operations on a stream.
func (w *simulation) operations(key string) string {
	var b strings.Builder
	for _, o := range w.history {
		if o.key == key {
			fmt.Fprintf(&b, "  client %d [%d,%d] at node %d: %s\n", o.client, o.invoked, o.returned, o.at, o)
		}
	}
	return b.String()
}

func (o *op) String() string {
	switch {
	case o.read:
		return fmt.Sprintf("read: revision %d, answered %v", o.actual, o.done)
	case o.acked:
		return fmt.Sprintf("append of %d at %d expecting %+v: revision %d, offset %d, duplicate %v", len(o.ids), o.firstRevision, o.expect, o.outcome.FirstRevision, o.outcome.FirstOffset, o.duplicate)
	case o.conflict:
		return fmt.Sprintf("append of %d expecting %+v: conflict at %d", len(o.ids), o.expect, o.actual)
	}
	return fmt.Sprintf("append of %d expecting %+v: unknown outcome, rejected %v", len(o.ids), o.expect, o.rejected)
}

// step converts o to an Operation, without its times. An append with an unknown outcome counts as written if it is in
// the log.
func (o *op) step(events []finalEvent) (Operation, bool) {
	count := uint64(len(o.ids))
	switch {
	case o.read:
		return Operation{Kind: Read, Actual: o.actual}, o.done
	case o.duplicate, o.rejected:
		// A duplicate's effect belongs to the original operation, or is covered by the revision check.
		return Operation{}, false
	case o.acked:
		return Operation{Kind: Append, Expect: o.expect, FirstRevision: o.firstRevision, Count: count, First: o.outcome.FirstRevision}, true
	case o.conflict:
		return Operation{Kind: Conflict, Expect: o.expect, Actual: o.actual}, true
	}
	for _, f := range events {
		if f.key == o.key && f.id == o.ids[0] {
			return Operation{Kind: Append, Expect: o.expect, FirstRevision: o.firstRevision, Count: count, First: f.revision}, true
		}
	}
	return Operation{}, false
}

// checkIndexes compares each member's index with the decoded log.
func (w *simulation) checkIndexes(events []finalEvent) error {
	byKey := map[string][]finalEvent{}
	for _, f := range events {
		byKey[f.key] = append(byKey[f.key], f)
	}
	for _, n := range w.finalNodes() {
		for _, key := range slices.Sorted(maps.Keys(byKey)) {
			if err := sameStream(n.shard.Index(), key, byKey[key]); err != nil {
				return fmt.Errorf("index of node %d: stream %s: %w", n.id, key, err)
			}
		}
		if last, _ := n.shard.Index().Last(); last != uint64(len(events)) {
			return fmt.Errorf("index of node %d ends at %d, the log at %d", n.id, last, len(events))
		}
	}
	return nil
}

func sameStream(ix *index.Index, key string, want []finalEvent) error {
	topic := []byte(want[0].topic)
	h, _, err := ix.Head(topic, []byte(key))
	if err != nil {
		return err
	}
	if newest := want[len(want)-1].revision; h.Revision != newest {
		return fmt.Errorf("head %d, want %d", h.Revision, newest)
	}
	it := ix.Stream(topic, []byte(key), 1, false)
	defer it.Close()
	var at [32]index.Posting
	for len(want) > 0 {
		n, err := it.Next(at[:])
		if err != nil {
			return err
		}
		if n == 0 {
			return fmt.Errorf("ends before revision %d", want[0].revision)
		}
		for _, p := range at[:n] {
			if p.Offset != want[0].offset || p.Revision != want[0].revision {
				return fmt.Errorf("revision %d at offset %d, want %d at %d", p.Revision, p.Offset, want[0].revision, want[0].offset)
			}
			want = want[1:]
		}
	}
	return nil
}
