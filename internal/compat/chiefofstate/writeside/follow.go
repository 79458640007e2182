package writeside

import (
	"context"
	"io"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/gateway"
)

// readRetryInterval is the delay before retrying a read while the log is unavailable.
const readRetryInterval = 50 * time.Millisecond

// follower tails new events.
type follower struct {
	gateway *gateway.Gateway
	caller  gateway.Caller
	spec    event.ReadSpec
	// onReady is called once, when all later events are guaranteed to be read.
	onReady func() error
	// onEvent is called for each event.
	onEvent func(*eventwire.View) error
	ready   bool
}

// run reads from the current end of the log until ctx is done or a permanent error occurs.
func (f *follower) run(ctx context.Context) error {
	f.spec.From, f.spec.Follow, f.spec.Quiet = event.Point{Kind: event.End}, true, true
	for {
		err := f.read(ctx)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		switch errs.CodeOf(err) {
		case errs.Unavailable, errs.NoLeader, errs.Busy:
		case errs.NotFound: // the topic is being created
		default:
			return err
		}
		if retry.Sleep(ctx, readRetryInterval) != nil {
			return context.Cause(ctx)
		}
	}
}

func (f *follower) read(ctx context.Context) error {
	for b, err := range logscan.Batches(ctx, f.gateway.ReadAs(f.caller, 0), f.spec) {
		if err != nil {
			return err
		}
		for e, err := range logscan.EventsOf(b) {
			if err != nil {
				return err
			}
			if err := f.onEvent(&e.View); err != nil {
				return err
			}
			taken := b.Position
			taken.Offset = e.Offset
			f.spec.From = event.Point{Kind: event.AtPosition, Position: taken, Others: b.Others}
		}
		f.spec.From = event.Point{Kind: event.AtPosition, Position: b.Position, Others: b.Others}
		if b.Live && !f.ready {
			f.ready = true
			if err := f.onReady(); err != nil {
				return err
			}
		}
	}
	return io.ErrUnexpectedEOF // a following read has no end
}
