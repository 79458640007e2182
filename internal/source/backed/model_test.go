package backed

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/connector/kafka/kafkatest"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/test/testkit"
)

var (
	seeds = flag.Int("seeds", 200, "number of simulations of each kind to run")
	seed  = flag.Uint64("seed", 0, "run only the simulation with this seed, and log every step")
)

// numPartitions is the topic's number of partitions. Each key belongs to one of them.
const numPartitions = 2

func partitionOf(key string) int32 { return int32(key[0]) % numPartitions }

// backend is a shard leader's connection to the Kafka topic.
type backend struct{ cluster *kafka.Cluster }

type writer struct{ *kafka.Producer }

func (t backend) Acquire(ctx context.Context) (Writer, []source.Mark, error) {
	var all []kafka.Partition
	for i := range int32(numPartitions) {
		all = append(all, kafka.Partition{Topic: "t", Number: i})
	}
	p, mark, err := t.cluster.Acquire(ctx, "id", all)
	if err != nil {
		return nil, nil, err
	}
	marks := make([]source.Mark, numPartitions)
	for i := range marks {
		marks[i] = source.Mark{Partition: int32(i), ProducerID: mark.ProducerID, Epoch: mark.Epoch}
	}
	return writer{p}, marks, nil
}

func (w writer) Stalled() <-chan struct{} { return nil }

func (w writer) Write(all []*event.Commit) error {
	var records []*kgo.Record
	for _, c := range all {
		s := &c.Streams[0]
		records = append(records, &kgo.Record{Topic: "t", Partition: kafka.ForcePartition(partitionOf(string(s.Key))), Key: s.Key, Value: s.Events[0].Bytes})
	}
	err := w.Commit(records)
	if errors.Is(err, kafka.ErrOutcomeUnknown) {
		err = fmt.Errorf("%w: %w", ErrOutcomeUnknown, err)
	}
	return err
}

// shard models the log: the topic's events and the position up to which Kafka has been read. Only the leader of the
// latest term can write to it.
type shard struct {
	w         *kafkatest.Simulation
	term      int
	positions map[int32]kafka.Position
	log       []loggedEvent
	heads     map[string]uint64
	notes     map[string]note // the note of each key's latest decision
}

type loggedEvent struct {
	key, id  string
	revision uint64
	reply    bool // whether the event has its decision's reply
}

type note struct {
	ID      string `json:"id"`
	Command []byte `json:"command"`
}

func (s *shard) find(key, id string) (revision uint64) {
	for _, f := range s.log {
		if f.key == key && f.id == id {
			return f.revision
		}
	}
	return 0
}

// leader models the workers of one term's leader. It learns of a newer leader only after a delay.
type leader struct {
	*kafkatest.Process
	shard  *shard
	term   int
	worker *worker
	ctx    context.Context
	cancel context.CancelFunc
}

func (s *shard) lead() *leader {
	s.term++
	l := &leader{Process: s.w.Process(fmt.Sprint("leader ", s.term)), shard: s, term: s.term}
	l.worker = newWorker(backend{l.Cluster()}, l, 1<<20, slog.New(slog.DiscardHandler))
	l.Go(func(dead context.Context) {
		l.ctx, l.cancel = context.WithCancel(dead)
		l.Go(func(context.Context) { l.read(l.ctx) })
		supervisor := errs.NewSupervisor(slog.Default())
		if supervisor.Run(l.ctx, l.worker.run); supervisor.Err() != nil {
			panic(supervisor.Err())
		}
		l.worker.end(l.ctx, nil)
	})
	synctest.Wait()
	return l
}

// Submit implements Log. The result reflects the log at one moment of this leader's term and is delivered later.
func (l *leader) Submit(calls []*event.Call) {
	for _, c := range calls {
		if !c.DryRun {
			l.shard.w.Schedule(l.name(), "notes what a decision has left", func() { l.note(c) })
			continue
		}
		what := fmt.Sprintf("validates %s", c.Commit.Streams[0].Events[0].ID)
		l.shard.w.Schedule(l.name(), what, func() {
			l.validate(c)
			l.shard.w.Schedule(l.name(), what+", and has the answer", func() { c.Done(c) })
		})
	}
}

// note stores the reply and snapshots of a decision.
func (l *leader) note(c *event.Call) {
	var e eventwire.Event
	var n note
	s := &c.Commit.Streams[0]
	if err := errors.Join(eventwire.DecodeEvent(s.Events[0].Bytes, &e), json.Unmarshal(e.Data, &n)); err != nil {
		panic(err)
	}
	if l.shard.term == l.term {
		l.shard.notes[string(s.Key)] = n
	} else {
		c.Err = errs.New(errs.NoLeader, "another leads")
	}
	c.Done(c)
}

func (l *leader) name() string { return fmt.Sprint("shard ", l.term) }

func (l *leader) validate(c *event.Call) {
	s := &c.Commit.Streams[0]
	key, id, head := string(s.Key), string(s.Events[0].ID), l.shard.heads[string(s.Key)]
	switch revision := l.shard.find(key, id); {
	case l.shard.term != l.term:
		c.Err = errs.New(errs.NoLeader, "another leads")
	case revision > 0:
		c.Outcome = outcomeAt(revision)
		c.Outcome.Duplicate = true
	case !s.Expect.Met(head):
		c.Err = errs.New(errs.Conflict, "the stream is at %d", head)
	}
}

// read models the source that ingests the topic's records.
func (l *leader) read(ctx context.Context) {
	for ctx.Err() == nil {
		r, err := l.Cluster().Read("t", maps.Clone(l.shard.positions))
		for err == nil {
			var records []*kgo.Record
			if records, err = r.Next(ctx); err == nil {
				err = l.write(ctx, records)
			}
		}
		if r != nil {
			r.Close()
		}
	}
}

var errDeposed = errors.New("another leads")

// write commits records together with the checkpoint and notifies the worker. If the outcome is unknown, the log is
// read.
func (l *leader) write(ctx context.Context, records []*kgo.Record) error {
	landed, done := ingested{commit: &event.Commit{Streams: make([]event.Append, 1)}}, make(chan error, 1)
	l.shard.w.Schedule(l.name(), fmt.Sprintf("writes %d records to the log", len(records)), func() {
		if l.shard.term != l.term {
			done <- errDeposed
			return
		}
		landed.outcome.Streams = make([]event.StreamOutcome, 1)
		for _, r := range records {
			l.shard.positions[r.Partition] = kafka.Position{Offset: r.Offset + 1}
			if r.Attrs.IsControl() {
				landed.marks = append(landed.marks, source.Mark{Partition: r.Partition, ProducerID: r.ProducerID, Epoch: r.ProducerEpoch})
				continue
			}
			l.shard.append(r, &landed)
		}
		if l.shard.w.Random.IntN(10) == 0 {
			landed.outcome = event.Outcome{}
		}
		done <- nil
	})
	select {
	case err := <-done:
		if err == nil {
			l.worker.onCommitted(landed)
		}
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s *shard) append(r *kgo.Record, to *ingested) {
	var e eventwire.Event
	if err := eventwire.DecodeEvent(r.Value, &e); err != nil {
		panic(err)
	}
	key := string(r.Key)
	s.heads[key]++
	n := s.notes[event.DecisionNoteKey([]byte("t"), r.Key)]
	s.log = append(s.log, loggedEvent{key, e.ID, s.heads[key], n.ID == e.ID && len(n.Command) > 0})
	to.commit.Streams = append(to.commit.Streams, event.Append{Topic: []byte("t"), Key: r.Key, Events: []event.Prepared{{ID: []byte(e.ID), Bytes: r.Value}}})
	to.outcome.Streams = append(to.outcome.Streams, event.StreamOutcome{FirstRevision: s.heads[key], LastRevision: s.heads[key]})
}

// caller appends one event and retries until it knows the outcome.
type caller struct {
	key, id        string
	expect         event.Expect
	decides        bool
	leader         *leader // the leader that it is waiting for
	attempts       int
	outcomeUnknown bool // an earlier attempt had an unknown outcome
	done           bool
	err            error // the error that it accepted as final
	outcome        event.Outcome
}

func (c *caller) call(l *leader, w *kafkatest.Simulation) {
	c.attempts++
	try := c.attempts
	c.leader = l
	call := &event.Call{Commit: appendOf(c.key, c.id, c.expect), Deadline: time.Now().Add(time.Duration(1+w.Random.IntN(30_000)) * time.Millisecond)}
	if c.decides {
		call.Commit.CommandID, call.Commit.Reply = []byte("command "+c.id), &event.Payload{Type: "Done"}
	}
	call.Done = func(call *event.Call) {
		w.Schedule("caller "+c.id, fmt.Sprintf("receives the result of attempt %d: %+v %v", try, call.Outcome.Streams, call.Err), func() { c.handleResult(call, try, w) })
	}
	w.Schedule("caller "+c.id, "appends at "+l.name(), func() { l.worker.add([]*event.Call{call}) })
}

func (c *caller) handleResult(call *event.Call, try int, w *kafkatest.Simulation) {
	if c.done || c.attempts != try || c.leader == nil {
		return
	}
	c.leader = nil
	switch code := errs.CodeOf(call.Err); {
	case call.Err == nil, code == errs.Conflict:
		c.done, c.outcome, c.err = true, call.Outcome, call.Err
	case code == errs.UnknownOutcome:
		c.outcomeUnknown = true
	case !c.outcomeUnknown && !w.FaultsDisabled && w.Random.IntN(4) == 0: // nothing was written, and the caller gives up
		c.done, c.err = true, call.Err
	}
}

// simulate changes the shard's leader repeatedly while callers append and another producer writes.
func simulate(t *testing.T, w *kafkatest.Simulation, decisions bool) {
	s := &shard{w: w, positions: map[int32]kafka.Position{}, heads: map[string]uint64{}, notes: map[string]note{}}
	for i := range int32(numPartitions) {
		s.positions[i] = kafka.Start
	}
	alone := w.Random.IntN(2) == 0
	foreign := 0
	w.Foreign = func() (kafka.Partition, kafkatest.Record) {
		foreign++
		key := string(rune('a' + w.Random.IntN(3)))
		if alone {
			key = "z"
		}
		id := fmt.Sprint("f", foreign)
		return kafka.Partition{Topic: "t", Number: partitionOf(key)}, kafkatest.Record{Key: []byte(key), Value: appendOf(key, id, event.Expect{}).Streams[0].Events[0].Bytes}
	}
	callers := []*caller{
		{key: "a", id: "1", expect: none}, {key: "a", id: "2", expect: none}, {key: "a", id: "3", expect: event.Expect{Kind: event.Exact, Revision: 1}},
		{key: "a", id: "4"}, {key: "b", id: "5", expect: none}, {key: "c", id: "6", expect: event.Expect{Kind: event.Exists}}, {key: "c", id: "7", expect: none},
	}
	for _, c := range callers {
		c.decides = decisions && w.Random.IntN(2) == 0
	}
	leaders := []*leader{s.lead()}
	newest := func() *leader { return leaders[len(leaders)-1] }
	for range 200 + w.Random.IntN(400) {
		synctest.Wait()
		switch chance := w.Random.IntN(300); {
		case chance < 4:
			leaders = append(leaders, s.lead())
		case chance < 6:
			kill(leaders[w.Random.IntN(len(leaders))], callers)
		case chance < 14:
			if l := leaders[w.Random.IntN(len(leaders))]; l != newest() {
				l.cancel()
			}
		case chance < 50:
			if c := callers[w.Random.IntN(len(callers))]; !c.done && c.leader == nil {
				c.call(leaders[max(0, len(leaders)-1-w.Random.IntN(4)/2)], w)
			}
		}
		w.Step()
	}
	w.FaultsDisabled = true
	leaders = append(leaders, s.lead())
	for _, l := range leaders[:len(leaders)-1] {
		l.cancel()
	}
	for steps := 0; slices.ContainsFunc(callers, func(c *caller) bool { return !c.done }); steps++ {
		if steps > 20_000 {
			t.Fatal("callers are blocked forever")
		}
		for _, c := range callers {
			if !c.done && (c.leader == nil || c.leader != newest()) {
				c.call(newest(), w)
			}
		}
		w.Step()
		synctest.Wait()
	}
	check(t, w, s, callers)
}

// kill crashes a leader. Its waiting callers do not learn the outcome of their appends.
func kill(l *leader, callers []*caller) {
	l.Kill()
	for _, c := range callers {
		if c.leader == l {
			c.leader, c.outcomeUnknown = nil, true
		}
	}
}

// check compares the callers' results with the records that Kafka consumers see.
func check(t *testing.T, w *kafkatest.Simulation, s *shard, callers []*caller) {
	w.Finish()
	found, foreign := map[string][]uint64{}, map[string]bool{}
	heads := map[string]uint64{}
	for i := range int32(numPartitions) {
		p := kafka.Partition{Topic: "t", Number: i}
		w.Committed(p, 0, w.End(p), func(_ int64, r *kafkatest.Record) {
			if r.Marker {
				return
			}
			var e eventwire.Event
			if err := eventwire.DecodeEvent(r.Value, &e); err != nil {
				t.Fatal(err)
			}
			key := string(r.Key)
			heads[key]++
			found[e.ID] = append(found[e.ID], heads[key])
			foreign[key] = foreign[key] || e.ID[0] == 'f'
		})
	}
	for _, f := range s.log {
		if !slices.Contains(found[f.id], f.revision) {
			t.Errorf("the log has event %s at %d, and Kafka at %d", f.id, f.revision, found[f.id])
		}
	}
	for _, c := range callers {
		is := found[c.id]
		if len(is) > 1 {
			t.Errorf("event %s is written more than once: %d", c.id, is)
		}
		if c.err != nil {
			if len(is) > 0 {
				t.Errorf("event %s is at %d, but its caller received: %v", c.id, is, c.err)
			}
			continue
		}
		revision := c.outcome.Streams[0].FirstRevision
		met := c.expect.Met(revision - 1)
		switch {
		case !slices.Equal(is, []uint64{revision}):
			t.Errorf("event %s is at %d, but its caller received %d", c.id, is, revision)
		case met == c.outcome.Interleaved:
			t.Errorf("event %s expected %+v and has revision %d, overtaken: %t", c.id, c.expect, revision, c.outcome.Interleaved)
		case !met && !foreign[c.key]:
			t.Errorf("event %s was overtaken although no other producer wrote its stream", c.id)
		case !slices.Contains(s.log, loggedEvent{c.key, c.id, revision, c.decides}):
			t.Errorf("event %s was acknowledged, but the log lacks it or the reply to its decision", c.id)
		}
	}
}

// TestSimulation checks the package's guarantees in simulations with leader changes, broker failures, lost responses and
// another producer.
func TestSimulation(t *testing.T) {
	first, count := uint64(1), testkit.Seeds(*seeds)
	if *seed != 0 {
		first, count = *seed, 1
	}
	for kind, name := range []string{"plain", "old brokers", "decisions"} {
		t.Run(name, func(t *testing.T) {
			for i := range uint64(count) {
				synctest.Test(t, func(t *testing.T) {
					w := kafkatest.NewSimulation(first+i, map[string]int32{"t": numPartitions})
					defer w.Stop()
					if w.LegacyProtocol = kind == 1; *seed != 0 {
						w.Logf = t.Logf
					}
					defer func() {
						if t.Failed() {
							t.Logf("seed %d", first+i)
						}
					}()
					simulate(t, w, kind == 2)
				})
				if t.Failed() {
					return
				}
			}
		})
	}
}
