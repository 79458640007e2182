package subscription

import (
	"bytes"
	"context"
	"crypto/rand"
	"io"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// memLog is an in-memory Log.
type memLog struct {
	mu     sync.Mutex
	events []Event
	states map[string]*event.State
	at     map[string]uint64 // revision of each snapshot in states
	grown  chan struct{}
	heads  map[HoldKey]uint64 // revision of each stream
	// noCommits simulates a node whose version does not report commits.
	noCommits bool
	// tableReads counts the reads of table definitions.
	tableReads int
	// writes counts the workers' appends.
	writes int
	// closed is set once the term has ended.
	closed bool
	// removed holds the offsets of deleted events.
	removed map[uint64]bool
	// first is the first retained offset, or 0 if nothing has been trimmed.
	first uint64
}

// trim deletes the events before an offset, as retention does.
func (l *memLog) trim(first uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.first = first
}

// remove deletes one event, as an erasure does.
func (l *memLog) remove(offset uint64) {
	l.mu.Lock()
	l.removed = map[uint64]bool{offset: true}
	l.mu.Unlock()
	l.append(event.Erasures, "", "erasure.changed", 1)
}

func newMemLog() *memLog {
	return &memLog{grown: make(chan struct{}), states: map[string]*event.State{}, at: map[string]uint64{}, heads: map[HoldKey]uint64{}}
}

func (l *memLog) append(topic, key, typ string, n int) {
	for range n {
		e := event.Event{ID: rand.Text(), Type: typ, Data: []byte(`{"n":1}`)}
		if _, err := l.Append(context.Background(), event.NewSystem(topic, key, event.Expect{}, &e, nil)); err != nil {
			panic(err)
		}
	}
}

func (l *memLog) head(topic, key []byte) (h event.Head) {
	for _, e := range l.events {
		if bytes.Equal(e.View.Topic, topic) && bytes.Equal(e.View.Key, key) {
			h = event.Head{Revision: e.View.Revision, Offset: e.View.Offset}
		}
	}
	return h
}

func streamKey(s *event.Append) HoldKey { return HoldKey{Topic: string(s.Topic), Key: string(s.Key)} }

func (l *memLog) Append(_ context.Context, c *event.Commit) (o event.Outcome, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return o, errs.New(errs.NoLeader, "the term is over")
	}
	s := &c.Streams[0]
	if revision := l.heads[streamKey(s)]; !s.Expect.Met(revision) {
		return o, errs.New(errs.Conflict, "revision %d", revision)
	}
	commit, now := uint64(len(l.events))+1, time.Now().UnixNano()
	for i := range c.Streams {
		s := &c.Streams[i]
		for _, p := range s.Events {
			l.heads[streamKey(s)]++
			e := Event{Commit: commit, Recorded: eventwire.AppendRecorded(nil, p.Bytes, uint64(len(l.events))+1, l.heads[streamKey(s)], s.Topic, s.Key, now)}
			if err := eventwire.ViewRecorded(e.Recorded, &e.View); err != nil {
				return o, err
			}
			l.events = append(l.events, e)
		}
	}
	if event.IsSystem(s.Topic) {
		l.writes++
	}
	if c.State != nil {
		l.states[string(s.Key)], l.at[string(s.Key)] = c.State, l.heads[streamKey(s)]
	}
	close(l.grown)
	l.grown = make(chan struct{})
	return o, nil
}

func (l *memLog) Head(_ context.Context, topic, key []byte) (event.Head, position.Position, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.head(topic, key), l.position(len(l.events)), nil
}

func (l *memLog) position(offset int) position.Position {
	return position.Position{Shard: 1, History: simHistory, Offset: uint64(offset)}
}

func (l *memLog) Load(_ context.Context, spec event.LoadSpec) (got event.Loaded, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if s := l.states[string(spec.Key)]; s != nil && spec.After == 0 {
		got.Carried, got.Base = s, l.at[string(spec.Key)]
	}
	got.Revision = max(got.Base, spec.After)
	for _, e := range l.events {
		if bytes.Equal(e.View.Topic, spec.Topic) && bytes.Equal(e.View.Key, spec.Key) && e.View.Revision > got.Revision {
			got.Events, got.Revision = append(got.Events, e.Recorded), e.View.Revision
		}
	}
	return got, nil
}

func (l *memLog) Read(_ context.Context, spec event.ReadSpec) (event.Reader, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	r := &memReader{l: l, spec: spec}
	if string(spec.Topic) == event.Tables {
		l.tableReads++
	}
	if spec.Backwards {
		r.next = len(l.events)
		for i := range l.events {
			if wanted, _ := r.wants(&l.events[i]); wanted && (spec.From.Kind != event.AtPosition || uint64(i) < spec.From.Position.Offset) {
				r.next = i
			}
		}
		return r, nil
	}
	switch spec.From.Kind {
	case event.End:
		r.next = len(l.events)
	case event.AtPosition:
		r.next = int(spec.From.Position.Offset)
		if spec.From.Position.Offset+1 < l.first {
			return nil, errs.New(errs.Trimmed, "older events are gone").With("first_offset", strconv.FormatUint(l.first, 10))
		}
	case event.AtTime:
		r.next = len(l.events)
		if i := slices.IndexFunc(l.events, func(e Event) bool { return e.View.Recorded >= spec.From.Time.UnixNano() }); i >= 0 {
			r.next = i
		}
	}
	return r, nil
}

type memReader struct {
	l    *memLog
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
		for commit := uint64(0); r.next < len(r.l.events) && (len(b.Events) < 100 || r.l.events[r.next].Commit == commit); r.next++ {
			e := &r.l.events[r.next]
			if wanted, err := r.wants(e); err != nil {
				r.l.mu.Unlock()
				return b, err
			} else if !wanted {
				continue
			}
			if r.spec.Commits && !r.l.noCommits && e.Commit != commit {
				b.Commits = append(b.Commits, e.View.Offset)
			}
			b.Events, commit = append(b.Events, e.Recorded), e.Commit
		}
		b.Position = r.l.position(r.next)
		grown := r.l.grown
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
	for r.next >= 0 && r.next < len(r.l.events) {
		e := &r.l.events[r.next]
		b.Position = r.l.position(r.next + 1)
		r.next--
		if wanted, err := r.wants(e); wanted || err != nil {
			b.Events = [][]byte{e.Recorded}
			return b, err
		}
	}
	return b, io.EOF
}

func (r *memReader) wants(e *Event) (bool, error) {
	if r.l.removed[e.View.Offset] || e.View.Offset < r.l.first {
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
