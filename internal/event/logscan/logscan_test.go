package logscan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/test/testkit"
)

var errShortFile = fmt.Errorf("read index: %w", io.EOF)

// A slot of a fakeLog holds the key of an event, or one of these faults.
const (
	malformed  = "malformed"
	unreadable = "unreadable"
)

// fakeLog takes every liberty that event.Reader allows. Its batches have random sizes, including 0, and are overwritten
// by the next call. Like a local replica, it ignores the context.
type fakeLog struct {
	random  *rand.Rand
	slots   []string
	openErr error
	readErr error // for an unreadable slot
	open    int   // readers that are not closed
	batches int   // batches returned
}

func randomLog(random *rand.Rand) *fakeLog {
	l := &fakeLog{random: random, readErr: errShortFile}
	for i := range random.IntN(20) {
		switch random.IntN(40) {
		case 0:
			l.slots = append(l.slots, malformed)
		case 1:
			l.slots = append(l.slots, unreadable)
		default:
			l.slots = append(l.slots, strconv.Itoa(i))
		}
	}
	if random.IntN(20) == 0 {
		l.openErr = io.EOF // not the end of a read, since none has started
	}
	return l
}

// selected returns the slots that a read visits.
func (l *fakeLog) selected(spec event.ReadSpec) []string {
	if spec.Backwards != (spec.From.Kind == event.End) {
		return nil
	}
	slots := slices.Clone(l.slots)
	if spec.Backwards {
		slices.Reverse(slots)
	}
	if spec.Limit > 0 {
		return slots[:min(len(slots), int(spec.Limit))]
	}
	return slots
}

// model returns what a loop must see if it stops after the given number of events.
func (l *fakeLog) model(spec event.ReadSpec, stop int) (keys []string, err error) {
	if l.openErr != nil {
		return nil, l.openErr
	}
	for _, slot := range l.selected(spec) {
		switch {
		case len(keys) == stop:
			return keys, nil
		case slot == malformed:
			return keys, eventwire.ErrMalformed
		case slot == unreadable:
			return keys, l.readErr
		}
		keys = append(keys, slot)
	}
	return keys, nil
}

func (l *fakeLog) Read(_ context.Context, spec event.ReadSpec) (event.Reader, error) {
	if l.openErr != nil {
		return nil, l.openErr
	}
	l.open++
	return &fakeReader{log: l, slots: l.selected(spec)}, nil
}

type fakeReader struct {
	log    *fakeLog
	slots  []string
	events [][]byte
}

func (r *fakeReader) Next(context.Context) (event.Batch, error) {
	r.overwrite()
	size := r.log.random.IntN(4)
	if size > 0 && len(r.slots) == 0 {
		return event.Batch{}, io.EOF
	}
	if size > 0 && r.slots[0] == unreadable {
		return event.Batch{}, r.log.readErr
	}
	for len(r.events) < size && len(r.slots) > 0 && r.slots[0] != unreadable {
		r.events = append(r.events, encode(r.slots[0]))
		r.slots = r.slots[1:]
	}
	r.log.batches++
	return event.Batch{Events: r.events}, nil
}

func (r *fakeReader) Close() {
	r.overwrite()
	r.log.open--
}

func (r *fakeReader) overwrite() {
	for _, e := range r.events {
		clear(e)
	}
	r.events = r.events[:0]
}

func encode(slot string) []byte {
	if slot == malformed {
		return []byte{0xff}
	}
	e := eventwire.AppendEvent(nil, &eventwire.Event{ID: slot, Type: "Placed"})
	return eventwire.AppendRecorded(nil, e, 1, 1, []byte("orders"), []byte(slot), 1)
}

// forEachLog runs check on random logs, and verifies that it leaves no reader open.
func forEachLog(t *testing.T, check func(*fakeLog)) {
	t.Logf("seed %d", testkit.Seed())
	for round := range uint64(2000) {
		l := randomLog(rand.New(rand.NewPCG(testkit.Seed(), round)))
		check(l)
		if l.open != 0 {
			t.Fatalf("log %v: %d open readers, want 0", l.slots, l.open)
		}
	}
}

var backwards = event.ReadSpec{From: event.Point{Kind: event.End}, Backwards: true}

func TestEventsMatchModel(t *testing.T) {
	expired, cancel := context.WithDeadline(t.Context(), time.Time{})
	defer cancel()
	forEachLog(t, func(l *fakeLog) {
		ctx := []context.Context{t.Context(), expired}[l.random.IntN(2)]
		spec := []event.ReadSpec{{}, backwards}[l.random.IntN(2)]
		spec.Limit = l.random.Uint64N(25)
		events := Events(ctx, l.Read, spec)
		for range 2 { // each loop starts again
			stop := 1 + l.random.IntN(25)
			var keys []string
			var failure error
			for e, err := range events {
				if failure != nil {
					t.Fatalf("log %v: got an element after the error %v, want none", l.slots, failure)
				}
				if err != nil {
					failure = err
					continue
				}
				decoded, err := e.Decode()
				if err != nil || decoded.Key != string(e.Key) {
					t.Fatalf("decoded %+v, %v; want key %s", decoded, err, e.Key)
				}
				keys = append(keys, decoded.Key)
				if len(keys) == stop {
					break
				}
			}
			want, wantErr := l.model(spec, stop)
			if !slices.Equal(keys, want) || !errors.Is(failure, wantErr) {
				t.Fatalf("log %v: got %q, %v; want %q, %v", l.slots, keys, failure, want, wantErr)
			}
		}
	})
}

func TestFirstAndNewestMatchModel(t *testing.T) {
	forEachLog(t, func(l *fakeLog) {
		find, equivalent := First, event.ReadSpec{}
		if l.random.IntN(2) == 0 {
			find, equivalent = Newest, backwards
		}
		var keys []string
		e, err := find(t.Context(), l.Read, event.ReadSpec{})
		if e != nil {
			keys = []string{string(e.Key)}
		}
		want, wantErr := l.model(equivalent, 1)
		if !slices.Equal(keys, want) || !errors.Is(err, wantErr) {
			t.Fatalf("log %v: got %q, %v; want %q, %v", l.slots, keys, err, want, wantErr)
		}
	})
}

func TestResumeMatchesModel(t *testing.T) {
	trimmed := errs.New(errs.Trimmed, "the position has been trimmed")
	forEachLog(t, func(l *fakeLog) {
		retained := randomLog(l.random)
		for _, log := range []*fakeLog{l, retained} {
			log.slots = slices.DeleteFunc(log.slots, func(slot string) bool { return slot == malformed })
			switch l.random.IntN(3) {
			case 0:
				log.openErr = trimmed
			case 1:
				log.readErr = trimmed
			}
		}
		read := func(ctx context.Context, spec event.ReadSpec) (event.Reader, error) {
			if spec.From.Kind == event.Start {
				return retained.Read(ctx, spec)
			}
			return l.Read(ctx, spec)
		}
		spec := event.ReadSpec{From: event.Point{Kind: event.AtPosition}}
		stop := 1 + l.random.IntN(40)
		var keys []string
		var failure error
	scan:
		for b, err := range Resume(t.Context(), read, spec) {
			failure = cmp.Or(failure, err)
			for e := range EventsOf(b) {
				keys = append(keys, string(e.Key))
				if len(keys) == stop {
					break scan
				}
			}
		}
		want, wantErr := l.model(spec, stop)
		if wantErr == trimmed {
			var rest []string
			rest, wantErr = retained.model(spec, stop-len(want))
			want = append(want, rest...)
		}
		if !slices.Equal(keys, want) || failure != wantErr {
			t.Fatalf("logs %v, %v: got %q, %v; want %q, %v", l.slots, retained.slots, keys, failure, want, wantErr)
		}
	})
}

func TestEveryBatchIsYieldedUntilCancellation(t *testing.T) {
	forEachLog(t, func(l *fakeLog) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		stop := 1 + l.random.IntN(10)
		var batches int
		var failure error
		for _, err := range Batches(ctx, l.Read, event.ReadSpec{}) {
			failure = err
			if err == nil {
				batches++
			}
			if batches == stop {
				cancel()
			}
		}
		if batches != l.batches || batches > stop {
			t.Fatalf("got %d of %d batches, want all, and at most %d", batches, l.batches, stop)
		}
		if batches == stop && !errors.Is(failure, context.Canceled) {
			t.Fatalf("the scan ended with %v, want %v", failure, context.Canceled)
		}
	})
}

func TestPanicClosesReader(t *testing.T) {
	forEachLog(t, func(l *fakeLog) {
		defer func() { _ = recover() }()
		for range Events(t.Context(), l.Read, event.ReadSpec{}) {
			panic("in the loop")
		}
	})
}
