package whole

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/inspect"
	"github.com/gesta-db/gesta/test/sim"
)

// responseTimeout is the time within which an append must complete once all nodes are ready.
const responseTimeout = 5 * time.Second

// probeTimeout also allows for elections. A late removal can disconnect a leader, after which both remaining voters must
// agree, and they can split their votes several times.
const probeTimeout = 3 * responseTimeout

// probe checks that every node accepts appends.
func (w *simulation) probe() bool {
	for _, m := range w.machines {
		l := m.running()
		if l == nil || m.removed.Load() {
			continue
		}
		for _, topic := range []string{"plain", "parts"} {
			err := w.appendProbe(l, topic)
			if m.recordRemoval(err) {
				break
			}
			if err != nil {
				w.fail("%s accepted no append to %s within %v although all nodes are ready: %v\n%s", m.name, topic, probeTimeout, err, w.describe())
				return false
			}
		}
	}
	return true
}

// appendProbe appends one event within probeTimeout. Like a client, it retries an unknown outcome: a removal that
// its caller abandoned can still take effect after the fault phase, and disconnect a leader.
func (w *simulation) appendProbe(l *process, topic string) error {
	ctx, cancel := context.WithTimeout(context.Background(), probeTimeout)
	defer cancel()
	e := eventwire.Event{ID: "probe-" + l.m.name, Type: "Probed"}
	b := eventwire.AppendEvent(nil, &e)
	for {
		_, _, err := l.gateway().Append(ctx, simCaller, &event.Commit{Bytes: len(b), Streams: []event.Append{{Topic: []byte(topic), Key: []byte("probe"),
			Events: []event.Prepared{{ID: []byte(e.ID), Type: []byte(e.Type), Bytes: b}}}}})
		if errs.CodeOf(err) != errs.UnknownOutcome || ctx.Err() != nil {
			return err
		}
		w.sleep(50 * time.Millisecond)
	}
}

// finalEvent is an event as a node returns it at the end of a run.
type finalEvent struct {
	topic, key, id   string
	shard            uint32
	offset, revision uint64
	begins           bool
}

// compare reads all shards through every node. It checks that all nodes return the same events without gaps, and that
// their indexes agree with the log.
func (w *simulation) compare() {
	for _, m := range w.machines {
		l := m.running()
		if l == nil || m.removed.Load() {
			continue
		}
		shards, err := shardsOf(context.Background(), l.gateway())
		if err != nil {
			w.fail("cannot list shards on %s: %v", m.name, err)
			return
		}
		for _, s := range shards {
			if err := w.readShard(l, s.Shard); err != nil {
				if m.recordRemoval(err) {
					break
				}
				w.fail("shard %d as read from %s: %w", s.Shard, m.name, err)
				return
			}
		}
	}
}

// retryNoLeader retries call while there is briefly no leader. That happens when preferred leaders take over, or when a
// leader loses its quorum to a burst of packet loss.
func (w *simulation) retryNoLeader(call func() error) error {
	for end := time.Now().Add(responseTimeout); ; {
		err := call()
		if code := errs.CodeOf(err); code != errs.NoLeader && code != errs.Unavailable || time.Now().After(end) {
			return err
		}
		w.sleep(50 * time.Millisecond)
	}
}

// readShard reads and checks a whole shard.
func (w *simulation) readShard(l *process, shard uint32) error {
	es, err := w.readAll(l.gateway(), shard, event.ReadSpec{Scope: event.ScopeAll})
	if err != nil {
		return err
	}
	streams := map[string][]*finalEvent{}
	for i, e := range es {
		f, err := finalEventOf(e)
		if err != nil {
			return err
		}
		name, due := f.topic+"/"+f.key, uint64(1)
		if before := streams[name]; len(before) > 0 {
			due = before[len(before)-1].revision + 1
		} else if f.begins {
			due = f.revision
		}
		if f.offset != uint64(i)+1 && !w.cfg.Bank || f.revision != due { // actions and receipts use offsets too
			return fmt.Errorf("event %d has offset %d and revision %d of %s, want revision %d", i+1, f.offset, f.revision, name, due)
		}
		f.shard = shard
		streams[name] = append(streams[name], f)
		w.recordRead(shard, f.offset, e, l.m.name)
	}
	if known := len(w.record.seen[shard]); known > len(es) {
		return fmt.Errorf("the log ends at offset %d, but %d events were read earlier", len(es), known)
	}
	for _, name := range slices.Sorted(maps.Keys(streams)) {
		if err := w.sameStream(l, shard, streams[name]); err != nil {
			return fmt.Errorf("stream %s: %w", name, err)
		}
	}
	return nil
}

// sameStream compares a stream as read through a node's index with the log.
func (w *simulation) sameStream(l *process, shard uint32, want []*finalEvent) error {
	topic, key := []byte(want[0].topic), []byte(want[0].key)
	es, err := w.readAll(l.gateway(), shard, event.ReadSpec{Scope: event.ScopeStream, Topic: topic, Key: key})
	if err != nil {
		return err
	}
	if len(es) != len(want) {
		return fmt.Errorf("the index has %d events, the log has %d", len(es), len(want))
	}
	for i, e := range es {
		if f, err := finalEventOf(e); err != nil || f.offset != want[i].offset {
			return fmt.Errorf("revision %d is at offset %d in the index, but at %d in the log (%w)", i+1, f.offset, want[i].offset, err)
		}
	}
	return w.retryNoLeader(func() error {
		ctx, cancel := context.WithTimeout(context.Background(), responseTimeout)
		defer cancel()
		h, _, err := l.gateway().Head(ctx, simCaller, topic, key)
		if newest := want[len(want)-1].revision; err == nil && h.Revision != newest {
			err = fmt.Errorf("the head is %d in the index, but %d in the log", h.Revision, newest)
		}
		return err
	})
}

func (w *simulation) readAll(g *gateway.Gateway, shard uint32, spec event.ReadSpec) (es [][]byte, err error) {
	err = w.retryNoLeader(func() error {
		es, err = readAll(g, shard, spec)
		return err
	})
	return es, err
}

func readAll(g *gateway.Gateway, shard uint32, spec event.ReadSpec) (es [][]byte, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), responseTimeout)
	defer cancel()
	r, err := g.Read(ctx, simCaller, shard, spec)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	for {
		b, err := r.Next(ctx)
		if errors.Is(err, io.EOF) {
			return es, nil
		}
		if err != nil {
			return nil, err
		}
		for _, e := range b.Events {
			es = append(es, slices.Clone(e))
		}
	}
}

func finalEventOf(recorded []byte) (*finalEvent, error) {
	var v eventwire.View
	err := eventwire.ViewRecorded(recorded, &v)
	return &finalEvent{topic: string(v.Topic), key: string(v.Key), id: string(v.ID), offset: v.Offset, revision: v.Revision, begins: v.Begins}, err
}

// check compares all responses with the final log and inspects every disk.
func (w *simulation) check() {
	events := map[string][]*finalEvent{}
	for shard, at := range w.record.seen {
		for _, e := range at {
			f, err := finalEventOf([]byte(e))
			if err != nil {
				w.fail("cannot parse read result: %v", err)
				return
			}
			f.shard = shard
			events[f.topic+"/"+f.key+"/"+f.id] = append(events[f.topic+"/"+f.key+"/"+f.id], f)
		}
	}
	for _, o := range w.record.history {
		if err := o.verify(events); err != nil {
			w.fail("%w: %s", err, o)
			return
		}
	}
	if err := w.linearizable(events); err != nil {
		w.fail("%w", err)
		return
	}
	w.checkDisks()
}

// verify checks the operation's result against the final log.
func (o *op) verify(events map[string][]*finalEvent) error {
	if o.read {
		return nil
	}
	written := 0
	for i, p := range o.parts {
		for k, id := range p.ids {
			fs := events[p.topic+"/"+p.key+"/"+id]
			if len(fs) > 1 {
				return fmt.Errorf("%s was written %d times, at offsets %d and %d", id, len(fs), fs[0].offset, fs[1].offset)
			}
			written += len(fs)
			if !o.acked {
				continue
			}
			at := o.outcome.Streams[i]
			if len(fs) == 0 {
				return fmt.Errorf("%s was acknowledged but is lost", id)
			}
			if f := fs[0]; f.revision != at.FirstRevision+uint64(k) || f.offset != at.FirstOffset+uint64(k) {
				return fmt.Errorf("%s was acknowledged at a position other than revision %d, offset %d", id, f.revision, f.offset)
			}
		}
	}
	switch {
	case o.original != nil: // the duplicate flag can be lost with a connection; the position is checked above
		if o.conflict {
			return errors.New("a retry of a committed append returned a conflict")
		}
	case written > 0 && (o.conflict && o.permanent || o.rejected):
		return errors.New("the append was reported as not written but is in the log")
	}
	return nil
}

// linearizable checks each stream's history for linearizability.
func (w *simulation) linearizable(events map[string][]*finalEvent) error {
	streams := map[string][]sim.Operation{}
	opsByStream := map[string][]*op{}
	for _, o := range w.record.history {
		for i := range o.parts {
			name := o.parts[i].topic + "/" + o.parts[i].key
			for _, s := range o.steps(i, events) {
				s.Client, s.Invoked = o.client, o.invoked
				if s.Returned == 0 {
					s.Returned = o.returned
				}
				streams[name] = append(streams[name], s)
			}
			opsByStream[name] = append(opsByStream[name], o)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(streams)) {
		if err := sim.Linearizable(streams[name]); err != nil {
			text := ""
			for _, o := range opsByStream[name] {
				text += "  " + o.String() + "\n"
			}
			return fmt.Errorf("stream %s: %w:\n%s", name, err, text)
		}
	}
	return nil
}

// steps returns the operation's effects on one stream. The caller fills in the times, except that an unacknowledged
// write may have happened at any later time.
func (o *op) steps(i int, events map[string][]*finalEvent) (list []sim.Operation) {
	p := o.parts[i]
	switch {
	case o.read && o.done && !o.rejected:
		return []sim.Operation{{Kind: sim.Read, Actual: o.actual}}
	case o.read, o.original != nil, o.rejected:
		return nil
	case o.conflict && o.conflictPart == i:
		list = append(list, sim.Operation{Kind: sim.Conflict, Expect: p.expect, Actual: o.actual})
	}
	if fs := events[p.topic+"/"+p.key+"/"+p.ids[0]]; len(fs) > 0 {
		s := sim.Operation{Kind: sim.Append, Expect: p.expect, FirstRevision: p.firstRevision, Count: uint64(len(p.ids)), First: fs[0].revision}
		if !o.acked {
			s.Returned = math.MaxInt64
		}
		list = append(list, s)
	}
	return list
}

// checkDisks runs the offline check on every machine's disk.
func (w *simulation) checkDisks() {
	for _, m := range w.machines {
		r, err := inspect.Check(inspect.Options{FS: m.disk, Dir: dataDir})
		switch {
		case errs.CodeOf(err) == errs.NotFound: // the node never started
		case err != nil:
			w.fail("cannot inspect the disk of %s: %w", m.name, err)
		case !r.Intact() && !m.removed.Load():
			w.fail("the disk of %s is corrupt: %+v", m.name, r.Findings)
		}
	}
}
