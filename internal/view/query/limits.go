package query

import (
	"context"
	"errors"
	"os"
	"runtime"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// Limits holds the limits that tests lower.
type Limits struct {
	// Time limits the wait for views and, separately, the execution, which includes sending the result.
	Time time.Duration
	// Memory and TempDisk are shared by all queries of the process.
	Memory, TempDisk int64
	// Connections limits the queries that run at once. Others wait.
	Connections int
	// Long limits the queries that have run for longAfter or have a large result. It is less than Connections, so that
	// short queries always get a connection. Others wait.
	Long int
	// Turns is the number of CPUs that queries share, in turns, once they have run for turnLength.
	Turns int
	// Live limits the live queries.
	Live int
}

// DefaultLimits returns the limits of a node.
func DefaultLimits() *Limits {
	return &Limits{
		Time: 30 * time.Second, Memory: 256 * limits.MiB, TempDisk: 2048 * limits.MiB,
		Connections: 24, Long: 16, Turns: max(1, runtime.GOMAXPROCS(0)/2), Live: 4096,
	}
}

const (
	maxStatementBytes = 100 * limits.KiB
	// maxValueBytes limits a value and a row. It fits the largest event that a cluster can be configured to accept.
	maxValueBytes = 17 * limits.MiB
	// maxTextWork limits the product of the lengths of two strings that a function compares at every offset, because a
	// function cannot be interrupted.
	maxTextWork = 1 << 28
	// reserveBytes is the memory, and the temporary disk space, that a query gets even if others have used up the budget.
	reserveBytes = 4 * limits.MiB
	// diskMargin is the free space above min_free_disk that temporary files leave, so that views do not stop.
	diskMargin = 256 * limits.MiB
	// maxWaiting limits the queries that wait for a connection.
	maxWaiting = 4096
	// partBytes is the size at which a part of a result is sent.
	partBytes = 256 * limits.KiB

	turnLength = 2 * time.Millisecond
	longAfter  = 20 * time.Millisecond

	maxLiveRows  = 1000
	maxLiveBytes = 4 * limits.MiB
	// liveInterval is the minimum time between two runs of a live query.
	liveInterval = 100 * time.Millisecond
)

// errLimit returns the error for an exceeded limit. Its code is not one that clients retry.
func errLimit(name, format string, args ...any) error {
	return errs.New(errs.TooLarge, format+" (fixed limit %s)", append(args, name)...).With("field", "sql").With("limit", name)
}

func errValueSize() error {
	return errLimit("query_value", "a value or row exceeds %d MiB; select less data", maxValueBytes/limits.MiB)
}

// limitError converts an error that reports a limit of SQLite's sandbox. It returns other errors unchanged.
func (e *Engine) limitError(err error) error {
	switch {
	case errors.Is(err, sqlite.ErrMemory):
		return errLimit("query_memory", "the query needs more memory than is left of the %d MiB that all queries share; select less data", e.Limits.Memory/limits.MiB)
	case errors.Is(err, sqlite.ErrTooBig):
		return errValueSize()
	case errors.Is(err, sqlite.ErrTextWork):
		return errLimit("query_text_work", "%v; use shorter strings, or a full-text index", err)
	}
	return err
}

// reserveResult counts a part of a result toward the memory limit until release is called. The part is in memory twice, as
// rows and as an encoded message.
func (e *Engine) reserveResult(size int) (release func(), err error) {
	bytes := 2 * int64(size)
	if bytes <= reserveBytes {
		return func() {}, nil
	}
	return sqlite.ReserveMemory(bytes, e.Limits.Memory)
}

// spill decides whether temporary files may grow to total bytes, of which own belong to one query.
func (e *Engine) spill(total, own int64) error {
	if own <= reserveBytes {
		return nil
	}
	if total > e.Limits.TempDisk {
		return errLimit("query_temp_disk", "the query needs more temporary disk space than is left of the %d MiB that all queries share; sort or group fewer rows", e.Limits.TempDisk/limits.MiB)
	}
	// The free space may have been measured before any of the files were written.
	if disk, ok := e.Gateway.Disk(); ok && disk.Free < disk.Floor+diskMargin+uint64(total) {
		return errs.New(errs.NoSpace, "the query's temporary files would take the disk space that appends and views need; free up disk space, or sort or group fewer rows")
	}
	return nil
}

func (e *Engine) sandboxLimits() sqlite.Limits {
	return sqlite.Limits{
		ValueBytes: maxValueBytes, TextWork: maxTextWork, Memory: e.Limits.Memory, MemoryReserve: reserveBytes, Spill: e.spill,
		CreateTemp: func() (*os.File, error) {
			if err := os.MkdirAll(e.TempDir, 0o700); err != nil {
				return nil, err
			}
			return os.CreateTemp(e.TempDir, "query-*.tmp")
		},
	}
}

// yield is called regularly while a statement is compiled or runs. It makes queries that are not short take turns, so that
// they leave CPUs to appends and none of them waits for another to end.
func (x *execution) yield() {
	now := time.Now()
	if now.Sub(x.turnStart) < turnLength {
		return
	}
	x.endTurn()
	if x.busy += now.Sub(x.turnStart); x.busy > longAfter {
		if err := x.becomeLong(); err != nil {
			x.cancel(err)
		}
	}
	select {
	case x.turns <- struct{}{}:
		x.hasTurn = true
	case <-x.ctx.Done():
	}
	x.turnStart = time.Now()
}

// pause is called before a query waits for anything but the CPU. It returns the function to call afterward.
func (x *execution) pause() (resume func()) {
	x.endTurn()
	x.busy += time.Since(x.turnStart)
	return func() { x.turnStart = time.Now() }
}

func (x *execution) endTurn() {
	if x.hasTurn {
		x.hasTurn = false
		<-x.turns
	}
}

// errQueue restarts a query that has turned out to be long, once there is room for it.
var errQueue = errors.New("the query must wait for other long queries")

// becomeLong is called before anything has been sent.
func (q *request) becomeLong() error {
	if q.isLong {
		return nil
	}
	select {
	case q.long <- struct{}{}:
		q.isLong = true
		return nil
	default:
		return errQueue
	}
}

func (q *request) waitToBecomeLong(ctx context.Context) error {
	select {
	case q.long <- struct{}{}:
		q.isLong = true
		return nil
	case <-ctx.Done():
		return q.errTooManyLong()
	}
}

func (e *Engine) errTooManyLong() error {
	return errs.New(errs.Busy, "this node is already running %d queries that are slow or have large results, a fixed limit; "+
		"retry later, or use another node", e.Limits.Long).With("limit", "query_concurrency")
}

func (q *request) endLong() {
	if q.isLong {
		q.isLong = false
		<-q.long
	}
}
