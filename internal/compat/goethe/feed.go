package goethe

import (
	"context"
	"errors"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/longlock"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
)

const (
	// retryInterval is the delay between attempts while the log is unavailable.
	retryInterval = 50 * time.Millisecond
	// leaderTimeout is how long to wait for the log to have a leader.
	leaderTimeout = 30 * time.Second
	// idleTimeout is how long a consumer may take to acknowledge before its read-ahead is released.
	idleTimeout = time.Second
)

// errEndOfTopic indicates the end of a topic.
var errEndOfTopic = errors.New("no more events")

// feed reads a topic one event at a time. It releases its reader and buffer while the consumer is slow.
type feed struct {
	gateway *gateway.Gateway
	caller  gateway.Caller
	spec    event.ReadSpec // From is where the next read starts

	mu     longlock.Mutex // serializes next and release
	reader event.Reader
	batch  event.Batch
	live   bool // the reader has caught up
}

// feedEvent is an event's payload and the position after it. It is valid until the next call to next.
type feedEvent struct {
	data []byte
	at   position.Position
}

// next returns the next event. At the end of the topic it waits up to timeout, and then returns errEndOfTopic.
func (f *feed) next(ctx context.Context, timeout time.Duration) (feedEvent, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	until := time.Now().Add(leaderTimeout)
	for {
		e, err := f.read(ctx, timeout)
		if err == nil || errors.Is(err, errEndOfTopic) || ctx.Err() != nil {
			return e, err
		}
		f.drop()
		if errs.CodeOf(err) == errs.NotFound { // the topic does not exist yet
			return e, endAfter(ctx, timeout)
		}
		if !isTransient(err) || time.Now().After(until) {
			return e, err
		}
		if err := retry.Sleep(ctx, retryInterval); err != nil {
			return e, err
		}
	}
}

// endAfter waits for d and returns errEndOfTopic, or returns the error of ctx if it is done first.
func endAfter(ctx context.Context, d time.Duration) error {
	if err := retry.Sleep(ctx, d); err != nil {
		return err
	}
	return errEndOfTopic
}

// read returns the next event, opening a reader if necessary.
func (f *feed) read(ctx context.Context, timeout time.Duration) (e feedEvent, err error) {
	if f.reader == nil {
		if f.reader, err = f.gateway.Read(ctx, f.caller, 0, f.spec); err != nil {
			return e, err
		}
	}
	for len(f.batch.Events) == 0 {
		if err := f.fill(ctx, timeout); err != nil {
			return e, err
		}
	}
	return f.pop()
}

// fill reads the next batch.
func (f *feed) fill(ctx context.Context, timeout time.Duration) error {
	wait := ctx
	if f.live {
		var cancel context.CancelFunc
		wait, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	b, err := f.reader.Next(wait)
	if f.live && err != nil && wait.Err() != nil && ctx.Err() == nil {
		return errEndOfTopic
	}
	if err != nil {
		return err
	}
	f.batch, f.live = b, f.live || b.Live
	if len(b.Events) == 0 {
		f.spec.From = after(b.Position)
	}
	return nil
}

// pop removes and returns the first event of the batch.
func (f *feed) pop() (e feedEvent, err error) {
	var v eventwire.View
	if err := eventwire.ViewRecorded(f.batch.Events[0], &v); err != nil {
		return e, err
	}
	var one eventwire.Event
	if err := eventwire.AliasEvent(v.Event, &one); err != nil {
		return e, err
	}
	f.batch.Events = f.batch.Events[1:]
	e = feedEvent{one.Data, f.batch.Position}
	e.at.Offset = v.Offset
	f.spec.From = after(e.at)
	return e, nil
}

func after(at position.Position) event.Point {
	return event.Point{Kind: event.AtPosition, Position: at}
}

// reset makes the feed start another read.
func (f *feed) reset(g *gateway.Gateway, caller gateway.Caller, spec event.ReadSpec) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.drop()
	f.gateway, f.caller, f.spec = g, caller, spec
}

// release closes the reader and drops buffered events. The next call to next reads them again.
func (f *feed) release() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.drop()
}

func (f *feed) drop() {
	if f.reader != nil {
		f.reader.Close()
	}
	f.reader, f.batch, f.live = nil, event.Batch{}, false
}
