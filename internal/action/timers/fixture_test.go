package timers

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/background"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/action"
	"github.com/gesta-db/gesta/internal/health"
)

// memoryLog is a shard's log in memory.
type memoryLog struct {
	mu      sync.Mutex
	events  []eventwire.Recorded
	encoded [][]byte
	heads   map[[2]string]uint64
	trimmed uint64
	grown   chan struct{}
	now     func() time.Time

	// beforeSubmit, if set, runs before commits are validated. fault, if set, returns an error for a request. written
	// selects whether a failed commit takes effect.
	beforeSubmit func(calls []*event.Call)
	fault        func() (written bool, err error)
}

func (l *memoryLog) inject() (written bool, err error) {
	if l.fault == nil {
		return false, nil
	}
	return l.fault()
}

func (l *memoryLog) append(c *event.Commit) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range c.Streams {
		if !s.Expect.Met(l.heads[[2]string{string(s.Topic), string(s.Key)}]) {
			return errs.New(errs.Conflict, "conflict")
		}
	}
	for _, s := range c.Streams {
		stream := [2]string{string(s.Topic), string(s.Key)}
		l.heads[stream]++
		encoded := eventwire.AppendRecorded(nil, s.Events[0].Bytes, uint64(len(l.events)+1), l.heads[stream], s.Topic, s.Key, l.now().UnixNano())
		encoded = eventwire.AppendCaller(encoded, c.Caller)
		var r eventwire.Recorded
		if err := eventwire.AliasRecorded(encoded, &r); err != nil {
			return err
		}
		l.events, l.encoded = append(l.events, r), append(l.encoded, encoded)
	}
	close(l.grown)
	l.grown = make(chan struct{})
	return nil
}

func (l *memoryLog) Submit(calls []*event.Call) {
	if l.beforeSubmit != nil {
		l.beforeSubmit(calls)
	}
	for _, c := range calls {
		written, err := l.inject()
		if c.Err = err; err == nil {
			c.Err = l.append(c.Commit)
		} else if written {
			_ = l.append(c.Commit) // the caller does not learn the outcome
		}
		c.Done(c)
	}
}

func (l *memoryLog) EventAt(offset uint64) ([]byte, error) {
	_, err := l.inject()
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil || offset <= l.trimmed {
		return nil, err
	}
	return l.encoded[offset-1], nil
}

func (l *memoryLog) Lookup(_ context.Context, lookups []*event.Lookup) error {
	_, err := l.inject()
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, q := range lookups {
		q.Head = l.heads[[2]string{string(q.Topic), string(q.Key)}]
	}
	return err
}

// end returns the last offset.
func (l *memoryLog) end() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return uint64(len(l.events))
}

func (l *memoryLog) trim(upTo uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.trimmed = upTo
}

// inTopic returns all events of a topic, including trimmed ones.
func (l *memoryLog) inTopic(topic string) []eventwire.Recorded {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(l.events), func(r eventwire.Recorded) bool { return r.Topic != topic })
}

func (l *memoryLog) Read(_ context.Context, spec event.ReadSpec) (event.Reader, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	r := &memoryReader{log: l, spec: spec, offset: l.trimmed}
	if spec.From.Kind == event.AtPosition {
		r.offset = spec.From.Position.Offset
	}
	return r, nil
}

// memoryReader reads a memoryLog. A read with a limit of 1 returns the last event.
type memoryReader struct {
	log              *memoryLog
	spec             event.ReadSpec
	offset, returned uint64
	live, done       bool
}

func (r *memoryReader) Close() {}

func (r *memoryReader) matches(e *eventwire.Recorded) bool {
	s := &r.spec
	return e.Topic == string(s.Topic) && (s.Scope == event.ScopeTopic || e.Key == string(s.Key)) && e.Revision >= s.From.Number &&
		strings.HasPrefix(e.Key, string(s.KeyPrefix)) &&
		(len(s.Types) == 0 || e.Type == string(s.Types[0])) && (len(s.Tags) == 0 || slices.Contains(e.Tags, string(s.Tags[0])))
}

func (r *memoryReader) Next(ctx context.Context) (event.Batch, error) {
	for !r.done {
		if _, err := r.log.inject(); err != nil {
			return event.Batch{}, err
		}
		b, grown, err := r.fill()
		if err != nil || len(b.Events) > 0 {
			return b, err
		}
		if r.done = !r.spec.Follow; r.done && !r.spec.ReportEnd {
			break
		}
		if !r.live {
			r.live, b.Live = true, true
			return b, nil
		}
		select {
		case <-grown:
		case <-ctx.Done():
			return b, ctx.Err()
		}
	}
	return event.Batch{}, io.EOF
}

func (r *memoryReader) fill() (b event.Batch, grown <-chan struct{}, err error) {
	const batchEvents = 100
	l := r.log
	l.mu.Lock()
	defer l.mu.Unlock()
	if r.offset < l.trimmed {
		return b, nil, errs.New(errs.Trimmed, "trimmed")
	}
	for ; r.offset < uint64(len(l.events)) && len(b.Events) < batchEvents; r.offset++ {
		if !r.matches(&l.events[r.offset]) {
			continue
		}
		if r.spec.Limit > 1 && r.returned == r.spec.Limit {
			break
		}
		r.returned++
		if r.done = r.spec.Limit == 1; r.done {
			b.Events = nil
		}
		b.Events = append(b.Events, l.encoded[r.offset])
	}
	b.Position = position.Position{Offset: r.offset}
	return b, l.grown, nil
}

// fixture is a shard with a clock and a control state. It runs in a synctest bubble.
type fixture struct {
	*testing.T
	log    *memoryLog
	health *health.Registry // optional
	limits limits
	skew   atomic.Int64 // of the wall clock
	ids    int

	mu       sync.Mutex
	control  Control
	changed  chan struct{}
	reason   string
	dropped  string // a topic that is being deleted
	messages strings.Builder
	lateness []time.Duration
}

// run runs a test with a new fixture.
func run(t *testing.T, test func(*fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{T: t, limits: defaultLimits, control: Control{Enabled: true}, changed: make(chan struct{})}
		f.log = &memoryLog{heads: map[[2]string]uint64{}, grown: make(chan struct{}), now: f.Now}
		test(f)
	})
}

// Now implements clock.Clock.
func (f *fixture) Now() time.Time { return time.Now().Add(time.Duration(f.skew.Load())) }

// Write collects the log messages.
func (f *fixture) Write(b []byte) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.messages.Write(b)
}

func (f *fixture) current() (Control, <-chan struct{}) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.control, f.changed
}

// change modifies the fields that mu guards, and notifies the workers.
func (f *fixture) change(do func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do()
	close(f.changed)
	f.changed = make(chan struct{})
}

// lead starts a worker, which runs until stop is called or the test ends.
func (f *fixture) lead() (ws *Workers, stop func()) {
	ws = New(Options{
		Control: f.current,
		Refresh: func(context.Context) error { return nil },
		Pause: func(_ context.Context, reason string, _ time.Time) error {
			f.change(func() { f.control.Paused, f.reason = true, reason })
			return nil
		},
		TopicDeleted: func(topic string, _ uint32) bool { return topic == f.dropped },
		Fired: func(late time.Duration) {
			f.mu.Lock()
			defer f.mu.Unlock()
			f.lateness = append(f.lateness, late)
		},
		MaxClockJump: 7 * day, Clock: f, Logger: slog.New(slog.NewTextHandler(f, nil)),
	})
	ws.limits = f.limits
	ctx, cancel := context.WithCancel(f.Context())
	var running sync.WaitGroup
	runner := background.Runner{Health: f.health, Logger: ws.o.Logger, Panicked: func() { f.Error("the worker panicked") }}
	work := func(ctx context.Context) { ws.RunOnLeader(ctx, 1, Log{f.log, f.log.Submit}) }
	running.Go(func() { runner.Run(ctx, background.Worker{Name: "timers", Shard: 1}, work) })
	stop = func() {
		cancel()
		running.Wait()
	}
	f.Cleanup(stop)
	return ws, stop
}

const day = 24 * time.Hour

// advance lets time pass, and waits until the workers are idle.
func (f *fixture) advance(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// jump moves the wall clock, and gives the workers time to notice.
func (f *fixture) jump(d time.Duration) {
	f.skew.Add(int64(d))
	f.advance(clockPollInterval)
}

func (f *fixture) write(c *event.Commit) {
	f.Helper()
	if err := f.log.append(c); err != nil {
		f.Fatal(err)
	}
}

// decide appends an event to a sender's stream, and returns its revision.
func (f *fixture) decide(sender, typ string) uint64 {
	f.write(event.NewSystem("order", sender, event.Expect{}, &event.Event{ID: "e", Type: typ}, nil))
	f.log.mu.Lock()
	defer f.log.mu.Unlock()
	return f.log.heads[[2]string{"order", sender}]
}

// set sets a sender's timer, and returns the action's ID.
func (f *fixture) set(sender string, in time.Duration) string {
	f.ids++
	control, _ := f.current()
	from := action.Entity{Kind: "order", Key: sender}
	a := &action.Action{
		ID: fmt.Sprint(sender, "#", f.ids), From: from, To: from, Revision: f.decide(sender, "Placed"), Name: "deadline",
		Due: f.Now().Add(control.Shift + in).UnixNano(), Command: "Expire",
	}
	f.write(event.NewSystem(event.Timers, a.TimerKey(), event.Expect{}, a.SetEvent(), nil))
	return a.ID
}

func (f *fixture) cancel(sender string) {
	key := action.TimerKey(action.Entity{Kind: "order", Key: sender}, "deadline")
	f.write(event.NewSystem(event.Timers, key, event.Expect{}, &event.Event{ID: "c", Type: action.Cancelled}, nil))
}

// sent returns the IDs of the actions in the outbox.
func (f *fixture) sent() (ids []string) {
	for _, r := range f.log.inTopic(event.Outbox) {
		ids = append(ids, r.ID)
	}
	return ids
}

// expect checks that exactly these actions were sent, in this order.
func (f *fixture) expect(ids ...string) {
	f.Helper()
	if got := f.sent(); !slices.Equal(got, ids) {
		f.Fatalf("sent %d actions, want %d:\n%.500s\n%.500s", len(got), len(ids), fmt.Sprint(got), fmt.Sprint(ids))
	}
}

// copyAndTrim trims the whole log as retention does, except that the checkpoint is lost.
func (f *fixture) copyAndTrim() (written uint64, err error) {
	end := f.log.end()
	if written, err = CopyForward(f.Context(), Log{f.log, f.log.Submit}, end+1); err == nil {
		f.log.trim(end)
	}
	return written, err
}
