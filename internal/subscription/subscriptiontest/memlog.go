// Package subscriptiontest provides an in-memory log, resource store and sinks for the tests of packages runner and
// subscriptionadmin.
package subscriptiontest

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/subscription"
)

// MemLog is an in-memory runner.Log.
type MemLog struct {
	mu             sync.Mutex
	Events         []subscription.Event
	states         map[string]*event.State
	stateRevisions map[string]uint64 // revision of each snapshot in states
	appended       chan struct{}
	heads          map[subscription.HoldKey]uint64 // revision of each stream
	// TableReads counts the reads of table definitions.
	TableReads int
	// Writes counts the workers' appends.
	Writes int
	// closed is set once the term has ended.
	closed bool
	// Removed holds the offsets of deleted events.
	Removed map[uint64]bool
	// first is the first retained offset, or 0 if nothing has been trimmed.
	first uint64
}

// NewMemLog returns an empty log.
func NewMemLog() *MemLog {
	return &MemLog{appended: make(chan struct{}), states: map[string]*event.State{}, stateRevisions: map[string]uint64{}, heads: map[subscription.HoldKey]uint64{}}
}

// Trim deletes the events before an offset, as retention does.
func (l *MemLog) Trim(first uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.first = first
}

// Remove deletes one event, as an erasure does.
func (l *MemLog) Remove(offset uint64) {
	l.mu.Lock()
	l.Removed = map[uint64]bool{offset: true}
	l.mu.Unlock()
	l.Add(event.Erasures, "", "erasure.changed", 1)
}

// Add appends n events to a stream, each in a commit of its own.
func (l *MemLog) Add(topic, key, typ string, n int) {
	for range n {
		e := event.Event{ID: rand.Text(), Type: typ, Data: []byte(`{"n":1}`)}
		if _, err := l.Append(context.Background(), event.NewSystem(topic, key, event.Expect{}, &e, nil)); err != nil {
			panic(err)
		}
	}
}

func (l *MemLog) head(topic, key []byte) (h event.Head) {
	for _, e := range l.Events {
		if bytes.Equal(e.View.Topic, topic) && bytes.Equal(e.View.Key, key) {
			h = event.Head{Revision: e.View.Revision, Offset: e.View.Offset}
		}
	}
	return h
}

func streamKey(s *event.Append) subscription.HoldKey {
	return subscription.HoldKey{Topic: string(s.Topic), Key: string(s.Key)}
}

// Append implements runner.Log.
func (l *MemLog) Append(_ context.Context, c *event.Commit) (o event.Outcome, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return o, errs.New(errs.NoLeader, "the term is over")
	}
	s := &c.Streams[0]
	if revision := l.heads[streamKey(s)]; !s.Expect.Met(revision) {
		return o, errs.New(errs.Conflict, "revision %d", revision)
	}
	commit, now := uint64(len(l.Events))+1, time.Now().UnixNano()
	for i := range c.Streams {
		s := &c.Streams[i]
		for _, p := range s.Events {
			l.heads[streamKey(s)]++
			e := subscription.Event{Commit: commit, Recorded: eventwire.AppendRecorded(nil, p.Bytes, uint64(len(l.Events))+1, l.heads[streamKey(s)], s.Topic, s.Key, now)}
			if err := eventwire.ViewRecorded(e.Recorded, &e.View); err != nil {
				return o, err
			}
			l.Events = append(l.Events, e)
		}
	}
	if event.IsSystem(s.Topic) {
		l.Writes++
	}
	if s.State != nil {
		l.states[string(s.Key)], l.stateRevisions[string(s.Key)] = s.State, l.heads[streamKey(s)]
	}
	close(l.appended)
	l.appended = make(chan struct{})
	return o, nil
}

// Head implements runner.Log.
func (l *MemLog) Head(_ context.Context, topic, key []byte) (event.Head, position.Position, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.head(topic, key), l.Position(len(l.Events)), nil
}

// Position returns the position of an offset.
func (l *MemLog) Position(offset int) position.Position {
	return position.Position{Shard: 1, History: 7, Offset: uint64(offset)}
}

// Load implements runner.Log.
func (l *MemLog) Load(_ context.Context, spec event.LoadSpec) (got event.LoadResult, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if s := l.states[string(spec.Key)]; s != nil && spec.After == 0 {
		got.Snapshot, got.Base = s, l.stateRevisions[string(spec.Key)]
	}
	got.Revision = max(got.Base, spec.After)
	for _, e := range l.Events {
		if bytes.Equal(e.View.Topic, spec.Topic) && bytes.Equal(e.View.Key, spec.Key) && e.View.Revision > got.Revision {
			got.Events, got.Revision = append(got.Events, e.Recorded), e.View.Revision
		}
	}
	return got, nil
}

// Read implements runner.Log.
func (l *MemLog) Read(_ context.Context, spec event.ReadSpec) (event.Reader, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	r := &memReader{l: l, spec: spec}
	if string(spec.Topic) == event.Tables {
		l.TableReads++
	}
	if spec.Backwards {
		r.next = len(l.Events)
		for i := range l.Events {
			if wanted, _ := r.wants(&l.Events[i]); wanted && (spec.From.Kind != event.AtPosition || uint64(i) < spec.From.Position.Offset) {
				r.next = i
			}
		}
		return r, nil
	}
	switch spec.From.Kind {
	case event.End:
		r.next = len(l.Events)
	case event.AtPosition:
		r.next = int(spec.From.Position.Offset)
		if spec.From.Position.Offset+1 < l.first {
			return nil, errs.New(errs.Trimmed, "older events are gone").With("first_offset", strconv.FormatUint(l.first, 10))
		}
	case event.AtTime:
		r.next = len(l.Events)
		if i := slices.IndexFunc(l.Events, func(e subscription.Event) bool { return e.View.Recorded >= spec.From.Time.UnixNano() }); i >= 0 {
			r.next = i
		}
	}
	return r, nil
}

type memReader struct {
	l    *MemLog
	spec event.ReadSpec
	next int
	live bool
}

func (r *memReader) Close() {}

func (r *memReader) Next(ctx context.Context) (b event.Batch, err error) {
	if r.spec.Backwards {
		return r.previous()
	}
	for {
		r.l.mu.Lock()
		for commit := uint64(0); r.next < len(r.l.Events) && (len(b.Events) < 100 || r.l.Events[r.next].Commit == commit); r.next++ {
			e := &r.l.Events[r.next]
			if wanted, err := r.wants(e); err != nil {
				r.l.mu.Unlock()
				return b, err
			} else if !wanted {
				continue
			}
			if r.spec.Commits && e.Commit != commit {
				b.Commits = append(b.Commits, e.View.Offset)
			}
			b.Events, commit = append(b.Events, e.Recorded), e.Commit
		}
		b.Position = r.l.Position(r.next)
		grown := r.l.appended
		r.l.mu.Unlock()
		if len(b.Events) > 0 {
			return b, nil
		}
		if !r.live && (r.spec.Follow || r.spec.ReportEnd) {
			r.live, b.Live = true, true
			return b, nil
		}
		if !r.spec.Follow {
			return b, io.EOF
		}
		select {
		case <-grown:
		case <-ctx.Done():
			return b, ctx.Err()
		}
	}
}

// previous returns the next event of a backward read.
func (r *memReader) previous() (b event.Batch, err error) {
	r.l.mu.Lock()
	defer r.l.mu.Unlock()
	for r.next >= 0 && r.next < len(r.l.Events) {
		e := &r.l.Events[r.next]
		b.Position = r.l.Position(r.next + 1)
		r.next--
		if wanted, err := r.wants(e); wanted || err != nil {
			b.Events = [][]byte{e.Recorded}
			return b, err
		}
	}
	return b, io.EOF
}

func (r *memReader) wants(e *subscription.Event) (bool, error) {
	if r.l.Removed[e.View.Offset] || e.View.Offset < r.l.first {
		return false, nil
	}
	if r.spec.Where != nil && r.inScope(&e.View) {
		return r.spec.Where.Match(e.Recorded, &e.View)
	}
	return r.inScope(&e.View), nil
}

func (r *memReader) inScope(v *eventwire.View) bool {
	switch r.spec.Scope {
	case event.ScopeStream:
		return bytes.Equal(v.Topic, r.spec.Topic) && bytes.Equal(v.Key, r.spec.Key) && v.Revision >= r.spec.From.Number
	case event.ScopeTopic:
		return bytes.Equal(v.Topic, r.spec.Topic)
	}
	return !event.IsSystem(v.Topic)
}

// Change is an event of a source's commit.
type Change struct {
	Topic, Key, Typ, Data string
	Metadata              map[string]string
}

// Commit writes changes as a source does, after an update of its checkpoint.
func (l *MemLog) Commit(patch string, changes ...Change) {
	c := event.NewSystem(event.Cursors, "source", event.Expect{}, &event.Event{ID: rand.Text(), Type: "cursor.moved", Data: []byte(patch)}, nil)
	for _, e := range changes {
		c.With(event.NewSystem(e.Topic, e.Key, event.Expect{}, &event.Event{ID: rand.Text(), Source: "shop", Type: e.Typ, Data: []byte(e.Data), Metadata: e.Metadata}, nil))
	}
	if _, err := l.Append(context.Background(), c); err != nil {
		panic(err)
	}
}

// Transaction writes a source transaction that fits in one commit.
func (l *MemLog) Transaction(changes ...Change) { l.Commit(`{}`, changes...) }

// Part writes a part of a split transaction.
func (l *MemLog) Part(number int, last bool, changes ...Change) {
	metadata, patch := map[string]string{"transaction": "0/1", "transaction_part": fmt.Sprint(number)}, fmt.Sprintf(`{"part":{"number":%d}}`, number)
	if last {
		metadata["transaction_end"], patch = "true", `{"part":null}`
	}
	for i := range changes {
		if changes[i].Topic != event.Tables {
			changes[i].Metadata = metadata
		}
	}
	l.Commit(patch, changes...)
}
