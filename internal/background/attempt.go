package background

import (
	"context"
	"log/slog"
	"runtime/debug"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// attempt is one call of a worker's function.
type attempt struct {
	*supervision
	cancel     context.CancelCauseFunc
	goroutines sync.WaitGroup
}

type attemptKey struct{}

// attemptOf returns the attempt that ctx belongs to. If there is none, it returns one that only logs.
func attemptOf(ctx context.Context) *attempt {
	if a, ok := ctx.Value(attemptKey{}).(*attempt); ok {
		return a
	}
	return &attempt{supervision: &supervision{Runner: Runner{Logger: slog.Default()}}, cancel: func(error) {}}
}

// Go runs f in a goroutine of the worker that ctx belongs to. f must return when ctx is done.
func Go(ctx context.Context, f func()) {
	attemptOf(ctx).goroutines.Go(func() { Contain(ctx, f) })
}

// Contain calls f. A panic restarts the worker that ctx belongs to, unless ctx is already done. Use it instead of Go
// in a goroutine that may outlive the worker.
func Contain(ctx context.Context, f func()) {
	err := catchPanic(f)
	if err == nil {
		return
	}
	a := attemptOf(ctx)
	if ctx.Err() != nil {
		a.logFailure(a.Logger, err, nil)
		return
	}
	a.recordPanic(err, time.Time{})
	a.cancel(err)
}

// catchPanic calls f, and returns its panic as an error. Unlike errs.Guard, it includes those of the storage core; see
// the package comment.
func catchPanic(f func()) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = errs.New(errs.Internal, "%w", &errs.Panic{Value: value, Stack: string(debug.Stack())})
		}
	}()
	f()
	return nil
}
