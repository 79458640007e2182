package errs

import (
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
)

// maxPanicText bounds the text of a panic value, which ends up in status responses.
const maxPanicText = 1024

// Panic is a recovered panic. It does not unwrap to its value, so a panic is never mistaken for an ordinary failure.
type Panic struct {
	Value any
	Stack string // of the goroutine that panicked

	logged sync.Once
}

// Error returns the panic value as valid UTF-8 of bounded length, without the stack.
func (p *Panic) Error() string {
	text := fmt.Sprint(p.Value)
	if len(text) > maxPanicText {
		text = text[:maxPanicText] + "..."
	}
	return "panic: " + strings.ToValidUTF8(text, "?")
}

// Recover turns a panic into an Internal error that wraps a *Panic, and stores it in *err. It leaves *err unchanged if
// there is no panic. It must be deferred directly:
//
//	defer errs.Recover(&err)
//
// A panic raised by the storage core is not recovered: the state of the log is unknown, so the node must crash.
func Recover(err *error) {
	if value := recover(); value != nil {
		*err = recovered(value)
	}
}

// recovered returns the error for a panic value. It must be called while the panicking frames are still on the stack.
func recovered(value any) error {
	if raisedByStorage() {
		panic(value)
	}
	return New(Internal, "%w", &Panic{Value: value, Stack: string(debug.Stack())})
}

// Guard calls f and returns its error, or its panic as described for Recover.
func Guard(f func() error) (err error) {
	defer Recover(&err)
	return f()
}

// AsPanic returns the recovered panic in err's chain, or nil if there is none.
func AsPanic(err error) *Panic {
	if err == nil {
		return nil
	}
	var p *Panic
	errors.As(err, &p)
	return p
}

// LogPanic logs err with its stack if it is a recovered panic that has not been logged yet.
func LogPanic(log *slog.Logger, err error) {
	if p := AsPanic(err); p != nil {
		p.logged.Do(func() { log.Error("recovered from a panic; this is a bug in Gesta", "error", err, "stack", p.Stack) })
	}
}

// raisedByStorage reports whether the storage core raised the current panic. The innermost frame of an internal package
// decides. Packages shared by all layers are skipped, because they act on behalf of their caller.
func raisedByStorage() bool {
	callers := make([]uintptr, 128)
	frames := runtime.CallersFrames(callers[:runtime.Callers(0, callers)])
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		name, internal := strings.CutPrefix(frame.Function, "github.com/gesta-db/gesta/internal/")
		if !internal {
			continue
		}
		switch pkg, _, _ := strings.Cut(name, "."); pkg {
		case "base/errs", "base/clock", "base/limits", "base/vfs", "event":
		case "shard", "replica", "seglog", "index":
			return true
		default:
			return false
		}
	}
	return false
}
