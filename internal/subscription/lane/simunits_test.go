package lane

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/subscription"
)

// simMaxJoined replaces MaxJoinedEvents, so that some transactions exceed it.
const simMaxJoined = 14

// simSource models a CDC source whose transactions have parts, definitions and refused changes.
type simSource struct {
	// commit and transaction map each offset to its commit and its source transaction.
	commit, transaction map[uint64]int
	commits             int
	// ends maps the ID of a split transaction to the offset at which the source's checkpoint ends it.
	ends map[string]uint64
	// divisible holds the transactions that may be cut between parts: they exceed the limit or alter a table.
	divisible map[int]bool
	revisions map[subscription.HoldKey]uint64
	tables    map[string]*tabledef.Table
	// healthy is set if the sink rejects no event, so that no failure has to be isolated.
	healthy bool
	lost    map[uint64]bool
}

// mayLose reports whether a delivery's connection may be lost. With a healthy sink, that happens once per event.
func (s *simSource) mayLose(d *Delivery) bool {
	if s == nil || !s.healthy || len(d.Events) == 0 {
		return true
	}
	first := d.Events[0].View.Offset
	defer func() { s.lost[first] = true }()
	return !s.lost[first]
}

// withSource replaces the simulation's log with that of a CDC source.
func withSource(w *simulation) {
	w.source = &simSource{
		commit: map[uint64]int{}, transaction: map[uint64]int{}, ends: map[string]uint64{}, divisible: map[int]bool{},
		revisions: map[subscription.HoldKey]uint64{}, tables: map[string]*tabledef.Table{}, lost: map[uint64]bool{}, healthy: w.r.IntN(2) == 0,
	}
	w.settings.Mode.kind, w.log = modeVersioned, nil
	w.grow(10 + w.r.IntN(40))
	clear(w.poison)
	for n := w.r.IntN(4); n > 0 && !w.source.healthy; n-- {
		w.poison[1+w.r.Uint64N(uint64(len(w.log)))] = true
	}
}

func asMirror(w *simulation) {
	w.settings.Mode, w.settings.OnError = Mirror, RetryForever
	w.settings.BatchEvents *= 1 + w.r.IntN(4)
}

// writeEvent appends an event to the current commit.
func (w *simulation) writeEvent(transaction int, topic, key string, table *tabledef.Table, e *eventwire.Event) {
	s, stream, offset := w.source, subscription.HoldKey{Topic: topic, Key: key}, uint64(len(w.log))+1
	s.revisions[stream]++
	s.commit[offset], s.transaction[offset] = s.commits, transaction
	made := subscription.Event{Table: table, Commit: uint64(s.commits) << 32}
	made.Recorded = eventwire.AppendRecorded(nil, eventwire.AppendEvent(nil, e), offset, s.revisions[stream], []byte(topic), []byte(key), 1)
	if err := eventwire.ViewRecorded(made.Recorded, &made.View); err != nil {
		w.t.Fatal(err)
	}
	if made.IsDefinition() {
		made.Commit = offset
	}
	w.log = append(w.log, made)
}

// writeCommit appends a commit with n changes, which definitions may precede.
func (w *simulation) writeCommit(transaction, n int, metadata map[string]string) {
	s := w.source
	s.commits++
	for w.settings.Mode.Is(Mirror) && w.r.IntN(4) == 0 {
		name := []string{"a", "b"}[w.r.IntN(2)]
		s.tables[name] = &tabledef.Table{Name: name, Topic: "t", KeyPrefix: name + "/"}
		w.writeEvent(0, event.Tables, "t/"+name+"/", s.tables[name], &eventwire.Event{Type: tabledef.EventType})
	}
	for range n {
		name := []string{"a", "b"}[w.r.IntN(2)]
		e := eventwire.Event{Type: tabledef.RowUpdated, Data: []byte(`{"key":{"id":1}}`), Metadata: metadata}
		if kind := w.r.IntN(10); kind == 0 {
			e.Type = tabledef.ChangeRefused
		} else if kind == 1 {
			e.Data = []byte(`{"key":{"id":1},"unchanged":["notes"]}`)
		}
		w.writeEvent(transaction, "t", fmt.Sprint(name, "/", w.r.IntN(3)), s.tables[name], &e)
	}
}

// growTransactions appends source transactions with at least n events.
func (w *simulation) growTransactions(n int) {
	s := w.source
	for goal := len(w.log) + n; len(w.log) < goal; {
		id, start := s.commits+1, len(w.log)
		if w.r.IntN(3) > 0 {
			w.writeCommit(id, 1+w.r.IntN(4), nil)
			continue
		}
		for part, parts := 1, 2+w.r.IntN(3); part <= parts; part++ {
			metadata, changes := map[string]string{"transaction": fmt.Sprint(id), "transaction_part": fmt.Sprint(part)}, 1+w.r.IntN(4)
			if part > 1 && w.r.IntN(3) == 0 {
				w.writeCommit(s.commits+1, 1+w.r.IntN(2), nil) // a snapshot chunk
			}
			if part == parts {
				metadata["transaction_end"], changes = "true", w.r.IntN(3)
			}
			w.writeCommit(id, changes, metadata)
		}
		s.ends[fmt.Sprint(id)] = uint64(len(w.log))
		span := w.log[start:]
		s.divisible[id] = len(span) > simMaxJoined || redefines(span)
	}
}

// redefines reports whether a definition follows another event of its table.
func redefines(events []subscription.Event) bool {
	seen := map[string]bool{}
	for _, e := range events {
		if e.Table == nil {
			continue
		}
		if e.IsDefinition() && seen[e.Table.Name] {
			return true
		}
		seen[e.Table.Name] = true
	}
	return false
}

// assemble does the work of a unitReader, and returns the complete units and the offset up to which they reach.
func (w *simulation) assemble(s *simWorker, events []subscription.Event) ([]subscription.Event, uint64) {
	s.units.FindParts(events)
	for _, t := range s.units.Split {
		if end := w.source.ends[t.ID]; t.Last == 0 && end <= s.fed {
			t.Last = end
		}
	}
	events = s.units.Add(events, s.fed)
	return events, s.units.CompleteUpTo(s.fed)
}

// skipInMirror skips the transaction that blocks a mirror, or one of its events.
func (w *simulation) skipInMirror(s *simWorker) {
	unit := s.core.failures.failingItems()
	if len(unit) == 0 {
		return
	}
	var err error
	if it := unit[w.r.IntN(len(unit))]; w.r.IntN(2) == 0 {
		err = s.core.Skip(w.now, it.stream.key, it.event.View.Revision)
	} else {
		err = s.core.SkipFailing(w.now)
	}
	if err != nil {
		w.t.Fatal(err)
	}
	for _, it := range unit {
		if it.state == itemDone {
			w.logf("skips %d", it.offset())
			w.skipped[it.offset()] = true
		}
	}
}

// checkBatch checks the state of the sink after it has committed a batch.
func (w *simulation) checkBatch(batch []subscription.Event) {
	if w.settings.Mode.Is(Mirror) {
		w.checkMirrorOrder(batch)
	}
	if w.settings.Mode.Is(Mirror) || w.source.healthy {
		w.checkAtomic(batch)
		w.checkRefusals()
	}
}

// missing reports whether the sink lacks an event that it should receive.
func (w *simulation) missing(e *subscription.Event) bool {
	return selects(e) && w.effects[e.View.Offset] == 0 && !w.skipped[e.View.Offset]
}

// checkAtomic checks that the sink shows no part of a commit or of a source transaction.
func (w *simulation) checkAtomic(batch []subscription.Event) {
	s := w.source
	for _, applied := range batch {
		at := applied.View.Offset
		for _, e := range w.log {
			o := e.View.Offset
			together := s.commit[o] == s.commit[at] || s.transaction[o] == s.transaction[at] && !s.divisible[s.transaction[o]]
			if together && !applied.IsDefinition() && !e.IsDefinition() && w.missing(&e) {
				w.t.Fatalf("step %d: event %d was applied without event %d of the same transaction", w.steps, at, o)
			}
		}
	}
}

// checkMirrorOrder checks the contract of the Mirror interface.
func (w *simulation) checkMirrorOrder(batch []subscription.Event) {
	defined, last := map[string]uint64{}, uint64(0)
	for _, e := range batch {
		o := e.View.Offset
		switch {
		case e.IsDefinition() && (last > 0 || defined[e.Table.Name] > 0):
			w.t.Fatalf("step %d: definition %d follows a row or another definition of its table", w.steps, o)
		case e.IsDefinition():
			defined[e.Table.Name] = o
		case o < last || e.Table != nil && o < defined[e.Table.Name]:
			w.t.Fatalf("step %d: event %d is out of order", w.steps, o)
		default:
			last = o
		}
		if slices.ContainsFunc(w.log[:o], func(earlier subscription.Event) bool { return w.missing(&earlier) }) {
			w.t.Fatalf("step %d: event %d was applied before an earlier one", w.steps, o)
		}
	}
	for p, h := range w.checkpoint().Holds {
		if !h.Refused {
			w.t.Fatalf("step %d: a mirror holds %s", w.steps, p)
		}
	}
}

// checkRefusals checks that the stored checkpoint lists exactly the rows that lack a change.
func (w *simulation) checkRefusals() {
	want, got := map[string]uint64{}, map[string]uint64{}
	for _, e := range w.log {
		switch key := string(e.View.Key); {
		case w.effects[e.View.Offset] == 0:
		case isRefused(&e):
			want[key] = e.View.Revision
		case string(e.Data()) == `{"key":{"id":1}}`:
			delete(want, key)
		}
	}
	for p, h := range w.checkpoint().Holds {
		if h.Refused {
			got[p.Key] = p.EventRevision
		}
	}
	if !maps.Equal(got, want) {
		w.t.Fatalf("step %d: the checkpoint has the refusals %v, want %v", w.steps, got, want)
	}
}

func TestSimulationSQLSink(t *testing.T) { simulate(t, true, withSource) }

func TestSimulationMirror(t *testing.T) { simulate(t, true, asMirror, withSource) }
