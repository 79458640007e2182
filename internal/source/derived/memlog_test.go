package derived

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/partition"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// memLog is an in-memory set of shards.
type memLog struct {
	mu       sync.Mutex
	appended chan struct{}
	shards   map[uint32]*memShard
	topics   map[string][]uint32
}

type memShard struct {
	history uint64
	forks   map[uint64]uint64 // offsets at which earlier histories ended
	commits [][]eventwire.Recorded
	next    uint64
}

func newMemLog(shards ...uint32) *memLog {
	l := &memLog{appended: make(chan struct{}), shards: map[uint32]*memShard{}, topics: map[string][]uint32{}}
	for _, n := range shards {
		l.shards[n] = &memShard{history: 7, forks: map[uint64]uint64{}, next: 1}
	}
	return l
}

// topic creates a topic on the given shards.
func (l *memLog) topic(name string, shards ...uint32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.topics[name] = shards
}

// append commits events to a shard.
func (l *memLog) append(shard uint32, events ...eventwire.Recorded) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.shards[shard]
	at := time.Unix(1_700_000_000, int64(len(s.commits))).UTC()
	for i := range events {
		e := &events[i]
		if e.Offset, e.RecordedTime = s.next, at; e.ID == "" {
			e.ID = fmt.Sprintf("e-%d-%d", shard, s.next)
		}
		s.next++
	}
	s.commits = append(s.commits, events)
	close(l.appended)
	l.appended = make(chan struct{})
}

// fork discards a shard's commits from the given one on, as a forced recovery may.
func (l *memLog) fork(shard uint32, commit int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.shards[shard]
	s.next = s.commits[commit][0].Offset
	s.commits = slices.Clone(s.commits[:commit])
	s.forks[s.history] = s.next - 1
	s.history++
}

func (l *memLog) Shards(topic string) (all []uint32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if topic != "" {
		return l.topics[topic]
	}
	for n := range l.shards {
		all = append(all, n)
	}
	return all
}

func (l *memLog) Read(_ context.Context, shard uint32, spec event.ReadSpec) (event.Reader, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.shards[shard]
	r := &memReader{log: l, shard: s, number: shard, spec: spec}
	if at := spec.From.Position; spec.From.Kind == event.AtPosition {
		if kept, forked := s.forks[at.History]; at.History != s.history && (!forked || at.Offset > kept) {
			e := errs.New(errs.Invalid, "another history").With("field", "from")
			if forked {
				e = e.With("kept_offset", strconv.FormatUint(kept, 10))
			}
			return nil, e
		}
		r.after = at.Offset
	}
	return r, nil
}

type memReader struct {
	log    *memLog
	shard  *memShard
	number uint32
	spec   event.ReadSpec
	after  uint64
	live   bool
}

// maxCommits keeps batches small, so that a read has several.
const maxCommits = 5

func (r *memReader) Next(ctx context.Context) (event.Batch, error) {
	if r.spec.Backwards {
		return r.backwards()
	}
	for {
		r.log.mu.Lock()
		before := r.after
		b, grown := r.batch(), r.log.appended
		r.log.mu.Unlock()
		if b.Live && !r.spec.Follow {
			return b, io.EOF
		}
		if len(b.Events) > 0 || b.Live || r.after > before && !r.spec.Quiet {
			return b, nil
		}
		select {
		case <-grown:
		case <-ctx.Done():
			return b, ctx.Err()
		}
	}
}

// backwards returns all events in one batch, newest first.
func (r *memReader) backwards() (all event.Batch, err error) {
	r.log.mu.Lock()
	defer r.log.mu.Unlock()
	for more := r.batch(); !more.Live; more = r.batch() {
		all.Events = append(all.Events, more.Events...)
	}
	if slices.Reverse(all.Events); len(all.Events) == 0 {
		err = io.EOF
	}
	r.live = false
	return all, err
}

func (r *memReader) batch() event.Batch {
	b := event.Batch{Position: position.Position{Shard: r.number, History: r.shard.history, Offset: r.after}}
	commits := 0
	for _, commit := range r.shard.commits {
		if commit[len(commit)-1].Offset <= r.after || commits == maxCommits {
			continue
		}
		commits++
		for i := range commit {
			e := &commit[i]
			if e.Offset <= r.after {
				continue
			}
			r.after = e.Offset
			wanted := len(r.spec.Types) == 0 || slices.ContainsFunc(r.spec.Types, func(t []byte) bool { return string(t) == e.Type })
			if wanted && (r.spec.Scope == event.ScopeAll || e.Topic == string(r.spec.Topic)) {
				b.Events = append(b.Events, eventwire.AppendRecorded(nil, eventwire.AppendEvent(nil, &e.Event), e.Offset, e.Revision,
					[]byte(e.Topic), []byte(e.Key), e.RecordedTime.UnixNano()))
			}
		}
	}
	if b.Position.Offset = r.after; commits == 0 && !r.live {
		r.live, b.Live = true, true
	}
	return b
}

func (r *memReader) Close() {}

// worker is a minimal source worker that stores a batch's events and checkpoint in one step.
type worker struct {
	t          testing.TB
	log        *memLog
	spec       *resource.Source
	limits     limits.Limits
	env        source.Environment
	checkpoint map[string]any
	// commits holds the events of each written batch.
	commits   [][]source.Event
	connector source.Connector
	feed      source.Feed
}

// derive creates a source whose topic has the given number of shards, and returns the worker for one of them.
func derive(t testing.TB, log *memLog, yaml string, shard, shards int) *worker {
	t.Helper()
	all, err := resource.Read(resource.File{Text: []byte("kind: source\nname: made\n" + yaml)})
	if err != nil {
		t.Fatal(err)
	}
	w := &worker{t: t, log: log, spec: all[0].Body.(*resource.Source), limits: limits.Default()}
	w.env = source.Environment{ID: "made_1", Name: "made", Shard: uint32(shard + 1), Limits: &w.limits, OwnsStream: func(_, key string) bool {
		return partition.Of([]byte(key), shards) == shard
	}}
	t.Cleanup(w.close)
	return w
}

func (w *worker) close() {
	if w.feed != nil {
		w.feed.Close()
		w.feed = nil
	}
}

// open reopens the feed from the checkpoint, as after a crash.
func (w *worker) open() (err error) {
	w.close()
	if w.connector == nil {
		if w.connector, err = New(w.log)(w.env, w.spec); err != nil {
			return err
		}
	}
	var at source.Checkpoint
	if w.checkpoint != nil {
		at, _ = json.Marshal(w.checkpoint)
	}
	w.feed, err = w.connector.Open(w.t.Context(), at)
	return err
}

func (w *worker) mustOpen() {
	w.t.Helper()
	if err := w.open(); err != nil {
		w.t.Fatal(err)
	}
}

// next writes one batch.
func (w *worker) next() (source.Batch, error) {
	ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
	defer cancel()
	b, err := w.feed.Next(ctx)
	if err != nil {
		return b, err
	}
	if len(b.Events) > 0 {
		w.commits = append(w.commits, b.Events)
	}
	var patch map[string]any
	if err := json.Unmarshal(b.Patch, &patch); err != nil {
		return b, err
	}
	w.checkpoint = merge(w.checkpoint, patch)
	return b, nil
}

// merge applies a merge patch.
func merge(to, patch map[string]any) map[string]any {
	if to == nil {
		to = map[string]any{}
	}
	for name, value := range patch {
		inner, is := value.(map[string]any)
		switch {
		case value == nil:
			delete(to, name)
		case is:
			was, _ := to[name].(map[string]any)
			to[name] = merge(was, inner)
		default:
			to[name] = value
		}
	}
	return to
}

// until writes batches until the given number of events exists.
func (w *worker) until(events int) []source.Event {
	w.t.Helper()
	for len(w.events()) < events {
		if _, err := w.next(); err != nil {
			w.t.Fatalf("%v, after %d events", err, len(w.events()))
		}
	}
	return w.events()
}

func (w *worker) events() []source.Event { return slices.Concat(w.commits...) }
